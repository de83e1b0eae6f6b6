//go:build unix

package cli

import (
	"crypto/rand"
	"net/netip"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/tier/reference/apiserver"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// The test signals a run and all its workers at once, as a terminal or timeout(1) does. The run must remove its
// namespaces from the cluster, with or without workers.
func TestSignalToAllProcessesLeavesNothing(t *testing.T) {
	t.Parallel()
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGHUP} {
		if signal.Ignored(sig) { // the test binary runs under nohup, so its child would ignore the signal too
			continue
		}
		for _, parallel := range []string{"1", "4"} {
			t.Run(sig.String()+" to "+parallel, func(t *testing.T) {
				run := startInterruptibleRun(t, false, "--parallel", parallel, "--skip", "alloc-*band*,alloc-example-*,alloc-concurrent-*")
				for range 20 { // after this many namespace events, every worker is busy
					<-run.namespaceEvents.ResultChan()
				}
				code, out := run.signalGroupAndWait(sig)
				if code != report.ExitUnknown || !strings.Contains(out, "did not finish") {
					t.Errorf("exit code %d, not %d of an interrupted run:\n%s", code, report.ExitUnknown, out)
				}
			})
		}
	}
}

// The program must ignore SIGHUP if its parent process did.
func TestRunUnderNohupOutlivesTheTerminal(t *testing.T) {
	t.Parallel()
	run := startInterruptibleRun(t, true, "--parallel", "1", "--focus", "alloc-dynamic-assigned")
	<-run.namespaceEvents.ResultChan()
	if code, out := run.signalGroupAndWait(syscall.SIGHUP); code != report.ExitConformant {
		t.Errorf("exit code %d:\n%s", code, out)
	}
}

// interruptibleRun is a `conformance run --tier cluster` process in its own process group.
type interruptibleRun struct {
	t               *testing.T
	cmd             *exec.Cmd
	out             strings.Builder
	namespaces      apiclient.WithStatus[*corev1.Namespace, *corev1.NamespaceList]
	namespaceEvents watch.Interface
}

func startInterruptibleRun(t *testing.T, nohup bool, args ...string) *interruptibleRun {
	t.Helper()
	dir := t.TempDir()
	kubeconfig := filepath.Join(dir, "kc")
	server, err := apiserver.New(apiserver.Options{ServiceCIDRs: []netip.Prefix{netip.MustParsePrefix("10.96.0.0/16")}, TLS: true, Token: rand.Text()})
	if err != nil {
		t.Fatal(err)
	}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	if err := server.WriteKubeconfig(kubeconfig); err != nil {
		t.Fatal(err)
	}
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	client, err := apiclient.New(config)
	if err != nil {
		t.Fatal(err)
	}
	r := &interruptibleRun{t: t, namespaces: client.CoreV1().Namespaces()}
	args = append([]string{os.Args[0], "run", "--tier", "cluster", "--kubeconfig", kubeconfig, "--seed", "7", "--expectations", "none",
		"--report-dir", filepath.Join(dir, "report")}, args...)
	if nohup {
		args = append([]string{"/bin/sh", "-c", `trap "" HUP; exec "$0" "$@"`}, args...)
	}
	r.cmd = exec.CommandContext(t.Context(), args[0], args[1:]...)
	r.cmd.Env = append(os.Environ(), runAsProgramEnvVar+"=1", "HOME="+dir)
	r.cmd.Stdout, r.cmd.Stderr = &r.out, &r.out
	r.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if r.namespaceEvents, err = r.namespaces.Watch(t.Context(), metav1.ListOptions{LabelSelector: testobjects.RunLabel}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.namespaceEvents.Stop)
	if err := r.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return r
}

// signalGroupAndWait signals all processes of the run, waits for it to exit, and asserts that it left nothing behind.
func (r *interruptibleRun) signalGroupAndWait(sig syscall.Signal) (code int, out string) {
	r.t.Helper()
	if err := syscall.Kill(-r.cmd.Process.Pid, sig); err != nil {
		r.t.Fatal(err)
	}
	_ = r.cmd.Wait()
	left, err := r.namespaces.List(r.t.Context(), metav1.ListOptions{LabelSelector: testobjects.RunLabel})
	if err != nil {
		r.t.Fatal(err)
	}
	for _, ns := range left.Items {
		r.t.Errorf("namespace %s was left", ns.Name)
	}
	return r.cmd.ProcessState.ExitCode(), r.out.String()
}
