package cli

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/catalogue/buildversion"
	"github.com/service-conformance/conformance/internal/tier/agent/binary"
	"github.com/service-conformance/conformance/internal/tier/agent/embedded"
	"github.com/service-conformance/conformance/internal/tier/agent/image"
	"github.com/service-conformance/conformance/internal/util/owned"
)

func newImage() *cobra.Command {
	return newGroup("image", "build or push a container image of conformance or its test agent", newImageBuild(), newImagePush())
}

func newImageBuild() *cobra.Command {
	f := &imageFlags{}
	output, tag := "conformance-agent.tar", image.Reference(buildversion.String())
	cmd := &cobra.Command{
		Use:   "build",
		Short: "write an image to an archive; no container engine is needed",
		Long: `Write an image archive that contains only this binary and runs as a non-root user. The binary must be statically linked for Linux.
Use --binary to package a different one, and repeat it for a multi-platform image.

--agent packages only the test agent. That is all that test pods need, and the image is about a tenth of the size.

Load the archive with kind load image-archive or ctr images import. A single-platform archive also works with docker load.
A multi-platform archive is an OCI image layout.`,
		Example: `  conformance image build --agent --output agent.tar
  kind load image-archive agent.tar`,
		Args: rejectArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if _, err := name.NewTag(tag); err != nil {
				return usage("--tag: %w", err)
			}
			if err := owned.Image.Check(output); err != nil {
				return usage("--output: %w", err)
			}
			return f.withImages(cmd, func(images []v1.Image, platforms string) error {
				size, err := writeImage(output, tag, images)
				if err != nil {
					return usage("--output: %w", err)
				}
				fmt.Fprintf(cmd.OutOrStdout(), "%s for %s: %s, %.1f MB\n", tag, platforms, output, float64(size)/1e6)
				return nil
			})
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&output, "output", output, "path of the archive")
	flags.StringVar(&tag, "tag", tag, "name and tag of the image")
	f.register(cmd)
	return cmd
}

func newImagePush() *cobra.Command {
	f := &imageFlags{}
	cmd := &cobra.Command{
		Use:     "push REFERENCE",
		Short:   "push an image to a registry, using the credentials from docker login",
		Example: "  conformance image push --agent registry.example.com/team/conformance-agent:v1",
		Args: requireArguments(cobra.ExactArgs(1),
			"specify exactly one image, for example: conformance image push registry.example.com/team/conformance-agent:v1"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := name.NewTag(args[0]); err != nil {
				return usage("%w", err)
			}
			return f.withImages(cmd, func(images []v1.Image, platforms string) error {
				pushed, err := image.Push(cmd.Context(), args[0], images)
				if err != nil {
					return cmp.Or(errorIfInterrupted(cmd.Context(), err), harnessError("%w", err))
				}
				fmt.Fprintf(cmd.OutOrStdout(), "%s for %s: %s\n", args[0], platforms, pushed)
				return nil
			})
		},
	}
	f.register(cmd)
	return cmd
}

type imageFlags struct {
	binaries  []string
	agentOnly bool
}

func (f *imageFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.binaries, "binary", nil,
		"static Linux binary to package; repeat for each platform (default: this binary)")
	cmd.Flags().BoolVar(&f.agentOnly, "agent", false, "include only the agent; if this binary has none built in, it is compiled with the installed Go toolchain")
}

// withImages builds an image for each binary, and calls callback with the images and their platforms. Temporary binaries are kept until callback
// returns, because layers are read lazily.
func (f *imageFlags) withImages(cmd *cobra.Command, callback func(images []v1.Image, platforms string) error) error {
	if f.agentOnly && len(f.binaries) > 0 {
		return usage("--agent and --binary cannot be used together")
	}
	programs := f.binaries
	switch {
	case f.agentOnly:
		dir, err := os.MkdirTemp("", "conformance-agent-")
		if err != nil {
			return harnessError("%w", err)
		}
		defer os.RemoveAll(dir)
		for _, architecture := range embedded.Architectures() {
			path, err := embedded.Write(dir, architecture)
			if err != nil {
				return harnessError("%w", err)
			}
			programs = append(programs, path)
		}
		if len(programs) == 0 {
			path, err := binary.Compile(cmd.Context(), dir, runtime.GOARCH, cmd.ErrOrStderr())
			if err != nil {
				return harnessError("%w", err)
			}
			programs = []string{path}
		}
	case len(programs) == 0:
		self, err := os.Executable()
		if err != nil {
			return harnessError("locate the conformance binary: %w", err)
		}
		programs = []string{self}
	}
	images, err := image.FromExecutables(programs)
	if err != nil {
		return usage("%w", err)
	}
	platforms := make([]string, len(images))
	for i, img := range images {
		if platforms[i], err = image.Platform(img); err != nil {
			return harnessError("%w", err)
		}
	}
	return callback(images, strings.Join(platforms, ", "))
}

// writeImage writes an archive atomically, and returns its size in bytes.
func writeImage(path, tag string, images []v1.Image) (int64, error) {
	if err := owned.Image.Stream(path, func(w io.Writer) error { return image.WriteArchive(w, tag, images) }); err != nil {
		return 0, err
	}
	written, err := os.Stat(path)
	if err != nil {
		return 0, err
	}
	return written.Size(), nil
}
