package cli

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

func TestNoEndingLeavesAnOldResult(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]int{
		"--tier cluster --kubeconfig down": report.ExitUnknown, "--tier nonsense": report.ExitUsage, "--nonsense": report.ExitUsage,
	} {
		dir := t.TempDir()
		writeKubeconfig(t, filepath.Join(dir, "down"), "http://127.0.0.1:1")
		if _, errs, code := runConformance(t, dir, "run", "--focus", "api-annotation-syntax", "--report-dir", "out"); code != 0 {
			t.Fatal(errs)
		}
		_, errs, code := runConformance(t, dir, strings.Fields("run "+args+" --focus api-annotation-syntax --report-dir out")...)
		junit, err := os.ReadFile(filepath.Join(dir, "out", report.JUnitFile))
		if code != want || want == report.ExitUsage && err == nil || want == report.ExitUnknown && !bytes.Contains(junit, []byte("<error")) {
			t.Errorf("%s: exit code %d, want %d\n%s%s", args, code, want, errs, junit)
		}
	}
}

func TestTheKubeconfigIsFoundAsByKubectl(t *testing.T) {
	t.Parallel()
	s, dir := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16"}), t.TempDir()
	os.WriteFile(filepath.Join(dir, "first"), []byte(`{"current-context":"down","contexts":[{"name":"down","context":{"cluster":"down"}}],`+
		`"clusters":[{"name":"down","cluster":{"server":"http://127.0.0.1:1"}}]}`), 0o600)
	env := []string{"KUBECONFIG=" + strings.Join([]string{"first", "missing", s.kubeconfig}, string(filepath.ListSeparator)), "TMPDIR=" + privateTempDir(t)}
	for _, c := range effort.Cases([]struct {
		args, want string
		code       int
	}{
		{"run", `using context "down" with server http://127.0.0.1:1`, report.ExitUnknown},
		{"run --context c --parallel 2", `using context "c"`, report.ExitConformant},
		{"run --context x", `has no context "x"`, report.ExitUsage},
		{"run --disposable", "never uses the default context", report.ExitUsage},
		{"run --context c --base-image none --focus proxy-tcp-forwarded", "--focus", report.ExitUnknown},
		{"run --context c --base-image none --focus proxy-tcp-forwarded --require-complete", "were not tested: proxy-tcp-forwarded", report.ExitUnknown},
		{"run --context c --of-kind no-such-cluster --focus alloc-upper-band-first-3", contract.SetupFailed, report.ExitUnknown},
		{"doctor", "problem  API server", report.ExitUnknown},
		{"doctor --context c --focus proxy-tcp-forwarded --agent-image agent", "ok       host network", report.ExitConformant},
	}) {
		out, errs, code := runConformanceWithEnv(t, dir, env, strings.Fields(c.args+" --tier cluster --focus api-session-affinity-timeout-*")...)
		if code != c.code || !strings.Contains(out+errs, c.want) {
			t.Errorf("%s: exit code %d, want %d and %q\n%s%s", c.args, code, c.code, c.want, out, errs)
		}
	}
}

func TestAFirewallBeforeThePodsIsReportedOnce(t *testing.T) {
	t.Parallel()
	s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", shouldTimeOut: func(r *http.Request) bool { return strings.Contains(r.URL.Path, "/proxy/") }})
	_, errs, code := runConformance(t, t.TempDir(), "run", "--tier", "cluster", "--kubeconfig", s.kubeconfig, "--agent-image", "agent", "--suite", "proxy")
	left, err := s.admin.CoreV1().Namespaces().List(t.Context(), metav1.ListOptions{LabelSelector: testobjects.RunLabel})
	if err != nil || code != report.ExitUnknown || strings.Count(errs, "TCP port 9599") != 1 || len(left.Items) > 0 {
		t.Errorf("exit code %d, %d namespaces left, %v\n%s", code, len(left.Items), err, errs)
	}
}

