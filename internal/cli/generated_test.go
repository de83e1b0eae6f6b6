package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

func TestAGeneratedCheckNamesAndShrinksWhatIsBroken(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for fault, want := range map[string]struct {
		broken spec.ID
		// wantText must appear in the commands that reproduce the failure, and patches is the number of updates in those commands.
		wantText string
		patches  int
	}{
		"source-ranges-added-ignored": {spec.ProxyLoadBalancerSourceRanges, `-p '{"spec":{"loadBalancerSourceRanges":`, 1},
		"source-ranges-of-ipv4-only":  {spec.ProxyLoadBalancerSourceRanges, `"addressType":"IPv6"`, 0},
		"node-port-outlives-type":     {spec.ProxyAddressWithdrawn, "former nodePort", 1},
	} {
		dir := t.TempDir()
		stdout, stderr, code := runConformance(t, dir, "run", "--fault", fault, "--focus", "*generated: routes traffic correctly after each update of spec.*", "--focus", "*pairs of field values* ?", "--report-dir", "out")
		r, err := report.Open(filepath.Join(dir, "out"))
		if err != nil || code != report.ExitNonConformant {
			t.Fatalf("%s: %v, exit code %d\n%s%s", fault, err, code, stdout, stderr)
		}
		// A source range fault may also fail a second requirement, which covers clients inside the cluster.
		if len(r.Roots) == 0 || r.Roots[0].Requirement != want.broken || len(r.Roots) > 2 || len(r.Roots) == 2 && r.Roots[1].Requirement != want.broken+"-in-cluster" {
			t.Errorf("%s: %s", fault, r.RootsLine())
		}
		for _, c := range r.Checks {
			if c.Failure == nil {
				continue
			}
			commands := strings.Join(c.Failure.Reproduce, "\n")
			patches := strings.Count(commands, "kubectl patch") - strings.Count(commands, "--subresource=status")
			if !strings.Contains(commands, want.wantText) || patches != want.patches*len(c.Failure.Violated) || strings.Contains(commands, "sessionAffinity") || strings.Contains(commands, "externalIPs") {
				t.Errorf("%s: %s:\n%s", fault, c.Check, commands)
			}
		}
		_, shown, _ := strings.Cut(stdout, "  Check     ")
		if id, _, _ := strings.Cut(shown, ":"); !strings.Contains(stdout, "--focus "+id+"\n") || !strings.Contains(checkid.Resolve(id), "generated") {
			t.Errorf("%s: the rerun command does not select the check that is shown:\n%s", fault, stdout)
		}
	}
}

func TestGeneratedChecksBlameOnlyWhatIsBroken(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for faults, want := range map[string][]spec.ID{
		// The scenarios that fail also have a relabeled EndpointSlice, an unset condition or a second port. None of those must be blamed.
		"local-pod-external-ip": {spec.ProxyExternalIPFromPod, spec.ProxyHairpinDeclared},
		"pod-far-balancer":      {spec.ProxyLoadBalancerFromCluster},
		// Services without an appProtocol stay reachable, so basic reachability must not be blamed.
		"app-protocol-not-served": {spec.ProxyAppProtocolForwarded},
		// With the first fault, external IPs never work. That must not hide the second fault, which loses an update of the same Service.
		"external-ips-not-served,node-port-outlives-type": {spec.ProxyAddressWithdrawn, spec.ProxyExternalIPReachable},
	} {
		blamed := blamedBy(t, "--seed", "1", "--fault", faults,
			"--focus", "*generated: routes traffic correctly after each update of *", "--focus", "*pairs of field values* ?")
		if !slices.Equal(blamed, want) {
			t.Errorf("%s: blamed %v, want %v", faults, blamed, want)
		}
	}
}

// The scenario has an unset condition and a Local internal policy. Without either, a few requests can all reach the one backend that works.
func TestARerunThatMissesTheFailingBackendBlamesNoPremise(t *testing.T) {
	t.Parallel()
	for _, seed := range effort.Cases([]string{"5", "6", "7"}) {
		blamed := blamedBy(t, "--seed", seed, "--parallel", "1", "--fault", "pod-far-balancer", "--focus", "proxy-every-way-7")
		if want := []spec.ID{spec.ProxyLoadBalancerFromCluster}; !slices.Equal(blamed, want) {
			t.Errorf("seed %s: blamed %v, want %v", seed, blamed, want)
		}
	}
}

// blamedBy returns the sorted requirements that a run with these flags fails.
func blamedBy(t *testing.T, flags ...string) (blamed []spec.ID) {
	t.Helper()
	dir := t.TempDir()
	stdout, stderr, _ := runConformance(t, dir, append([]string{"run", "--report-dir", "out"}, flags...)...)
	r, err := report.Open(filepath.Join(dir, "out"))
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", flags, err, stdout, stderr)
	}
	for _, c := range r.Checks {
		if c.Failure != nil {
			blamed = append(blamed, c.Failure.Violated...)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(blamed)))
}

