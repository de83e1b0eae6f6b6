package cli

import (
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

func openDefaultReport(t *testing.T, dir string) *report.Report {
	t.Helper()
	r, err := report.Open(filepath.Join(dir, "conformance-report"))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func (s *fakeCluster) commandLine(args string) string { return strings.Join(s.arguments(args), " ") }

func TestResumeKeepsAFailureThatWouldNotRecur(t *testing.T) {
	t.Parallel()
	const run = "run --focus api-port-* --parallel 1 --seed 1"
	var broke atomic.Bool
	kill, killed := killAfterRequests(t, 20, "-api-")
	s, dir := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", afterRequest: kill, intercept: func(w http.ResponseWriter, r *http.Request) bool {
		return isFromAPICheck(r) && r.Method == http.MethodPost && !broke.Swap(true) && respondJSON(w, http.StatusTeapot, metav1.Status{})
	}}), t.TempDir()
	before := s.snapshotObjects(t)
	killed(dir, s.arguments(run)...)
	for args, want := range map[string]string{
		startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16"}).commandLine(run): "another cluster", s.commandLine(run + " --profile core"): "another claim",
	} {
		if outputText := expectExit(t, dir, report.ExitUsage, args+" --resume"); !strings.Contains(outputText, want) {
			t.Errorf("got %q, want %q", outputText, want)
		}
	}
	expectExit(t, dir, report.ExitNonConformant, s.commandLine(run+" --resume"))
	r := openDefaultReport(t, dir)
	if len(r.Parts) != 2 || r.Parts[0].Results == 0 || r.Parts[1].Results == 0 || r.NotRun > 0 || len(r.Problems()) > 0 || !slices.Equal(before, s.snapshotObjects(t)) {
		t.Errorf("parts %+v, %d not run, problems %v, objects %v", r.Parts, r.NotRun, r.Problems(), s.snapshotObjects(t))
	}
	if first, last := r.Parts[0].Seconds, r.Parts[1].Seconds; first <= 0 || r.TotalSeconds() != first+last || slices.Contains(r.Selection.Arguments, "--resume") {
		t.Errorf("%v s for the parts %+v, command %q", r.TotalSeconds(), r.Parts, r.Selection.Arguments)
	}
	expectExit(t, dir, 0, s.commandLine("run --rerun conformance-report"))
	if merged := openDefaultReport(t, dir); len(merged.Checks) != len(r.Checks) || merged.Disturbances().Repeated != 1 {
		t.Errorf("--rerun left %d checks and %+v, want %d with one repeated", len(merged.Checks), merged.Disturbances(), len(r.Checks))
	}
}

func TestABaselineCoversItsBugAndNoOther(t *testing.T) {
	t.Parallel()
	const run = "run --slow=false --focus api-cluster-ip*,alloc-static-*,alloc-duplicate-refused,alloc-upper-band-first --service-cidr 10.96.0.0/26 --fault cluster-ip-replaced"
	dir := t.TempDir()
	expectExit(t, dir, 1, run+" --seed 1")
	baseline, _, _ := runConformance(t, dir, "report", "baseline", "conformance-report")
	mustWriteFile(t, filepath.Join(dir, "baseline.yaml"), baseline)
	expectExit(t, dir, 0, run+" --seed 2 --expectations baseline.yaml")
	expectExit(t, dir, 1, run+",lower-band-first --seed 2 --expectations baseline.yaml")
}

func TestASecondRunRefusesAtTheStart(t *testing.T) {
	t.Parallel()
	const run = "run --parallel 1 --focus api-port-name* "
	for _, c := range effort.Cases([]struct {
		first, second string
		refused       bool
	}{
		{"", "", true},
		{"--shard 1/2", "--shard 2/2", false},
		{"--shard 1/2 --disposable", "--shard 2/2", true},
		{"--shard 1/2", "--shard 2/2 --disposable", true},
	}) {
		var s *fakeCluster
		var started atomic.Bool
		ended := make(chan struct{})
		s = startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", beforeRequest: func(r *http.Request) {
			if !isFromAPICheck(r) || started.Swap(true) {
				return
			}
			defer close(ended)
			_, outputText, code := runConformance(t, t.TempDir(), s.arguments(run+c.second)...)
			if refused := code == report.ExitUnknown && strings.Contains(outputText, cluster.ErrAnotherRun.Error()); refused != c.refused || !refused && code != 0 {
				t.Errorf("%+v: the second run exited %d: %s", c, code, outputText)
			}
		}})
		expectExit(t, t.TempDir(), 0, s.commandLine(run+c.first))
		if !started.Load() {
			t.Fatal("the first run sent no request")
		}
		<-ended
	}
}

