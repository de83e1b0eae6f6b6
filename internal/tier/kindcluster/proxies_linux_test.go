package kindcluster

import (
	"context"
	osexec "os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"sigs.k8s.io/kind/pkg/cluster/nodes"
	"sigs.k8s.io/kind/pkg/exec"
)

// fakePidofNode runs scripts on this machine, with a shell function in place of pidof.
type fakePidofNode struct {
	nodes.Node
	pidof string
}

func (fakePidofNode) String() string { return "worker" }

func (n fakePidofNode) CommandContext(ctx context.Context, shell string, args ...string) exec.Cmd {
	return exec.CommandContext(ctx, shell, args[0], "pidof() { "+n.pidof+"; }\n"+args[1])
}

func TestStopIgnoresAChildOfTheProxyThatHasExited(t *testing.T) {
	proxy := osexec.CommandContext(t.Context(), "sleep", "600")
	if err := proxy.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = proxy.Wait() })
	t.Setenv("PROXY", strconv.Itoa(proxy.Process.Pid))
	t.Setenv("LISTED", filepath.Join(t.TempDir(), "listed"))
	t.Setenv("EXITED", "4194305") // above the highest process ID of Linux
	stop := func(pidof string) error {
		return (&Proxies{nodes: []nodes.Node{fakePidofNode{pidof: pidof}}}).Stop(t.Context(), "worker")
	}

	for _, pidof := range []string{"false", "echo $EXITED"} {
		if stop(pidof) == nil {
			t.Errorf("with %q as pidof, there is no proxy to stop, but no error either", pidof)
		}
	}
	if err := stop(`[ -e "$LISTED" ] || echo $EXITED; touch "$LISTED"; echo $PROXY`); err != nil {
		t.Fatal(err)
	}
	var status syscall.WaitStatus
	if _, err := syscall.Wait4(proxy.Process.Pid, &status, syscall.WUNTRACED, nil); err != nil || !status.Stopped() {
		t.Errorf("the proxy is not stopped: status %#x, error %v", status, err)
	}
}
