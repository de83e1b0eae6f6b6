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

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/kindcluster"
	"github.com/service-conformance/conformance/internal/tier/agent/binary"
	"github.com/service-conformance/conformance/internal/tier/agent/image"
	"github.com/service-conformance/conformance/internal/tier/nodebinaries"
	"github.com/service-conformance/conformance/internal/util/containerengine"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// agent is the test agent that traffic checks need on kind clusters.
type agent struct {
	program  string                 // static binary for the external client; empty if no traffic is sent
	archived func() (string, error) // writes the image archive once and returns its path; nil if no image is to be loaded
}

// prepare obtains the agent if traffic checks are planned, and names its image unless the user has. The external client needs the binary either way.
func (a *agent) prepare(ctx context.Context, r *Run) error {
	if !r.Traffic {
		return nil
	}
	engine, err := containerengine.Detect()
	if err != nil {
		return err
	}
	info, err := engine.Info(ctx) // the engine's architecture differs from ours under emulation
	if err != nil {
		return err
	}
	program, err := binary.Get(ctx, r.folder.Path, cmp.Or(info.Arch, runtime.GOARCH), r.Out)
	if err != nil {
		return err
	}
	a.program = program
	if r.AgentImage != "" {
		return nil
	}
	digest, err := nodebinaries.Digest(program)
	if err != nil {
		return err
	}
	tag := image.Reference(check.BuildVersion() + "-" + strings.TrimPrefix(digest, "sha256:")[:12])
	r.AgentImage = tag
	a.archived = sync.OnceValues(func() (string, error) {
		archive := filepath.Join(r.folder.Path, "agent.tar")
		agent, err := image.FromExecutable(program)
		if err == nil {
			err = wholefile.Stream(archive, 0o644, func(w io.Writer) error { return image.WriteArchive(w, tag, []v1.Image{agent}) })
		}
		return archive, err
	})
	return nil
}

func (a *agent) load(ctx context.Context, c *kindcluster.Cluster, tag string) error {
	if a.archived == nil || c.HasImage(tag) {
		return nil
	}
	archive, err := a.archived()
	if err != nil {
		return fmt.Errorf("write the agent image: %w", err)
	}
	return c.LoadImageArchive(ctx, archive)
}