func TestAFailedShouldNeitherHidesNorCausesAFailedMust(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	const policy, expiry = "* update of spec.externalTrafficPolicy", "expires session affinity *"
	for _, c := range []struct {
		should, focus, must string
		want                spec.ID
	}{
		{"hints-ignored", policy, "deleted-formerly-local-served", spec.ProxyServiceRemoved},
		{"hints-ignored", "routes * pairs of field values, group ?", "deleted-affinity-service-served", spec.ProxyServiceRemoved},
		{"ready-unset-is-not", expiry, "affinity-never-expires", spec.ProxyAffinityTimeout},
		{"ready-unset-is-not", "routes * pairs of field values, group ?", "no-affinity", spec.ProxyAffinityClientIP},
	} {
		for faults, fails := range map[string]bool{c.should: false, c.should + "," + c.must: true} {
			dir := t.TempDir()
			stdout, stderr, code := runConformance(t, dir, "run", "--seed", "1", "--fault", faults, "--focus", "*generated: "+c.focus, "--report-dir", "out")
			r, err := report.Open(filepath.Join(dir, "out"))
			if err != nil || (code != report.ExitConformant) != fails || (r.ByID()[c.want].Verdict == result.NonConformant) != fails {
				t.Errorf("%s: exit code %d, %v\n%s%s", faults, code, err, stdout, stderr)
			}
		}
	}
}

// Shrinking must keep the port name in the scenario. Without the name, the scenario would fail because of the second fault instead of the first.
func TestShrinkingDoesNotTradeAFailureForThatOfAPortName(t *testing.T) {
	t.Parallel()
	stdout, _, _ := runConformance(t, t.TempDir(), "run", "--seed", "1", "--fault", "source-ranges-exempt-cluster,unnamed-service-port-matches-any", "--focus", "proxy-every-way-26")
	if !strings.Contains(stdout, "FAILED  "+string(spec.ProxyLoadBalancerSourceRangesInCluster)) {
		t.Error(stdout)
	}
}

func TestADefectHasOnlyTheCommandsOfItsOwnScenario(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runConformance(t, dir, "run", "--seed", "1", "--fault", "source-ranges-exempt-cluster,external-ips-not-served,no-affinity", "--focus", "proxy-every-way-4", "--report-dir", "out")
	for _, id := range []spec.ID{spec.ProxyExternalIPReachable, spec.ProxyAffinityClientIP} {
		stdout, stderr, _ := runConformance(t, dir, "report", "defect", "out", string(id), "--script")
		if scenarios := slices.Compact(regexp.MustCompile(`s\d+-service`).FindAllString(stdout, -1)); len(scenarios) != 1 {
			t.Errorf("%s:\n%s%s", id, stdout, stderr)
		}
	}
}

// Both faults make a load balancer IP unreachable, but only the first is a known deviation. The second shows only while another Service exists,
// so its scenarios pass when they run alone.
func TestAKnownDeviationDoesNotHideAFailureThatLooksAlike(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	const known = "deviations:\n- requirement: proxy-loadbalancer-from-cluster\n  also: proxy-loadbalancer-reachable\n  reason: Known.\n"
	for faults, want := range map[string]int{
		"pod-far-balancer":                       report.ExitConformant,
		"pod-far-balancer,outside-far-node-port": report.ExitNonConformant,
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "known.yaml"), []byte(known), 0o600); err != nil {
			t.Fatal(err)
		}
		run := []string{"run", "--seed", "1", "--fault", faults, "--expectations", "known.yaml", "--focus", "*pairs of field values* 1", "--report-dir", "out"}
		stdout, stderr, code := runConformance(t, dir, run...)
		r, err := report.Open(filepath.Join(dir, "out"))
		if err != nil || code != want || r.ExitCode() != want {
			t.Fatalf("%s: exit code %d, want %d; %v\n%s%s", faults, code, want, err, stdout, stderr)
		}
		baseline, _, _ := runConformance(t, dir, "report", "baseline", "out")
		if err := os.WriteFile(filepath.Join(dir, "known.yaml"), []byte(baseline), 0o600); err != nil {
			t.Fatal(err)
		}
		if stdout, stderr, code := runConformance(t, dir, append(run, "--run-listed")...); code != report.ExitConformant {
			t.Errorf("%s: exit code %d with its own baseline\n%s%s%s", faults, code, baseline, stdout, stderr)
		}
	}
}

