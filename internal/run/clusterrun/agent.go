package clusterrun

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"strings"
	"sync"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/service-conformance/conformance/internal/catalogue/buildversion"
	"github.com/service-conformance/conformance/internal/tier/agent/binary"
	"github.com/service-conformance/conformance/internal/tier/agent/image"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodebinaries"
	"github.com/service-conformance/conformance/internal/util/containerengine"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// agent holds the files of the test agent, the program that sends and answers test traffic on kind clusters.
type agent struct {
	binaryPath   string                 // static binary for the external client; empty if no traffic is sent
	imageArchive func() (string, error) // writes the image archive once and returns its path; nil if no image is to be loaded
}

// prepare gets the agent binary if any check sends traffic. Unless the user chose an image, it also arranges to build an image from the binary.
func (a *agent) prepare(ctx context.Context, r *Run) error {
	if !r.Traffic {
		return nil
	}
	engine, err := containerengine.Detect()
	if err != nil {
		return err
	}
	info, err := engine.Info(ctx) // ask the engine for its architecture, which differs from this process's under emulation
	if err != nil {
		return err
	}
	program, err := binary.Get(ctx, r.tempDir.Path, cmp.Or(info.Arch, runtime.GOARCH), r.Out)
	if err != nil {
		return err
	}
	a.binaryPath = program
	if r.AgentImage != "" {
		return nil
	}
	digest, err := nodebinaries.Digest(program)
	if err != nil {
		return err
	}
	tag := image.Reference(buildversion.String() + "-" + strings.TrimPrefix(digest, "sha256:")[:12])
	r.AgentImage = tag
	a.imageArchive = sync.OnceValues(func() (string, error) {
		archive := filepath.Join(r.tempDir.Path, "agent.tar")
		agent, err := image.FromExecutable(program)
		if err == nil {
			err = wholefile.Stream(archive, 0o644, func(w io.Writer) error { return image.WriteArchive(w, tag, []v1.Image{agent}) })
		}
		return archive, err
	})
	return nil
}

func (a *agent) loadImage(ctx context.Context, c *kindcluster.Cluster, tag string) error {
	if a.imageArchive == nil || c.HasImage(tag) {
		return nil
	}
	archive, err := a.imageArchive()
	if err != nil {
		return fmt.Errorf("write the agent image: %w", err)
	}
	return c.LoadImageArchive(ctx, archive)
}
