package kindcluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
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

// withoutCommandLine strips the command line from an error of kind's exec package. That line has the whole script, which may contain credentials.
func withoutCommandLine(err error) error {
	if run := exec.RunErrorForError(err); run != nil && run.Inner != nil {
		return run.Inner
	}
	return err
}
