package steps

import (
	"fmt"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
)

func buildPlan(steps ...Step) (*Plan, error) {
	return Steps(steps).Build(Builder{Supports: func(...spec.ID) bool { return true }})
}

func TestTrafficCoversPortsFamiliesAndAddresses(t *testing.T) {
	create := When("", Service("app", DualStack, Selects(A0), TypeNodePort, ExternalIPs(0, 1)))
	for want, traffic := range map[string]Traffic{ // each four-digit code is the node, address index, port index and IP family of a probe
		"0004 0014 0006 0016": Pods(0).To(ClusterIP),
		"2214":                Outside(2).To(NodePort).Port(1).In(Primary),
		"1006 1116 1206":      Pods(1).To(EveryNodePort).Alternating().In(Secondary),
		"0004 0114 1014 1104": Outside(0, 1).To(ExternalIP).Alternating().In(Primary),
		"":                    Outside().To(LoadBalancerIP),
	} {
		plan, err := buildPlan(create.Then(traffic))
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, p := range plan.Probes[0] {
			got = append(got, fmt.Sprintf("%d%d%d%d", p.Node, p.At, p.Port, p.Family))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}

func TestMistakesInARowAreExplained(t *testing.T) {
	create, traffic := When("", Service("app", Selects(A0, B0, B1), InternalLocal)), Pods(0).To(ClusterIP)
	for want, step := range map[string]Step{
		"":                                   create.Then(traffic.Gets(EachOf(A0, B0)), Pods(1).To(ClusterIP).Gets(AnyOf(B1)), Pods(2).To(ClusterIP).Gets(NoAnswer)),
		"expects AnyOf(A0, B0, B1), but":     create.Then(traffic.Gets(AnyOf(A0, B0, B1))),
		"rules give AnyOf(A0, B0)":           create.Then(traffic.Gets(NoAnswer)),
		"expects NoneOf(A0)":                 create.Then(traffic.Gets(NoneOf(A0))),
		"expects PinnedTo(A0, B0)":           create.Then(traffic.Gets(PinnedTo(A0, B0))),
		"expects AnyOf(A0, B0).Masqueraded(": create.Then(traffic.Gets(AnyOf(A0, B0).Masqueraded())),
		"a Service that does not exist":      create.Then(traffic.Of("other").Gets(NoAnswer)),
		"rules give AnyOf(B0)":               When("", create.change, Terminating(A0)).Then(traffic.Gets(AnyOf(A0, B0))),
		"rules give AnyOf(A0)":               When("", create.change, Terminating(A0), Unready(B0)).Then(traffic.Gets(Dropped)),
		"rules give NoAnswer":                When("", create.change, Absent(A0, B0)).Then(traffic.Gets(AnyOf(A0, B0))),
		"expects EachOf(A0, B0), but":        create.Then(traffic.UnusedPorts(81).Gets(EachOf(A0, B0))),
		"can change Pods":                    When("", create.change, Unready(A0)),
		"some traffic has no result":         create.Then(traffic.Gets(AnyOf(A0, B0)), traffic),
	} {
		plan, err := buildPlan(step)
		if err == nil {
			err = plan.Verify()
		}
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestServicesWithTheSamePodsShareALabel(t *testing.T) {
	plan, err := buildPlan(When("", Service("one", Selects(A0)), Service("two", Selects(A0)), Service("three", Selects(A1)), Service("manual", Endpoints(B2))))
	if got := fmt.Sprint(plan.Pods()); err != nil || got != "map[0:map[app:one] 1:map[app:three] 5:map[]]" {
		t.Errorf("got %s, %v", got, err)
	}
}
