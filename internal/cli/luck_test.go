package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// These tests are about bugs that never change, but whose result once depended on chance or on the order of the checks.

func violatedRequirements(r *report.Report) (ids []spec.ID) {
	for _, c := range r.Checks {
		for _, o := range c.Outcomes {
			if o.State == verdict.Violated {
				ids = append(ids, o.Requirement)
			}
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func TestAPathThatReachesSomeEndpointsFailsItsOwnRequirement(t *testing.T) {
	t.Parallel()
	failing := func(seed int, faults string) []spec.ID {
		r, _ := runOnReference(t, "--parallel", "1", "--seed", fmt.Sprint(seed), "--fault", faults, "--focus", "proxy-captures-protocol-1")
		return violatedRequirements(r)
	}
	for seed := 1; seed <= 6; seed++ {
		if got := failing(seed, "outside-far-node-port"); !slices.Equal(got, []spec.ID{spec.ProxyNodePortReachable}) {
			t.Errorf("seed %d: the check fails %v", seed, got)
		}
	}
	if got := failing(1, "outside-far-node-port,protocol-ignored"); !slices.Contains(got, spec.ProxyCapturesProtocol) {
		t.Errorf("with a second bug, the check fails only %v", got)
	}
}

// runWithEntries runs the selected checks with a fault and an expectations file that has the given entries.
func runWithEntries(t *testing.T, seed int, fault string, focus []string, entries ...string) (output string, exitCode int) {
	t.Helper()
	dir, text := t.TempDir(), "format: 2\nextends: built-in\ndeviations:\n"
	for _, entry := range entries {
		text += "- {reason: known, " + entry + "}\n"
	}
	if err := os.WriteFile(filepath.Join(dir, "known.yaml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	arguments := []string{"run", "--parallel", "1", "--seed", fmt.Sprint(seed), "--fault", fault, "--expectations", "known.yaml"}
	for _, pattern := range focus {
		arguments = append(arguments, "--focus", pattern)
	}
	output, _, exitCode = runConformance(t, dir, arguments...)
	return output, exitCode
}

func TestAnEntryCoversABrokenPathOnlyIfItNamesItsRequirement(t *testing.T) {
	t.Parallel()
	for also, want := range map[string]int{"": 1, ", also: proxy-nodeport-reachable": 0} {
		out, code := runWithEntries(t, 1, "outside-far-node-port", []string{"proxy-captures-protocol-1"},
			"requirement: proxy-captures-protocol, to: nodePort, observed: no-answer"+also)
		if code != want {
			t.Errorf("with %q: exit code %d:\n%s", also, code, out)
		}
	}
}

func TestABrokenInvariantDoesNotTakeTheSettingsOfTheCheckThatSeesItFirst(t *testing.T) {
	t.Parallel()
	// Traffic checks request their node ports, so they see a dynamic allocation only if the server ignores the request.
	const fault, title = "node-port-ignored,node-port-lower-band-first", "proxy-loadbalancer-local-2"
	r, _ := runOnReference(t, "--parallel", "1", "--seed", "1", "--fault", fault, "--focus", title)
	var facts []bug.Facts
	for _, c := range r.Checks {
		for _, o := range c.Outcomes {
			if c.Suite == string(spec.Proxy) && o.State == verdict.Violated {
				facts = append(facts, o.Facts(false)...)
			}
		}
	}
	if !slices.Equal(facts, []bug.Facts{{Observed: bug.WrongValue, Invariant: true}}) {
		t.Errorf("facts: %+v", facts)
	}
}

func TestABaselineCoversAClusterIPThatCannotBeReused(t *testing.T) {
	t.Parallel()
	out, code := runWithEntries(t, 1, "delete-keeps-address", []string{"proxy-dns-reverse: *"}, "requirement: alloc-delete-releases, checks: proxy-dns-reverse-1")
	if code != 0 {
		t.Errorf("exit code %d:\n%s", code, out)
	}
}

func TestAProxyThatKeepsEachClientOnOnePodStillReachesItsClusterIP(t *testing.T) {
	t.Parallel()
	for seed := range 12 {
		r, _ := runOnReference(t, "--parallel", "1", "--seed", fmt.Sprint(seed+1), "--fault", "affinity-always", "--focus", "proxy-clusterip-reachable: lets a pod reach the other*")
		if got := violatedRequirements(r); len(r.Checks) != 1 || len(got) > 0 {
			t.Errorf("seed %d: %d checks fail %v", seed+1, len(r.Checks), got)
		}
	}
}

// The fault makes the load balancer controller add its finalizer, so a deleted Service keeps its node port for a while.
func TestAScenarioFinishesIfItsDeletedServiceStillHoldsTheNodePort(t *testing.T) {
	t.Parallel()
	focus := []string{"proxy-nodeport-reachable: generated: routes traffic correctly after each update of spec.ports.nodePort"}
	const entry = "requirement: api-loadbalancer-class-meaning"
	for faults, want := range map[string]int{"balancer-class-dropped": report.ExitConformant, "balancer-class-dropped,outside-far-node-port": report.ExitNonConformant} {
		if out, code := runWithEntries(t, 30101, faults, focus, entry); code != want {
			t.Errorf("%s: exit code %d, want %d:\n%s", faults, code, want, out)
		}
	}
}
