package preflight

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"slices"
	"syscall"

	"github.com/service-conformance/conformance/internal/tier/kindcluster"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/kindconfig"
)

func checkKindConfigs(ctx context.Context, clusters []kindcluster.Options, local bool) (findings []Finding) {
	add := func(f Finding) {
		if !slices.Contains(findings, f) {
			findings = append(findings, f)
		}
	}
	for _, c := range clusters {
		for _, patch := range c.IgnoredPatches() {
			add(Finding{"kind configuration", "kind ignores " + patch, "remove the apiVersion from the patch to apply it", Warning})
		}
		if c.Base == nil || !local {
			continue
		}
		for _, p := range kindconfig.HostPorts(c.Base) {
			if portInUse(ctx, p) {
				add(Finding{"host port", fmt.Sprintf("%s is in use on %s", p, p.Address.Addr()), "free it, or remove that hostPort or apiServerPort from the file", Problem})
			}
		}
		for _, n := range c.Base.Nodes {
			for _, m := range n.ExtraMounts {
				if _, err := os.Stat(m.HostPath); errors.Is(err, fs.ErrNotExist) {
					add(Finding{"mount", fmt.Sprintf("hostPath %q does not exist", m.HostPath), "create it, or run in the directory that it is relative to", Warning})
				}
			}
		}
	}
	return findings
}

// portInUse reports whether binding the port fails with EADDRINUSE. Other errors do not count, because the container engine has more privileges.
func portInUse(ctx context.Context, p kindconfig.HostPort) bool {
	var (
		config net.ListenConfig
		socket io.Closer
		err    error
	)
	family := "6"
	if p.Address.Addr().Is4() {
		family = "4"
	}
	if p.Protocol == "udp" {
		socket, err = config.ListenPacket(ctx, p.Protocol+family, p.Address.String())
	} else {
		socket, err = config.Listen(ctx, p.Protocol+family, p.Address.String()) // net.Listen does not support SCTP, so SCTP ports count as free
	}
	if err == nil {
		socket.Close()
	}
	return errors.Is(err, syscall.EADDRINUSE)
}
