// Package steps is the notation in which scenarios are written by hand. A step changes Services and EndpointSlices, and then sends traffic:
//
//	When("the Service is created", Service("app", Selects(A0, A1), InternalLocal)).Then(
//		Pods(0).To(ClusterIP).Gets(AnyOf(A0)))
//
// It is meant to be imported with a dot.
package steps

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Step is a change and the traffic that tests it.
type Step struct {
	// Text describes the step in the report.
	Text string
	// Decides, if set, is the one requirement that this step tests, out of the several that its check covers.
	Decides spec.ID
	// Synced lists the clients whose nodes' proxies must have seen the change before the step ends. See SeenBy.
	Synced Clients
	// Feature, if set, names a feature that the step needs. A check that uses Traffic.Gets skips the step if the implementation does not claim the feature.
	Feature string

	change  Change
	traffic Traffic
}

// Steps is a list of steps that run in order.
type Steps []Step

// When returns a step that makes the given changes. Use Step.Then to add traffic.
func When(text string, changes ...Change) Step { return Step{Text: text, change: AtOnce(changes...)} }

// Then returns the step with the traffic to send after its change.
func (s Step) Then(traffic ...Traffic) Step {
	s.traffic = slices.Concat(traffic...)
	return s
}

// Deciding returns the step with Decides set to id: the step tests only that requirement.
func (s Step) Deciding(id spec.ID) Step {
	s.Decides = id
	return s
}

// If returns the step with Feature set, so that it depends on the implementation claiming that feature.
func (s Step) If(feature string) Step {
	s.Feature = feature
	return s
}

// SeenBy makes the step wait until the clients can reach an extra Service that is created after the change, as a sign that their proxies have caught up. Use
// SeenBy if the step's expected results would also hold before a proxy has seen the change.
func (s Step) SeenBy(clients ...Clients) Step {
	s.Synced = From(clients...)
	return s
}

// HasTraffic reports whether any step specifies traffic with Then.
func (steps Steps) HasTraffic() bool {
	return slices.ContainsFunc(steps, func(s Step) bool { return len(s.traffic) > 0 })
}

// HasExpectations reports whether any step states an expected result with Traffic.Gets.
func (steps Steps) HasExpectations() bool {
	return slices.ContainsFunc(steps, func(s Step) bool { return slices.ContainsFunc(s.traffic, func(p path) bool { return p.Kind != "" }) })
}

// Probe is one client's traffic to one address and port.
type Probe struct {
	scenario.Probe
	Expectation
	// Target is the targetPort.
	Target int32
	Unused Unused
}

// Plan is a scenario with the probes of each state.
type Plan struct {
	Builder
	Probes [][]Probe
}

// Build adds a state for each step to b, which must be empty, and returns the scenario with its probes.
func (steps Steps) Build(b Builder) (*Plan, error) {
	plan, expects := &Plan{Builder: b, Probes: make([][]Probe, len(steps))}, steps.HasExpectations()
	for index, step := range steps {
		plan.Add(step.change)
		if len(plan.Names) > MaxNames {
			return nil, fmt.Errorf("step %d: a row can have at most %d Services", index+1, MaxNames)
		}
		if !expects && (plan.State().Pods != scenario.State{}.Pods || slices.ContainsFunc(step.traffic, func(p path) bool { return p.unused != Unused{} })) {
			return nil, fmt.Errorf("step %d: only a row that states its results can change Pods or use unused ports; call Gets", index+1)
		}
		for _, p := range step.traffic {
			state, id := plan.State(), 0
			if p.former {
				state = &plan.States[max(0, index-1)]
			}
			if p.service != "" {
				id = slices.Index(plan.Names, p.service)
			}
			switch {
			case state.Service(id) == nil:
				return nil, fmt.Errorf("step %d: traffic goes to a Service that does not exist; check its name, or use Former if the step deletes it", index+1)
			case expects && p.Kind == "":
				return nil, fmt.Errorf("step %d: some traffic has no result; call Gets on all traffic of a row, or on none", index+1)
			}
			for _, probe := range p.probes(state.Service(id)) {
				plan.Probes[index], plan.State().Probes = append(plan.Probes[index], probe), append(plan.State().Probes, probe.Probe)
			}
		}
	}
	return plan, nil
}

// Pods maps the number of each backend that the steps mention to the labels that its Pod needs. The labels are nil if no selector matches the Pod.
func (p *Plan) Pods() map[int]map[string]string {
	pods := map[int]map[string]string{}
	for pod := range scenario.AllPods {
		var labels map[string]string
		mentioned := slices.ContainsFunc(slices.Concat(p.Probes...), func(q Probe) bool {
			return slices.Contains(q.Pods, pod) || q.From == scenario.FromBackend && q.Node == pod
		})
		for _, state := range p.States {
			for id := range p.Names {
				mentioned = mentioned || slices.Contains(state.PodsOf(id), pod)
				if v := state.Service(id); v != nil && v.Selector.Selects(pod) {
					mentioned, labels = true, v.Selector.Labels()
				}
			}
		}
		if mentioned {
			pods[pod] = labels
		}
	}
	return pods
}