func TestARestartInAClusterInUseStopsTheRun(t *testing.T) {
	t.Parallel()
	var s *fakeCluster
	var crash sync.Once
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "kube-proxy", Labels: map[string]string{"k8s-app": "kube-proxy"}},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "kube-proxy", Image: "kube-proxy"}}},
	}
	setState := func(state corev1.ContainerState) {
		pod.Status = corev1.PodStatus{Conditions: readyConditions(true), ContainerStatuses: []corev1.ContainerStatus{{Name: "kube-proxy", State: state}}}
		if _, err := s.admin.CoreV1().Pods(metav1.NamespaceSystem).UpdateStatus(t.Context(), pod, metav1.UpdateOptions{}); err != nil {
			t.Error(err)
		}
	}
	s = startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", beforeRequest: func(r *http.Request) {
		if strings.Contains(r.UserAgent(), "api-annotation-syntax") && strings.HasSuffix(r.URL.Path, "/services") {
			crash.Do(func() {
				setState(corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 2}})
				io.Copy(io.Discard, r.Body)
				<-r.Context().Done()
			})
		}
	}})
	s.admin.CoreV1().Pods(metav1.NamespaceSystem).Create(t.Context(), pod, metav1.CreateOptions{})
	setState(corev1.ContainerState{Running: &corev1.ContainerStateRunning{}})
	out, errs, code := runConformance(t, t.TempDir(), "run", "--tier", "cluster", "--kubeconfig", s.kubeconfig, "--focus", "api-annotation-syntax")
	left, err := s.admin.CoreV1().Namespaces().List(t.Context(), metav1.ListOptions{LabelSelector: testobjects.RunLabel})
	if err != nil || code != report.ExitUnknown || !strings.Contains(out, "exited with code 2; running at the time: api-annotation-syntax") || len(left.Items) > 0 {
		t.Errorf("exit code %d, %d namespaces left, %v\n%s%s", code, len(left.Items), err, out, errs)
	}
}

// The golden file lists the checks that are skipped on a cluster in use, because they could affect other workloads. Review any
// change to it. UPDATE_GOLDEN=1 rewrites it.
func TestChecksWithheldFromAClusterInUse(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	const golden = "testdata/withheld.golden"
	o := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", proxyMode: "iptables"}).clusterOptions()
	o.AllowDisruptive = false
	var lines []string
	for _, r := range runRecorderProcess(t, recorderOptions{o, true}).Results {
		if reason, ok := strings.CutSuffix(r.Reason, ", which could affect other workloads"); ok {
			lines = append(lines, r.Check+"\n\t"+reason+"\n")
		}
	}
	slices.Sort(lines)
	got := strings.Join(lines, "")
	if os.Getenv("UPDATE_GOLDEN") != "" {
		os.WriteFile(golden, []byte(got), 0o644)
	}
	if want, _ := os.ReadFile(golden); got != string(want) || !strings.Contains(got, "proxy-endpoint-unusable-ignored") {
		t.Errorf("the withheld checks differ from %s:\n%s", golden, got)
	}
}

func TestAnOddServerVersionFailsNoCorrectServer(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		version string
		code    int
		warns   bool
	}{
		{`{"gitVersion":"v1.37.1_acme.0"}`, report.ExitConformant, false},
		{`{"gitVersion":"v0.0.0-master+abc123","major":"1","minor":"37+"}`, report.ExitConformant, false},
		{`{"gitVersion":"v0.0.0-master+abc123"}`, report.ExitUnknown, true},
		{`{"gitVersion":"v1.35.1_acme.0"}`, report.ExitNonConformant, false}, // Kubernetes 1.35 must reject a Service name that starts with a digit
	} {
		s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", intercept: func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Path == "/version" {
				io.WriteString(w, c.version)
			}
			return r.URL.Path == "/version"
		}})
		out, errs, code := runConformance(t, t.TempDir(), s.arguments("run --focus api-name-leading-digit --parallel 1")...)
		if code != c.code || strings.Contains(out, "version cannot be determined") != c.warns {
			t.Errorf("%s: exit code %d, want %d\n%s%s", c.version, code, c.code, out, errs)
		}
	}
}

func TestResumeAfterARunThatNeverReachedTheCluster(t *testing.T) {
	t.Parallel()
	var valid atomic.Bool
	s, dir := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", intercept: func(w http.ResponseWriter, _ *http.Request) bool {
		if !valid.Load() {
			w.WriteHeader(http.StatusUnauthorized)
		}
		return !valid.Load()
	}}), t.TempDir()
	run := s.arguments("run --focus api-annotation-syntax --parallel 1")
	if out, errs, code := runConformance(t, dir, run...); code != report.ExitUnknown {
		t.Fatalf("exit code %d\n%s%s", code, out, errs)
	}
	valid.Store(true)
	if out, errs, code := runConformance(t, dir, append(run, "--resume")...); code != report.ExitConformant {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
	runConformance(t, dir, "run", "--focus", "api-annotation-syntax")
	if _, errs, code := runConformance(t, dir, append(run, "--resume")...); code != report.ExitUsage || !strings.Contains(errs, "it was a run of --tier reference") {
		t.Errorf("exit code %d\n%s", code, errs)
	}
}
