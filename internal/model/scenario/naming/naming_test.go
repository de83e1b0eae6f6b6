package naming

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
)

// A Failure's Scenario and Reduction depend on the time left for shrinking, and Repeats depends on the order of checks. None may change the reported level.
func TestNothingLearnedAfterTheObservationChangesItsLevel(t *testing.T) {
	random, all := rand.New(rand.NewPCG(1, 0)), slices.Concat(Diagnosable, OfHistories)
	anyID := func() spec.ID { return all[random.IntN(len(all))] }
	oneIn := func(n int) bool { return random.IntN(n) == 0 }
	renamed := map[spec.ID]bool{}
	for _, group := range coverage.Plan() {
		rows, err := group.Rows()
		if err != nil {
			t.Fatal(err)
		}
		for _, row := range rows {
			s, _ := row.Scenario(func([]spec.ID) bool { return true })
			last := len(s.States) - 1
			s = s.Focus(last, s.States[last].Probes[random.IntN(len(s.States[last].Probes))])
			for _, broken := range all {
				unclaimed := spec.Default().Get(anyID()).Feature
				c := Check{History: oneIn(3), Plan: oneIn(3), Updated: anyID(), Plain: anyID(), CanTest: func(id spec.ID) bool { return spec.Default().Get(id).Feature != unclaimed }}
				f := Failure{Scenario: s, Broken: broken, Reduction: Reduction(random.IntN(4)), Unanswered: oneIn(2), Control: oneIn(8)}
				f.Reached = !f.Unanswered && oneIn(2)
				if oneIn(8) {
					f.Repeats = anyID()
				}
				switch got := c.Name(f); {
				case got == broken:
				case f.Reached && slices.Contains(reachability, got):
					t.Fatalf("%s becomes %s, although a pod answered: %+v", broken, got, f)
				case got == "" || levelOf(got) != levelOf(broken) || !c.CanTest(got):
					t.Fatalf("%s becomes %q without %s: %+v", broken, got, unclaimed, f)
				case !f.Control && f.Repeats == "" && got != c.Updated:
					renamed[got] = true
				}
			}
		}
	}
	if len(renamed) < 20 {
		t.Errorf("the sample reaches only the rules of %v", renamed)
	}
}

func TestName(t *testing.T) {
	const unreachable, local = spec.ProxyClusterIPReachable, spec.ProxyInternalLocalNodeEndpoints
	both := scenario.Service{InternalLocal: true, Distribution: "PreferClose"}
	for name, c := range map[string]struct {
		service      scenario.Service
		reduction    Reduction
		broken, want spec.ID
	}{
		"no answer with a policy and a distribution": {both, Minimal, unreachable, local},
		"the same, partly shrunk":                    {both, Partial, unreachable, spec.ProxyEveryWay},
		"the same, not shrunk":                       {both, NotShrunk, unreachable, unreachable},
		"a distribution overrides the policy":        {both, Minimal, local, spec.ProxyTrafficDistributionLocalFirst},
		"no answer with a distribution":              {scenario.Service{Distribution: "PreferClose"}, Minimal, unreachable, spec.ProxyEveryWay},
		"no affinity with a timeout":                 {scenario.Service{Affinity: true, AffinityTimeout: 600}, Minimal, spec.ProxyAffinityClientIP, spec.ProxyAffinityTimeout},
		"the fallback of the other policy":           {scenario.Service{ExternalLocal: true}, Minimal, spec.ProxyTerminatingAvoided, spec.ProxyExternalPolicyScope},
		"a pod that never was an endpoint":           {scenario.Service{}, Minimal, spec.ProxyEndpointRemoved, spec.ProxyEqualPortsSeparate},
	} {
		c.service.Families, c.service.Ports = "4", []scenario.Port{{}}
		state := scenario.State{Services: []scenario.Service{c.service}, Probes: []scenario.Probe{{From: scenario.FromPod, To: scenario.ToClusterIP}}}
		check := Check{Plan: true, Updated: spec.ProxyAffinityClientIP, CanTest: func(spec.ID) bool { return true }}
		if got := check.Name(Failure{Scenario: scenario.Scenario{States: []scenario.State{state}}, Broken: c.broken, Reduction: c.reduction}); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestAnExternalIPIsUnreachableOnlyIfAnswersAreMissing(t *testing.T) {
	const unreachable, local, recreated = spec.ProxyExternalIPReachable, spec.ProxyExternalLocalNodeEndpoints, spec.ProxyServiceRecreated
	service := scenario.Service{Type: "NodePort", Families: "4", Ports: []scenario.Port{{}}, External: []int{0}, ExternalLocal: true}
	state := scenario.State{Services: []scenario.Service{service}, Probes: []scenario.Probe{{From: scenario.FromOutside, To: scenario.ToExternal}}}
	check := Check{CanTest: func(spec.ID) bool { return true }}
	for name, c := range map[string]struct {
		Failure
		want spec.ID
	}{
		"a remote pod answers":               {Failure{Broken: local, Reached: true}, local},
		"the same, fully shrunk":             {Failure{Broken: local, Reached: true, Reduction: Minimal}, local},
		"the same, only after a recreation":  {Failure{Broken: recreated, Reached: true, Reduction: Minimal}, recreated},
		"one pod is never chosen":            {Failure{Broken: spec.ProxyEveryEndpointSelected, Reached: true, Reduction: Partial}, spec.ProxyEveryEndpointSelected},
		"no answer after a recreation":       {Failure{Broken: recreated, Unanswered: true, Reduction: Minimal}, unreachable},
		"no answer after a takeover":         {Failure{Broken: spec.ProxyServiceRemoved, Unanswered: true}, unreachable},
		"only terminating pods don't answer": {Failure{Broken: spec.ProxyTerminatingLocalUsed, Unanswered: true, Reduction: Minimal}, spec.ProxyTerminatingLocalUsed},
	} {
		c.Scenario = scenario.Scenario{States: []scenario.State{state}}
		if got := check.Name(c.Failure); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestAnOutageAfterAnotherServiceChangedIsFiledUnderIndependence(t *testing.T) {
	state := func(ports ...int32) (s scenario.State) {
		for id, port := range ports {
			s.Services = append(s.Services, scenario.Service{ID: id, Families: "4", Ports: []scenario.Port{{Number: port}}})
		}
		s.Probes = []scenario.Probe{{From: scenario.FromPod, To: scenario.ToClusterIP}}
		return s
	}
	check := Check{History: true, CanTest: func(spec.ID) bool { return true }}
	for want, after := range map[spec.ID]scenario.State{spec.ProxyServicesIndependent: state(81, 80), spec.ProxyEveryWay: state(82, 81)} {
		s := scenario.Scenario{States: []scenario.State{state(80, 81), after}}
		if got := check.Name(Failure{Scenario: s, Broken: spec.ProxyClusterIPReachable, Reduction: PassesAlone, Unanswered: true}); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
