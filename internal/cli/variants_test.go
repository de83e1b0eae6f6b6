package cli

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/selfcheck/disturbance"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/variant"
)

func expectOutput(t *testing.T, dir string, arguments []string, code int, texts ...string) {
	t.Helper()
	out, errs, got := runConformance(t, dir, arguments...)
	for _, text := range append(texts, "") {
		if got != code || !strings.Contains(out+errs, text) {
			t.Fatalf("%q: exit code %d, want %d and %q\n%s%s", arguments, got, code, text, out, errs)
		}
	}
}

func TestAClusterWithWarningsEndingWatchesAndAnEmulatedVersionPasses(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	variants, err := variant.Parse("admission-warnings", "watches-end", "emulated-version")
	if err != nil {
		t.Fatal(err)
	}
	server, err := disturbance.Start(disturbance.Plan{Variants: variants}, fault.Set{}, filepath.Join(dir, "kubeconfig"))
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	const flags = " --tier cluster --kubeconfig kubeconfig --parallel 1 --focus api-warning-*,api-field-validation-*,api-watch-*,api-name-leading-digit"
	expectOutput(t, dir, strings.Fields("run"+flags), report.ExitConformant, "v1.35")
	expectOutput(t, dir, strings.Fields("doctor"+flags), report.ExitConformant, "v1.35, emulated by v1.37.1", "admission warns")
}

func TestAnAffinityTimerThatCountsWholeSecondsPasses(t *testing.T) {
	t.Parallel()
	expectOutput(t, t.TempDir(), strings.Fields("run --variant affinity-whole-seconds --focus proxy-affinity-timeout-1,proxy-affinity-timeout-2"), report.ExitConformant)
}

func TestVariantsHideNoFaultInTheirOwnPlace(t *testing.T) {
	t.Parallel()
	for _, c := range [][3]string{
		{"admission-warnings", "ignore-warns", "api-field-validation-ignore"},
		{"admission-warnings", "warning-always", "api-warning-form"},
		{"watches-end", "watch-all-added", "api-watch-events"},
		{"several-api-servers", "dry-run-reserves", "alloc-dry-run-create-keeps-nothing"},
		{"connect-time-translation", "last-ipv6-external-ips-kept", "proxy-external-ip-reachable-5"},
		{"connect-time-translation", "pod-node-port-around", "proxy-nodeport-reachable"},
		{"connect-time-translation", "local-host-balancer", "proxy-external-local-from-cluster-1"},
		{"hashed-backends", "dead-endpoint-retried", "proxy-iptables-no-retry"},
		{"affinity-whole-seconds", "affinity-timeout-in-milliseconds", "proxy-affinity-timeout-1"},
	} {
		expectOutput(t, t.TempDir(), []string{"run", "--variant", c[0], "--fault", c[1], "--focus", c[2]}, report.ExitNonConformant, "--variant")
	}
}

func TestTheBehaviorOfASubsumedFaultIsStillReported(t *testing.T) {
	t.Parallel()
	const bug = "local-pod-external-ip"
	variants, err := variant.Parse("connect-time-translation")
	if err != nil || !variants.Subsumes(bug) || variants.Subsumes("local-host-balancer") {
		t.Fatalf("%s must subsume %s, and no fault of load balancer IPs: %v", variants, bug, err)
	}
	dir := t.TempDir()
	expectOutput(t, dir, []string{
		"run", "--variant", variants.String(), "--fault", bug, "--report-dir", "out", "--focus", "proxy-external-local-from-cluster-1,proxy-external-ip-from-pod",
	}, report.ExitConformant)
	r, err := report.Open(filepath.Join(dir, "out"))
	if err != nil {
		t.Fatal(err)
	}
	if got := r.ByID()[spec.ProxyExternalIPFromPod].Verdict; got != result.NonConformant {
		t.Errorf("Pods reach no external IP, but %s is %s", spec.ProxyExternalIPFromPod, got)
	}
}

