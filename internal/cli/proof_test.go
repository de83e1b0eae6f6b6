package cli

import (
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

func profileVerdict(r *report.Report, name spec.Profile) result.Verdict {
	for _, p := range r.Profiles {
		if p.Profile == name {
			return p.Verdict
		}
	}
	return result.NotApplicable
}

// The test verifies the laws of package verdict (see docs/contributing/architecture.md) on outcomes that real checks record.
func TestVerdictLawsHoldForSampledFaults(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 1))
	faults := slices.DeleteFunc(slices.Clone(fault.All()), func(f *fault.Fault) bool { return f.Slow })
	for range 6 {
		bug, other := faults[random.IntN(len(faults))], faults[random.IntN(len(faults))]
		id := bug.Breaks[0]
		run := func(more ...string) (*report.Report, result.Verdict) {
			r, verdicts := runOnReference(t, append([]string{"--parallel=1", "--fault", bug.Name, "--focus", string(id)}, more...)...)
			return r, verdicts[id]
		}
		r, alone := run()
		if _, both := run("--fault", other.Name, "--focus", string(other.Breaks[0])); alone != result.NonConformant || both == result.Conformant {
			t.Errorf("law 1: %s is %s with %s, and %s if %s is added", id, alone, bug.Name, both, other.Name)
		}
		// Claim a few more profiles, because some requirements depend on another feature: a health check node port needs a load balancer.
		claim := "core,NodePort,LoadBalancer,TrafficDistribution," + string(spec.Default().Get(id).Profile)
		if _, narrow := run("--profile", claim); narrow != alone {
			t.Errorf("law 2: with %s, %s is %s under its own profile", bug.Name, id, narrow)
		}
		var all, passes []result.Result
		for _, c := range r.Checks {
			all = append(all, c.Result)
			if c.Failure == nil {
				passes = append(passes, c.Result)
			}
		}
		whole := report.Run{Candidate: r.Candidate, Selection: r.Selection, Planned: len(all)}
		if lost := report.Build(whole, passes); lost.ExitCode() == 0 || profileVerdict(lost, spec.Default().Get(id).Profile) == result.Conformant {
			t.Errorf("law 3: without the failures of %s, the run is %s", bug.Name, lost.Verdict)
		}
		for _, b := range r.Behaviors() {
			if b.Result.String() == "passed" {
				t.Errorf("law 4: the checks of %s alone pass the behavior %s", id, b.Name)
			}
		}
		whole.Expectations.Deviations = []report.Expectation{{Requirement: id}}
		whole.Expectations.Deviations[0].Observed = "crash"
		if report.Build(whole, all).ByID()[id].KnownDeviation {
			t.Errorf("law 5: a known deviation with another symptom covers %s", bug.Name)
		}
	}
}

func TestAFaultFailsItsOwnProfileAndNoOther(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for args, failsCore := range map[string]bool{
		"--profile distribution --fault lower-band-first --service-cidr 10.96.0.0/12 --focus alloc-upper-band-first":                        true,
		"--profile distribution --fault secondary-address-masqueraded,node-port-any-number --focus proxy-external-local-*,proxy-nodeport-*": true,
		"--fault external-ip-first-port --focus proxy-external-ip-*,proxy-every-way,proxy-captures-protocol":                                false,
	} {
		r, _ := runOnReference(t, strings.Fields(args)...)
		if got := profileVerdict(r, spec.ProfileCore); r.ExitCode() != 1 || (got == result.NonConformant) != failsCore {
			t.Errorf("%s: exit code %d, and core is %s", args, r.ExitCode(), got)
		}
	}
}

func TestAKnownDeviationDoesNotCoverAServerError(t *testing.T) {
	t.Parallel()
	var s *fakeCluster
	s = startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", intercept: func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPut || !isFromAPICheck(r) {
			return false
		}
		s.server.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodDelete, r.URL.Path, nil))
		return respondJSON(w, http.StatusInternalServerError, metav1.Status{})
	}})
	dir := t.TempDir()
	expectExit(t, dir, 1, s.commandLine("run --focus *with?a?new?clusterIP?and?no?clusterIPs"))
	if n := openDefaultReport(t, dir).Summary.Checks; n.KnownDeviations > 0 {
		t.Errorf("checks: %+v", n)
	}
}

func TestACheckThatLeavesOutACaseAfterAFailureGivesAResult(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	expectExit(t, t.TempDir(), 1, "run --fault swapped-ports-stale --lacking three-nodes,routed-client --focus proxy-loadbalancer-address-shared,proxy-equal-ports-separate --parallel 1 --seed 1")
}

func TestTrafficToANodePortThatWasAllocatedTwiceFailsTheAllocation(t *testing.T) {
	t.Parallel()
	for faults, policiesFail := range map[string]bool{"node-port-given-twice": false, "node-port-given-twice,internal-local-ignored": true} {
		r, _ := runOnReference(t, "--seed", "2", "--fault", faults+",node-port-ignored", // traffic checks request their node ports
			"--focus", "proxy-every-way-4,proxy-every-way-6,proxy-backend-change-transparent-4,proxy-internal-local-node-endpoints-1")
		if got := r.ByID()[spec.AllocNodePortConcurrentDynamic].Verdict; got != result.NonConformant {
			t.Errorf("%s: the allocation is %s", faults, got)
		}
		for _, b := range r.Behaviors() {
			if b.Name == sixbehaviors.Of(spec.ProxyHealthCheckLocalEndpoints) && (len(b.Failed) > 0) != policiesFail {
				t.Errorf("%s: %s %s", faults, b.Name, b.String())
			}
		}
	}
}

func TestAServerWithoutProtobufFailsOnlyThatRequirement(t *testing.T) {
	t.Parallel()
	r, _ := runOnReference(t, "--fault", "protobuf-refused", "--focus", "api-content-protobuf,proxy-internal-local-drops-1,alloc-unique-1")
	for id, q := range r.ByID() {
		if (q.Verdict == result.NonConformant) != (id == spec.APIContentProtobuf) || q.Verdict == result.Unknown {
			t.Errorf("%s is %s", id, q.Verdict)
		}
	}
}

func TestEachRequirementShowsOnlyItsOwnFailedCases(t *testing.T) {
	t.Parallel()
	r, _ := runOnReference(t, "--fault", "external-ips-not-served,node-port-not-served", "--focus", "proxy-every-way-1")
	to := map[spec.ID]string{spec.ProxyNodePortReachable: "nodePort", spec.ProxyExternalIPReachable: "externalIP"}
	for _, o := range r.Checks[0].Outcomes {
		for _, f := range o.Facts(false) {
			if want, ok := to[o.Requirement]; ok && f.To != want {
				t.Errorf("%s shows a case to %s", o.Requirement, f.To)
			}
		}
	}
	for id := range to {
		if got := r.ByID()[id].Verdict; got != result.NonConformant {
			t.Errorf("%s is %s", id, got)
		}
	}
}
