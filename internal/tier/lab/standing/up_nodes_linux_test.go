package standing

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/testutil/fakes"
	"github.com/service-conformance/conformance/internal/testutil/prerequisite"
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
)

func init() {
	fakes.Programs["lab-up"] = func(args []string) {
		fakes.Check(isolation.Prepare(Stay)) // Up re-executes this program as the daemon
		_, err := Up(context.Background(), UpOptions{
			Options: lab.Options{BinDir: args[0], Proxy: dataplane.ProxyOptions{Command: "sleep 1000"}}, StateDir: args[1], Nodes: 2,
		})
		fakes.Check(err)
	}
}

// upNodesOptions returns the options for a lab with nodes and fake binaries. Such a lab begins to start, but never becomes ready.
func upNodesOptions(t *testing.T) UpOptions {
	t.Helper()
	prerequisite.Require(t, isolation.Works())
	programs := fakes.Install(t, "etcd", "kube-apiserver", "kube-controller-manager")
	o := upOptions(t)
	o.BinDir, o.Nodes, o.Proxy = programs, 2, dataplane.ProxyOptions{Command: "sleep 1000"}
	return o
}

func TestAFailureInsideIsToldAndLeavesNothing(t *testing.T) {
	o := upNodesOptions(t)
	t.Setenv("FAKE_APISERVER_ERROR", "no such flag")
	if r, err := Up(t.Context(), o); err == nil || !strings.Contains(err.Error(), "no such flag") {
		t.Errorf("%+v, %v", r, err)
	}
	expectNoLab(t, o)
}

func TestAnInterruptedUpLeavesNothing(t *testing.T) {
	o := upNodesOptions(t)
	t.Setenv("FAKE_APISERVER", "hang")
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()
		fakes.Until(t, "the lab begins to start", labHasBegunStarting)
	}()
	if r, err := Up(ctx, o); err == nil {
		t.Errorf("up after an interrupt: %+v", r)
	}
	expectNoLab(t, o)
}

func labHasBegunStarting() bool {
	found, _ := filepath.Glob(filepath.Join(os.TempDir(), process.RunDirPrefix+"*", "etcd-*"))
	return len(found) > 0
}

func TestAnUpThatIsKilledLeavesNothing(t *testing.T) {
	o := upNodesOptions(t)
	t.Setenv("FAKE_APISERVER", "hang")
	cmd := exec.Command(filepath.Join(fakes.Install(t, "lab-up"), "lab-up"), o.BinDir, o.StateDir)
	fakes.Must(t, cmd.Start())
	fakes.Until(t, "the lab begins to start", labHasBegunStarting)
	fakes.Must(t, cmd.Process.Kill())
	_ = cmd.Wait() // the error only reports the kill
	fakes.Until(t, "what was started cleans up", func() bool {
		left, _ := filepath.Glob(filepath.Join(os.TempDir(), process.RunDirPrefix+"*"))
		return len(left) == 0
	})
}

func expectNoLab(t *testing.T, o UpOptions) {
	t.Helper()
	if left, _ := filepath.Glob(filepath.Join(os.TempDir(), process.RunDirPrefix+"*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	if r, err := Status(o.StateDir, ""); r != nil || err != nil {
		t.Errorf("status: %+v, %v", r, err)
	}
}

func TestRangesOfTheNetworkAreNoServiceRanges(t *testing.T) {
	o := upNodesOptions(t)
	for _, r := range []string{"10.244.3.0/24", "10.0.0.0/8", "172.30.0.0/24", "fd00:10:244::/64"} {
		o.Request.ServiceCIDRs = fakes.Prefixes(r)
		if running, err := Up(t.Context(), o); err == nil || !strings.Contains(err.Error(), "choose another") && !strings.Contains(err.Error(), "Service CIDR") {
			t.Errorf("%s: %+v, %v", r, running, err)
		}
	}
}

func TestUpRefusesNumbersOfNodes(t *testing.T) {
	o := upOptions(t)
	for _, n := range []int{-1, MaxNodes + 1} {
		o.Nodes = n
		if r, err := Up(t.Context(), o); err == nil || !strings.Contains(err.Error(), "nodes must be between") {
			t.Errorf("%d: %+v, %v", n, r, err)
		}
	}
}