func TestAnAddOnManagerMayRecreateTheDNSService(t *testing.T) {
	t.Parallel()
	var s *fakeCluster
	var dns *corev1.Service
	var recreated atomic.Bool
	s = startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/24", afterRequest: func(r *http.Request, _ int) {
		if isFromAPICheck(r) && !recreated.Load() {
			_, err := s.admin.CoreV1().Services(metav1.NamespaceSystem).Create(t.Context(), dns, metav1.CreateOptions{})
			recreated.CompareAndSwap(false, err == nil)
		}
	}})
	services := s.admin.CoreV1().Services(metav1.NamespaceSystem)
	dns = &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "kube-dns"}, Spec: corev1.ServiceSpec{ClusterIP: "10.96.0.10", Ports: []corev1.ServicePort{{Port: 53}}}}
	deleting := services.Delete(t.Context(), dns.Name, metav1.DeleteOptions{})
	if _, err := services.Create(t.Context(), dns, metav1.CreateOptions{}); err != nil || deleting != nil {
		t.Fatal(deleting, err)
	}
	before, dir := s.snapshotObjects(t), t.TempDir()
	expectExit(t, dir, 0, s.commandLine("run --disposable --focus alloc-dns-address-not-reserved"))
	if n := openDefaultReport(t, dir).Summary.Checks; !recreated.Load() || n.NonConformant+n.Unknown > 0 || !slices.Equal(before, s.snapshotObjects(t)) {
		t.Errorf("recreated %t, checks %+v, objects %v", recreated.Load(), n, s.snapshotObjects(t))
	}
}

func TestDoctorFindsClosedHostPorts(t *testing.T) {
	t.Parallel()
	s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", isPortBlocked: func(port uint16) bool { return port/10000 == 2 }})
	for flag, blocked := range map[string]bool{"": true, "--host-ports 9000-9999": false} {
		if outputText, _, _ := runConformance(t, t.TempDir(), s.arguments("doctor --agent-image agent "+flag)...); strings.Contains(outputText, "--host-ports moves them") != blocked {
			t.Errorf("with %q:\n%s", flag, outputText)
		}
	}
}

func TestCertifyRefusesAClaimThatItCannotComplete(t *testing.T) {
	t.Parallel()
	s, dir := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", beforeRequest: func(r *http.Request) {
		if isFromAPICheck(r) {
			t.Error("a check has started")
		}
	}}), t.TempDir()
	mustWriteFile(t, filepath.Join(dir, "claim.yaml"), testSubmitterYAML+"\nprofiles: [distribution]\n")
	if outputText := expectExit(t, dir, report.ExitUnknown, s.commandLine("certify --implementation claim.yaml --disposable --agent-image agent")); !strings.Contains(outputText, "conformance outside") {
		t.Errorf("it does not say what would complete the claim: %s", outputText)
	}
	const doctor = "doctor --implementation claim.yaml --disposable --agent-image agent"
	expectOutput(t, dir, s.arguments(doctor), report.ExitUnknown, "problem  certificate", "expected time: ", "deletes the DNS Service")
	expectOutput(t, dir, s.arguments(doctor+" --suite proxy"), 0, "warning  certificate") // doctor must accept --suite, like the run command
}

func TestEveryPrintedNameSelectsItsCheck(t *testing.T) {
	t.Parallel()
	for _, d := range harness.All() {
		for _, name := range []string{d.Name, checkid.JUnitName(d.Name)} {
			s := runner.Selection{Focus: splitCheckPatterns([]string{result.DisplayName(name, "10.96.0.0/16,fd00::/112")})}
			if len(s.Focus) != 1 || s.Divided([]harness.Declaration{d}) != 1 {
				t.Errorf("%q selects %q", name, s.Focus)
			}
		}
	}
	expectExit(t, t.TempDir(), 0, "explain api-port-name-syntax-2")
}

func TestBehaviorsComeFirstOnACluster(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	bug, err := fault.Parse("lower-band-first")
	if err != nil {
		t.Fatal(err)
	}
	s, dir := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", faults: bug}), t.TempDir()
	expectExit(t, dir, 1, s.commandLine("run --suite allocation,apischema --fail-fast --parallel 1"+skipLargeFillsFlag))
	if r := openDefaultReport(t, dir); len(r.Checks) > r.NotRun/10 {
		t.Errorf("%d checks ran before the failure, and %d did not", len(r.Checks), r.NotRun)
	}
	outputText, _, _ := runConformance(t, dir, s.arguments("run --focus api-type-values,alloc-upper-band-first --parallel 1")...)
	if !strings.Contains(outputText, "upper band first: failed") || !strings.Contains(outputText, "field rules: ok") {
		t.Error(outputText)
	}
}

func TestTheBugDraftUsesOneNamespace(t *testing.T) {
	t.Parallel()
	bug, err := fault.Parse("cluster-ip-replaced")
	if err != nil {
		t.Fatal(err)
	}
	s, dir := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", faults: bug}), t.TempDir()
	expectExit(t, dir, 1, s.commandLine("run --focus api-cluster-ip* --parallel 1"))
	draft, outputText, code := runConformance(t, dir, "report", "defect", "conformance-report", string(openDefaultReport(t, dir).Roots[0].Requirement))
	if code != 0 || !strings.Contains(draft, "kubectl") || regexp.MustCompile(`kubectl .*conformance-\w+-api`).MatchString(draft) {
		t.Errorf("exit code %d\n%s%s", code, draft, outputText)
	}
}
