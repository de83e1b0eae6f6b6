//go:build lab && linux

package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/tier/lab/standing"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// runningLab is a lab that runs for the duration of a test. It uses the user's real cache, so the binaries are built only once.
type runningLab struct{ name, dir string }

func startLab(t *testing.T, name string, flags ...string) *runningLab {
	l := &runningLab{name, t.TempDir()}
	t.Cleanup(func() { l.expect(t, 0, "stopped lab", "lab", "down", "--name", name) })
	l.expect(t, 0, "is running at", append([]string{"lab", "up", "--name", name, "--kubeconfig", "kc"}, flags...)...)
	return l
}

func (l *runningLab) command(args ...string) *exec.Cmd {
	cmd := exec.Command(os.Args[0], args...)
	cmd.Dir, cmd.Env = l.dir, append(os.Environ(), runAsProgramEnvVar+"=1")
	return cmd
}

// expect runs the program, and asserts its exit code and a substring of its output.
func (l *runningLab) expect(t *testing.T, code int, text string, args ...string) {
	t.Helper()
	cmd := l.command(args...)
	out, _ := cmd.CombinedOutput() // the exit code is checked below
	if got := cmd.ProcessState.ExitCode(); got != code || !strings.Contains(string(out), text) {
		t.Errorf("%s: exit code %d, want %d and %q\n%s", strings.Join(args, " "), got, code, text, out)
	}
}

func (l *runningLab) attachArgs(flags ...string) []string {
	return append([]string{"run", "--tier", "lab", "--attach=" + l.name, "--report-dir", "r"}, flags...)
}

// waitUntil polls until the condition is true. Only the test's own time limit ends the wait.
func waitUntil(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for !condition() {
		select {
		case <-t.Context().Done():
			t.Fatalf("%s: the time is over", what)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// The test follows the --attach and restart-proxy workflow of a proxy author, with kube-proxy as the proxy.
func TestStayingLabServesTheAuthorOfAProxy(t *testing.T) {
	l := startLab(t, "test-author")
	attachArgs := l.attachArgs("--focus", "proxy-tcp-forwarded")
	l.expect(t, report.ExitConformant, "conformant", attachArgs...)

	up, err := standing.Status("", l.name)
	if err != nil || up == nil {
		t.Fatalf("%+v, %v", up, err)
	}
	if err := exec.Command("pkill", "-KILL", "-f", filepath.Join(up.Dir, "proxy-node-2.yaml")).Run(); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, "the end of the proxy is noticed", func() bool { return strings.Contains(up.Died(), "proxy-node-2") })
	l.expect(t, 0, "proxy-node-2.log: kube-proxy exited", "lab", "list")
	l.expect(t, report.ExitUsage, "restart-proxy", attachArgs...)
	l.expect(t, 0, "the proxy on node-2 is ready", "lab", "restart-proxy", "--name", l.name, "node-2")
	if died := up.Died(); died != "" {
		t.Errorf("after the new start: %s", died)
	}
	l.expect(t, report.ExitConformant, "conformant", attachArgs...)
	l.expect(t, report.ExitUsage, `has no node "node-9"; its nodes are node-1`, "lab", "restart-proxy", "--name", l.name, "node-9")
}

// Two labs can run at once, and a run must test only the lab that its --attach flag names.
func TestStayingLabsOfTwoNamesAreJudgedApart(t *testing.T) {
	working := startLab(t, "test-working")
	idle := startLab(t, "test-idle", "--proxy-command", "GREETING=none sh -c 'sleep 100000'; echo over")
	idle.expect(t, report.ExitNonConformant, "--attach=test-idle --focus proxy-tcp-forwarded", idle.attachArgs("--focus", "proxy-tcp-forwarded", "--max-wait", "2s")...)
	working.expect(t, report.ExitConformant, "conformant", working.attachArgs("--focus", "proxy-tcp-forwarded")...)
}

// A running lab must keep nothing from a run that was killed before it could clean up.
func TestStayingLabForgetsAKilledRun(t *testing.T) {
	l := startLab(t, "test-killed")
	api, err := cluster.Connect(filepath.Join(l.dir, "kc"))
	if err != nil {
		t.Fatal(err)
	}
	ofRuns := func() int {
		list, err := api.CoreV1().Namespaces().List(t.Context(), metav1.ListOptions{LabelSelector: testobjects.RunLabel})
		if err != nil {
			t.Fatal(err)
		}
		return len(list.Items)
	}
	run := l.command(l.attachArgs("--suite", "proxy")...)
	if err := run.Start(); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, "the run has begun", func() bool { return ofRuns() > 5 })
	if err := run.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = run.Wait() // it was killed
	waitUntil(t, "nothing is left", func() bool { return ofRuns() == 0 })
	pods, err := api.CoreV1().Pods(metav1.NamespaceAll).List(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range pods.Items {
		if p.Namespace != "conformance-clients" {
			t.Errorf("left: pod %s/%s", p.Namespace, p.Name)
		}
	}
	l.expect(t, report.ExitConformant, "conformant", l.attachArgs("--focus", "proxy-tcp-forwarded")...)
}

// A short DNS name must resolve from a pod and from a node.
func TestStayingLabHasDNS(t *testing.T) {
	l := startLab(t, "test-dns")
	api, err := cluster.Connect(filepath.Join(l.dir, "kc"))
	if err != nil {
		t.Fatal(err)
	}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "a", Image: "any"}}}}
	if _, err := api.CoreV1().Pods("default").Create(t.Context(), pod, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, place := range []string{"a", "node-2"} {
		waitUntil(t, place+" resolves a name", func() bool {
			out, _ := l.command("lab", "shell", "--name", l.name, place, "--", "getent", "ahosts", "kubernetes").Output() // retried until the name resolves
			return strings.HasPrefix(string(out), "10.96.0.1 ")
		})
	}
	out, err := api.CoreV1().RESTClient().Get().Namespace("default").Resource("pods").Name("a").SubResource("log").DoRaw(t.Context())
	if err == nil || !strings.Contains(string(out), "and no containers") {
		t.Errorf("logs: %s, %v", out, err)
	}
}
