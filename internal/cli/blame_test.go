package cli

import (
	"flag"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// runWithFaults runs the non-generated checks of the given requirements on the reference implementation, with the given faults injected.
func runWithFaults(t *testing.T, ids []spec.ID, faults ...string) *report.Report {
	t.Helper()
	args := []string{"--parallel", "1", "--skip", "*generated:*", "--fault", strings.Join(faults, ",")}
	for _, id := range ids {
		args = append(args, "--focus", string(id))
	}
	r, _ := runOnReference(t, args...)
	return r
}

func TestASecondBugDoesNotHideAFailedMust(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	r := runWithFaults(t, []spec.ID{spec.ProxyInternalLocalNodeEndpoints, spec.ProxyAffinityTimeout}, "internal-local-ignored", "affinity-never-expires")
	if len(r.Roots) != 2 {
		t.Errorf("two unrelated bugs are reported as %v", r.Roots)
	}

	// In each sampled pair, the first fault breaks a requirement that depends on a requirement that the second fault breaks.
	random, all := rand.New(rand.NewPCG(1, 0)), slices.DeleteFunc(slices.Clone(fault.All()), func(f *fault.Fault) bool { return f.Slow })
	for tried := 0; tried < *faultPairCount; {
		first, second := all[random.IntN(len(all))], all[random.IntN(len(all))]
		id, base := first.Breaks[0], second.Breaks[0]
		if spec.Default().Get(id).Level != spec.Must || !slices.Contains(spec.Default().Foundations(id), base) {
			continue
		}
		tried++
		t.Run(first.Name+","+second.Name, func(t *testing.T) {
			t.Parallel()
			both, other := runWithFaults(t, []spec.ID{id, base}, first.Name, second.Name), runWithFaults(t, []spec.ID{id}, second.Name)
			for _, c := range runWithFaults(t, []spec.ID{id}, first.Name).Checks {
				same := func(d report.CheckVerdict) bool { return d.DisplayName() == c.DisplayName() }
				if strings.Contains(c.Location, "/generated/") {
					continue // it reports the more basic of two failures
				}
				if !c.Violates(id) || other.Checks[slices.IndexFunc(other.Checks, same)].Verdict != result.Conformant {
					continue // skip a check that does not detect the first fault, or that the second fault breaks by itself
				}
				if d := both.Checks[slices.IndexFunc(both.Checks, same)]; d.Effect != result.NonConformant || d.Result.VerdictOn(id) != result.NonConformant {
					t.Errorf("%s is %s beside the second bug", d.DisplayName(), d.Verdict)
				}
			}
		})
	}
}

func TestUnrelatedBugsAreEachDescribed(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	bugs := map[string]spec.ID{
		"lower-band-unused":               spec.AllocLowerBandAfterUpper, // nearly every other requirement depends on this one, but their failures must still be shown
		"health-check-counts-terminating": spec.ProxyTerminatingHealthCheckFails,
		"terminating-unused-under-local":  spec.ProxyTerminatingLocalUsed,
		"affinity-lost-on-change":         spec.ProxyAffinityClientIP,
		"port-names-repeated":             spec.APIPortNamesUnique,
		"affinity-never-expires":          spec.ProxyAffinityTimeout,
	}
	var text strings.Builder
	runWithFaults(t, slices.Sorted(maps.Values(bugs)), slices.Sorted(maps.Keys(bugs))...).WriteFailures(&text, report.Palette{}, nil)
	for name, id := range bugs {
		if !strings.Contains(text.String(), "FAILED  "+string(id)+" ") {
			t.Errorf("%s has no failure of its own:\n%s", name, &text)
		}
	}
}

var faultPairCount = flag.Int("fault-pairs", 4, "how many pairs of faults to sample")

func TestAFailedControlFailsOnlyTheRequirementOfItsPath(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	// Together, these checks cover probes that expect no response, dedicated nodes, SCTP and a second IP family.
	checks := []spec.ID{"proxy-external-local-*", spec.ProxyNoEndpointsRefused, spec.ProxyGapFollowed, spec.ProxySCTPForwarded, spec.ProxyDualStackPolicies, spec.ProxyAffinityBackendLost, spec.ProxyTerminatingDrains, spec.ProxyEndpointAdded}
	for name, feature := range map[string]string{"external-ips-not-served": spec.FeatureExternalIPs, "node-port-not-served": spec.FeatureNodePort} {
		for _, c := range runWithFaults(t, checks, name).Checks {
			for _, id := range c.Requirements {
				if on := c.Result.VerdictOn(id); (on == result.NonConformant || on == result.Unknown) && spec.Default().Get(id).Feature != feature {
					t.Errorf("with %s, %s is %s in %s", name, id, on, c.DisplayName())
				}
			}
		}
	}
}

func TestFocusSelectsTheChecksThatDiagnoseARequirement(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	_, got := runOnReference(t, "--fault", "affinity-not-with-named-target", "--focus", string(spec.ProxyAffinityClientIP), "--fail-fast")
	if got[spec.ProxyAffinityClientIP] != result.NonConformant {
		t.Errorf("the requirement is %s", got[spec.ProxyAffinityClientIP])
	}
}

func TestThePlanOfARuleBlamesOnlyWhatIsBroken(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for name, c := range map[string]struct {
		check          string
		broken, intact spec.ID
	}{
		"source-ranges-change-refuses":        {"proxy-affinity-client-ip-9", spec.ProxyLoadBalancerSourceRanges, spec.ProxyAffinityClientIP},
		"later-family-unserved":               {"proxy-external-local-node-endpoints-5,proxy-external-local-node-endpoints-7", spec.ProxyDualStackAddresses, spec.ProxyExternalLocalNodeEndpoints},
		"internal-policy-on-external-traffic": {"proxy-internal-local-node-endpoints-4", spec.ProxyInternalPolicyScope, spec.ProxyTerminatingAvoided},
	} {
		r, _ := runOnReference(t, "--parallel", "1", "--seed", "1", "--focus", c.check, "--fault", name)
		for id, want := range map[spec.ID]bool{c.broken: true, c.intact: false} {
			if got := slices.ContainsFunc(r.Checks, func(v report.CheckVerdict) bool { return v.Violates(id) }); got != want {
				t.Errorf("%s: %s failed: %t, want %t", name, id, got, want)
			}
		}
	}
}

func TestAFailureThatNeedsABehaviorFailsItsRow(t *testing.T) {
	t.Parallel()
	for _, c := range effort.Cases([]struct{ fault, focus, want string }{
		{"deleted-affinity-service-served", "*pairs of field values* 1", "session-affinity"},
		{"internal-local-ignored", "proxy-traffic-distribution-local-first-1", "traffic-policies"},
		{"external-ips-not-served", "*pairs of field values* 1", ""}, // no behavior may be blamed, although some scenarios use affinity or a traffic policy
	}) {
		r, _ := runOnReference(t, "--fault", c.fault, "--focus", c.focus)
		for _, b := range r.Behaviors() {
			if r.ExitCode() != report.ExitNonConformant || (len(b.Failed) > 0) != (b.Name == c.want) {
				t.Errorf("%s: exit code %d, %s: %s", c.fault, r.ExitCode(), b.Name, b)
			}
		}
	}
}

func TestAFaultFailsOnlyTheBehaviorThatItBreaks(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	const bands = "alloc-upper-band-first-10,alloc-upper-band-first-15,alloc-band-offset-maximum-1,alloc-band-offset-formula-1"
	for _, c := range []struct{ fault, focus, behavior string }{
		{"ports-sorted", "alloc-unique-10", ""},
		{"external-ips-ipv4-only", "alloc-unique-16", ""},
		{"node-port-refusal-leaks", "api-quota-5,alloc-node-port-band-offset-2,alloc-node-port-static-any-band-1", ""},
		{"duplicate-accepted", "api-cluster-ip-immutable-2,alloc-example-24-static-start-1", "conflicts"},
		{"internal-local-ignored", "proxy-affinity-client-ip-5,proxy-internal-local-node-endpoints-1", "traffic-policies"},
		{"update-takes-late", "alloc-concurrent-static-1", "conflicts"},
		{"type-change-new-node-ports", "alloc-node-port-concurrent-static", "field-rules"},
		{"type-incomplete", "*keeps cluster IPs unique while*,api-type-externalname", "field-rules"},
		{"broadcast-usable", "alloc-concurrent-last-address,alloc-example-24-range-end", "band-offsets"},
		{"lower-band-first", bands, "upper-band-first"},
		{"band-offset-no-minimum", bands, "band-offsets"},
	} {
		r, _ := runOnReference(t, "--seed", "1", "--fault", c.fault, "--focus", c.focus)
		for _, b := range r.Behaviors() {
			// Another behavior may fail too, if its row names the probable cause.
			unexplained := slices.ContainsFunc(b.Failed, func(id spec.ID) bool { return b.Name == c.behavior || len(r.ByID()[id].BlockedBy) == 0 })
			if unexplained != (b.Name == c.behavior) || c.behavior == "" && r.ExitCode() != report.ExitConformant {
				t.Errorf("%s: exit code %d; %s %s", c.fault, r.ExitCode(), b.Name, b)
			}
		}
	}
}
