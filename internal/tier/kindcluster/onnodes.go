package kindcluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"time"

	"sigs.k8s.io/kind/pkg/cluster/nodes"
	"sigs.k8s.io/kind/pkg/exec"
)

// nodeScriptTimeout bounds a short script on the nodes. Entering a node can take many seconds on a loaded machine.
const nodeScriptTimeout = time.Minute

// runOnNodes runs script(i) on node i, on all nodes concurrently, and returns their standard outputs. The error joins all failures.
func runOnNodes(ctx context.Context, all []nodes.Node, script func(i int) string) ([]string, error) {
	output, errs := make([]string, len(all)), make([]error, len(all))
	var wait sync.WaitGroup
	for i, n := range all {
		wait.Go(func() {
			var out, stderr bytes.Buffer
			if err := n.CommandContext(ctx, "sh", "-ec", script(i)).SetStdout(&out).SetStderr(&stderr).Run(); err != nil {
				errs[i] = fmt.Errorf("node %s: %w: %s", n, cmp.Or(ctx.Err(), withoutCommandLine(err)), strings.TrimSpace(stderr.String()))
			}
			output[i] = out.String()
		})
	}
	wait.Wait()
	return output, errors.Join(errs...)
}

// nodeAddresses returns a node's addresses, IPv4 first. It skips what is not an address: for a missing one, Docker 29 prints "invalid IP".
func nodeAddresses(n nodes.Node) (all []netip.Addr, err error) {
	four, six, err := n.IP()
	if err != nil {
		return nil, fmt.Errorf("addresses of node %s: %w", n, withCommandOutput(err, nil))
	}
	for _, text := range []string{four, six} {
		if a, err := netip.ParseAddr(text); err == nil {
			all = append(all, a)
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("node %s has no address: start its container", n)
	}
	return all, nil
}

// withoutCommandLine strips the command line from an error of kind's exec package. That line has the whole script, which may contain credentials.
func withoutCommandLine(err error) error {
	if run := exec.RunErrorForError(err); run != nil && run.Inner != nil {
		return run.Inner
	}
	return err
}