func TestTheBaselineOfACornerCaseDoesNotCoverTheFeature(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	const run = "run --quick --suite proxy --fault internal-local-ignored"
	dir := t.TempDir()
	expectExit(t, dir, 1, run+"-with-labels --seed 1")
	expectExit(t, dir, 0, "report baseline conformance-report --update known.yaml")
	expectExit(t, dir, 0, run+"-with-labels --seed 1 --expectations known.yaml")
	stdout, _, code := runConformance(t, dir, strings.Fields(run+" --seed 1 --fail-fast --expectations other.yaml --expectations known.yaml")...)
	if code != report.ExitNonConformant || !strings.Contains(stdout, `"other.yaml" is ignored`) {
		t.Errorf("exit code %d\n%s", code, stdout)
	}
}

func TestADiagnosedFailureIsVerifiedAndNotHidden(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	files, err := bundle.Open(makeBundle(t, "diagnosed"))
	if err != nil {
		t.Fatal(err)
	}
	suite, err := currentSuiteInfo()
	if err != nil {
		t.Fatal(err)
	}
	violated := []spec.ID{spec.ProxyHairpin, spec.ProxyExternalLocalDrops}
	var undeclared []result.Outcome
	build := func(diagnosed bool, expected ...spec.ID) *report.Report {
		r, err := report.Decode(files[report.JSONFile])
		if err != nil {
			t.Fatal(err)
		}
		run := report.Run{SuiteVersion: r.SuiteVersion, Candidate: r.Candidate, Started: r.Started, Seed: r.Seed, Planned: len(r.Checks), Selection: r.Selection, Submitter: r.Submitter}
		for _, id := range expected {
			run.Expectations.Deviations = append(run.Expectations.Deviations, report.Expectation{Requirement: id, Check: "*: generated: *", Reason: "Known."})
		}
		var results []result.Result
		for _, c := range r.Checks {
			if strings.HasSuffix(c.Check, "generated: routes traffic correctly for pairs of field values, group 1") {
				c.Result.Verdict, c.Requirements = result.NonConformant, slices.Concat(c.Requirements, violated)
				c.Failure = &result.Failure{Message: "two failures", Location: "suites/x.go:1", Violated: violated, Diagnosed: diagnosed}
				if undeclared != nil {
					c.Result = c.WithOutcomes(append(c.Recorded(), undeclared...))
				}
			}
			results = append(results, c.Result)
		}
		return report.Build(run, results)
	}
	if code := build(true, violated[0]).ExitCode(); code != report.ExitNonConformant {
		t.Errorf("one expected failure hid the other: exit code %d", code)
	}
	if code := build(true, violated...).ExitCode(); code != report.ExitConformant {
		t.Errorf("both failures are expected: exit code %d", code)
	}
	for diagnosed, valid := range map[bool]bool{true: true, false: false} {
		if _, findings, _ := bundle.Verify(bundleWithReport(t, files, build(diagnosed)), suite); (len(findings) == 0) != valid {
			t.Errorf("diagnosed=%t: findings %q", diagnosed, findings)
		}
	}
	// If a check reports on a requirement that it did not declare, "inconclusive" is valid but "passed" is not.
	for state, valid := range map[verdict.State]bool{verdict.Inconclusive: true, verdict.Held: false} {
		undeclared = []result.Outcome{{Requirement: spec.ProxyUDPForwarded, State: state, Evidence: "a probe failed"}}
		if _, findings, _ := bundle.Verify(bundleWithReport(t, files, build(true)), suite); (len(findings) == 0) != valid {
			t.Errorf("%s: findings %q", state, findings)
		}
	}
}

func TestLoadBalancerScenariosRunWithoutTheCoreProfile(t *testing.T) {
	t.Parallel()
	const swapped = "*: routes to the right Service after two Services on one load balancer IP swap ports"
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "lb.yaml"), []byte("profiles: [LoadBalancer, HealthCheckNodePort, NodePort]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	stdout, stderr, code := runConformance(t, dir, "run", "--implementation", "lb.yaml", "--focus", "*generated: routes load balancer traffic correctly after each update of *",
		"--focus", swapped, "--focus", "proxy-loadbalancer-without-node-ports-1", "--focus", "*: routes a load balancer IP to the Service whose status*", "--report-dir", "out")
	r, err := report.Open(filepath.Join(dir, "out"))
	if code != report.ExitConformant || err != nil || len(r.Checks) == 0 {
		t.Fatalf("exit code %d, %v\n%s%s", code, err, stdout, stderr)
	}
	for _, c := range r.Checks {
		if c.Verdict != result.Conformant {
			t.Errorf("%s is %s: %s", c.Check, c.Verdict, c.Reason)
		}
	}
	stdout, _, code = runConformance(t, dir, "run", "--implementation", "lb.yaml", "--focus", swapped, "--fault", "swapped-ports-stale", "--report-dir", "out")
	if code != report.ExitConformant || !strings.Contains(stdout, string(spec.ProxyLoadBalancerAddressShared)+" (SHOULD)") {
		t.Errorf("with a fault: exit code %d\n%s", code, stdout)
	}
}

