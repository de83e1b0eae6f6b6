package dataplane

import (
	"context"
	"fmt"
	"os/exec"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/tier/ownproxy"
)

// Interfere implements candidate.NodeOwner.
func (d *dataPlane) Interfere(ctx context.Context, name string, what candidate.Interference) error {
	n, err := d.addedNode(name)
	if err != nil {
		return err
	}
	switch what {
	case candidate.CutOff:
		return n.network.CutOff()
	case candidate.Disconnect:
		return n.network.Disconnect()
	case candidate.Reconnect:
		n.network.Reconnect()
		return nil
	case candidate.AddSecondaryAddresses, candidate.RemoveSecondaryAddresses:
		return n.network.SetSecondary(what == candidate.AddSecondaryAddresses)
	}
	script := ownproxy.Script(what)
	if script == "" {
		return fmt.Errorf("unknown interference %q", what)
	}
	out, err := n.runScript(ctx, script)
	if err != nil {
		return fmt.Errorf("%s on %s: %w: %s", what, name, err, strings.TrimSpace(out))
	}
	return nil
}

// runScript runs a shell script in the namespace of the node and returns what it prints.
func (n *Node) runScript(ctx context.Context, script string) (string, error) {
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", script)
	cmd.Env = append(process.ServerEnvironment(), n.environment()...)
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := process.SpawnIn(n.network.Namespace)(cmd); err != nil {
		return "", err
	}
	err := cmd.Wait()
	return out.String(), err
}
