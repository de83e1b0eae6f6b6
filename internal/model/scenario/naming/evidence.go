package naming

import (
	"reflect"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// failureEvidence is a Failure together with the parts of its scenario that determine which requirement to report.
type failureEvidence struct {
	*Check
	Failure
	lastState *scenario.State
	probe     scenario.Probe
	// service is nil if the probe's Service is deleted.
	service                     *scenario.Service
	isMinimal, targetsClusterIP bool
}

func newEvidence(c *Check, f Failure) *failureEvidence {
	last := &f.Scenario.States[len(f.Scenario.States)-1]
	p := last.Probes[0]
	return &failureEvidence{Check: c, Failure: f, lastState: last, probe: p, service: last.Service(p.Service), isMinimal: f.Reduction == Minimal, targetsClusterIP: p.To == scenario.ToClusterIP}
}

func (e *failureEvidence) violatesAny(anyOf ...spec.ID) bool { return slices.Contains(anyOf, e.Broken) }

func (e *failureEvidence) probedPort() scenario.Port {
	return e.service.Ports[min(e.probe.Port, len(e.service.Ports)-1)]
}

func (e *failureEvidence) hasOtherService() bool {
	return slices.ContainsFunc(e.Scenario.States, func(state scenario.State) bool {
		return slices.ContainsFunc(state.Services, func(v scenario.Service) bool { return v.ID != e.probe.Service })
	})
}

// otherServiceJustChanged reports whether the last step changed a Service other than the probed one, which existed before that step.
// It is false if a node changes too, because that may be the cause.
func (e *failureEvidence) otherServiceJustChanged() bool {
	states := e.Scenario.States
	if len(states) < 2 || slices.ContainsFunc(states, func(s scenario.State) bool { return s.Node != scenario.Node{} }) {
		return false
	}
	before, probed := states[len(states)-2].Services, func(v scenario.Service) bool { return v.ID == e.probe.Service }
	return slices.ContainsFunc(before, probed) && slices.ContainsFunc(slices.Concat(before, e.lastState.Services), func(v scenario.Service) bool {
		return !probed(v) && !unchangedByLastStep(e.Scenario, v.ID)
	})
}

// updatedRequirement returns the requirement for the field that the check updates, or "" if the scenario has no update. A check with e.Plan set tests one
// setting, such as sessionAffinity, but updates other fields too, so the result is also "" unless the shrunk scenario still changes that setting.
func (e *failureEvidence) updatedRequirement() spec.ID {
	setting := func(v *scenario.Service) any {
		return map[spec.ID]any{
			spec.ProxyAffinityClientIP: v.Affinity, spec.ProxyAffinityTimeout: v.AffinityTimeout,
			spec.ProxyInternalLocalNodeEndpoints: v.InternalLocal, spec.ProxyExternalLocalNodeEndpoints: v.ExternalLocal,
		}[e.Updated]
	}
	changesRule := slices.ContainsFunc(e.Scenario.States, func(state scenario.State) bool {
		was := state.Service(e.service.ID)
		return was != nil && setting(was) != setting(e.service)
	})
	if len(e.Scenario.States) == 1 || e.Plan && !changesRule {
		return ""
	}
	return e.Updated
}

// gainsEndpoint reports whether the last step of s adds an endpoint to Service id and changes no Service object.
func gainsEndpoint(s scenario.Scenario, id int) bool {
	if len(s.States) < 2 {
		return false
	}
	was, is := &s.States[len(s.States)-2], &s.States[len(s.States)-1]
	return reflect.DeepEqual(was.Services, is.Services) && slices.ContainsFunc(is.PodsOf(id), func(pod int) bool { return !slices.Contains(was.PodsOf(id), pod) })
}

func hasHints(l scenario.Slice) bool {
	return slices.ContainsFunc(l.Endpoints, func(e scenario.Endpoint) bool { return len(e.Zones)+len(e.Nodes) > 0 })
}

// unchangedByLastStep reports whether the last step of s leaves Service id and its EndpointSlices unchanged.
func unchangedByLastStep(s scenario.Scenario, id int) bool {
	own := func(state scenario.State) *scenario.State {
		return &scenario.State{
			Services: slices.DeleteFunc(slices.Clone(state.Services), func(v scenario.Service) bool { return v.ID != id }),
			Slices:   slices.DeleteFunc(slices.Clone(state.Slices), func(l scenario.Slice) bool { return l.Service != id }),
		}
	}
	return own(s.States[len(s.States)-2]).SameObjects(own(s.States[len(s.States)-1]))
}

// removesEndpoint reports whether the Service with the given ID may have had an endpoint in an earlier state that it lacks in the last state.
func removesEndpoint(s scenario.Scenario, id int) bool {
	listed := func(state scenario.State) (pods oracle.Set) {
		for _, l := range state.Slices {
			for _, e := range l.Endpoints {
				if l.Service == id {
					pods |= 1 << e.Pod
				}
			}
		}
		return pods
	}
	kept := listed(s.States[len(s.States)-1])
	return slices.ContainsFunc(s.States[:len(s.States)-1], func(state scenario.State) bool {
		v := state.Service(id)
		return listed(state)&^kept != 0 || v != nil && v.Selector != ""
	})
}