func TestAStepOfAHistoryFailsOneRequirement(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	r, _ := runOnReference(t, "--fault", "swapped-ports-rejected", "--seed", "1", "--focus", "proxy-loadbalancer-address-shared-3")
	if f := r.Checks[0].Failure; f == nil || !slices.Equal(f.Violated, []spec.ID{spec.ProxyServicesIndependent}) {
		t.Errorf("%+v", f)
	}
}

func TestAClientWithoutAChoiceOfBackendsDoesNotFailTheAffinityTimeout(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for fault, want := range map[string]bool{"load-balancer-policy-of-creation": false, "affinity-never-expires": true, "affinity-always": true} {
		r, _ := runOnReference(t, "--fault", fault, "--seed", "1", "--focus", "proxy-affinity-timeout-6,proxy-affinity-timeout-8")
		if r.ExitCode() != report.ExitNonConformant || slices.ContainsFunc(r.Checks, func(c report.CheckVerdict) bool {
			return c.Failure != nil && slices.Contains(c.Failure.Violated, spec.ProxyAffinityTimeout)
		}) != want {
			t.Errorf("%s: %s", fault, r.RootsLine())
		}
	}
}

func TestAServiceThatIsNotServedAtAllDoesNotAlsoFailItsHealthCheck(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	r, _ := runOnReference(t, "--fault", "named-target-never-found", "--seed", "1", "--focus", "proxy-gap-followed-6")
	if f := r.Checks[0].Failure; f == nil || !slices.Equal(f.Violated, []spec.ID{spec.ProxyTargetPortName}) {
		t.Errorf("%+v", f)
	}
}

func TestAClientThatKeepsARemovedPodFailsAffinityOnlyIfItTakesAffinity(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for fault, want := range map[string]spec.ID{"affinity-to-lost-endpoint": spec.ProxyAffinityBackendLost, "removed-endpoint-kept": spec.ProxyEndpointRemoved} {
		r, _ := runOnReference(t, "--fault", fault, "--seed", "1", "--focus", "proxy-affinity-client-ip-9,proxy-affinity-client-ip-11")
		broken := map[spec.ID]bool{}
		for _, o := range slices.Concat(r.Checks[0].Outcomes, r.Checks[1].Outcomes) {
			for _, f := range o.Facts(false) {
				broken[f.Breaks] = true
			}
		}
		if !broken[want] || broken[spec.ProxyEndpointRemoved] != (want == spec.ProxyEndpointRemoved) {
			t.Errorf("%s breaks %v", fault, broken)
		}
	}
}

func TestAProbeThatPodsAnsweredIsNeverUnreachable(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	r, _ := runOnReference(t, "--fault", "no-affinity,balanced-unevenly,outside-far-node-port", "--focus", "proxy-affinity-client-ip-9")
	unreachable := func(id spec.ID) bool { return strings.HasSuffix(string(id), "-reachable") }
	for _, o := range r.Checks[0].Outcomes {
		for _, f := range o.Facts(false) {
			if o.State == verdict.Violated && (unreachable(o.Requirement) || unreachable(f.Breaks)) && f.Observed != bug.NoAnswer {
				t.Errorf("%s fails with %+v", o.Requirement, f)
			}
		}
	}
	if r.ExitCode() != report.ExitNonConformant {
		t.Errorf("exit code %d", r.ExitCode())
	}
}

func TestABaselineDoesNotChangeWhichRequirementsFail(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	const run = "run --seed 1 --fault affinity-to-lost-endpoint --focus proxy-affinity-client-ip-9,proxy-affinity-client-ip-11 --report-dir "
	dir := t.TempDir()
	expectExit(t, dir, 1, run+"first")
	expectExit(t, dir, 0, "report baseline first --update known.yaml")
	expectExit(t, dir, 0, run+"second --expectations known.yaml --run-listed")
	var failed [][]spec.ID
	for _, name := range []string{"first", "second"} {
		r, err := report.Open(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		failed = append(failed, violatedRequirements(r))
	}
	if !slices.Equal(failed[0], failed[1]) {
		t.Errorf("%v fail without the baseline, and %v with it", failed[0], failed[1])
	}
}

func TestTheProbesOfASecondBugAreNotFiledUnderTheFirst(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	r, _ := runOnReference(t, "--fault", "internal-local-falls-back,health-check-counts-remote", "--focus", "proxy-external-local-node-endpoints-7")
	if got := violatedRequirements(r); !slices.Equal(got, []spec.ID{spec.ProxyHealthCheckLocalEndpoints, spec.ProxyInternalLocalDrops}) {
		t.Errorf("the failed requirements are %v", got)
	}
}