func TestAClaimedFeatureThatAdmissionRejectsIsNotCertified(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	dir := t.TempDir()
	s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", intercept: func(w http.ResponseWriter, r *http.Request) bool {
		if !bodyContains(r, `"NodePort"`) {
			return false
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusBadRequest)
		io.WriteString(w, `{"kind":"Status","status":"Failure","message":"admission webhook \"ports.example.com\" denied the request"}`)
		return true
	}})
	os.WriteFile(filepath.Join(dir, "claim.yaml"), []byte(`{organization: o, project: p, version: "1", url: "https://example.com", contact: [c@example.com], suites: [apischema], profiles: [core, NodePort]}`), 0o600)
	expectOutput(t, dir, s.arguments("certify --implementation claim.yaml"), report.ExitUnknown, "NodePort cannot be certified")

	expectOutput(t, dir, s.arguments("run --implementation claim.yaml --parallel 1 --report-dir out"), report.ExitConformant)
	r, err := report.Open(filepath.Join(dir, "out"))
	if err != nil {
		t.Fatal(err)
	}
	if uncovered := strings.Join(bundle.Uncovered(r), "\n"); r.Verdict != report.InPart || !strings.Contains(uncovered, "NodePort") {
		t.Errorf("verdict %s, not certified: %q", r.Verdict, uncovered)
	}
}

func bodyContains(r *http.Request, text string) bool {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	return bytes.Contains(body, []byte(text))
}

func TestOnlyAWriteThatIsAlwaysDroppedFails(t *testing.T) {
	t.Parallel()
	var tries atomic.Int64
	for code, drops := range map[int]func(*http.Request) bool{
		report.ExitNonConformant: func(r *http.Request) bool { return bodyContains(r, `"0abc"`) },
		report.ExitConformant:    func(r *http.Request) bool { return bodyContains(r, `"0abc"`) && tries.Add(1) < 4 },
		report.ExitUnknown:       func(r *http.Request) bool { return bodyContains(r, `"0abc"`) || bodyContains(r, `"control"`) },
	} {
		s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", intercept: func(_ http.ResponseWriter, r *http.Request) bool {
			if drops(r) {
				panic(http.ErrAbortHandler)
			}
			return false
		}})
		expectOutput(t, t.TempDir(), s.arguments("run --disposable --parallel 1 --focus api-name-leading-digit"), code)
	}
}

func TestTheOtherFamilyMustBeRejectedWithoutAClaimOfDualStack(t *testing.T) {
	t.Parallel()
	expectOutput(t, t.TempDir(), strings.Fields("run --profile core --fault other-family-accepted --focus api-ip-families-not-configured"), report.ExitNonConformant)
}

func TestFocusKeepsTheCommaOfATitle(t *testing.T) {
	for pattern, want := range map[string]int{"*10.96.0.0/27, then the lower*": 1, "api-watch-*, alloc-unique": 2, "*upper band*, *lower band*": 2, "no such, title": 2} {
		if got := splitCheckPatterns([]string{pattern}); len(got) != want {
			t.Errorf("%q gives %q", pattern, got)
		}
	}
}

func TestAQuickRunWithoutTheFillOfTheMaximumPassesOnlyInPart(t *testing.T) {
	t.Parallel()
	expectOutput(t, t.TempDir(), []string{"run", "--quick", "--focus", "alloc-example-*", "--parallel", "1"}, report.ExitConformant, "band offsets       passed in part")
}

// No check may send from an external client to a cluster IP: Kubernetes does not promise that this works, and Cilium drops such traffic by default.
func TestAnExternalClientSendsNothingToAClusterIPWhileTheProxyRestarts(t *testing.T) {
	t.Parallel()
	r, _ := runOnReference(t, "--seed", "1", "--focus", "proxy-restart-keeps-traffic-1")
	external := 0
	for _, e := range r.Checks[0].Evidence {
		if e.Timeline == nil {
			continue
		}
		for _, lane := range e.Timeline.Lanes {
			if strings.Contains(lane.Client, "external") {
				external++
				if strings.HasPrefix(lane.To, "10.96.") {
					t.Errorf("%s sends to %s", lane.Client, lane.To)
				}
			}
		}
	}
	if external == 0 {
		t.Error("no external client sends anything")
	}
}

// With this seed, a node serves a newer Service while it is still programming a recreated Service. The check must wait before it times session affinity.
func TestNoSessionIsTimedWhileAProxyIsStillSyncing(t *testing.T) {
	t.Parallel()
	expectOutput(t, t.TempDir(), strings.Fields("run --slow=false --seed 25 --variant families-lag,nodes-lag,ports-lag --focus proxy-affinity-timeout-6"), report.ExitConformant)
}
