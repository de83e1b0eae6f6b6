package oracle

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// holder returns the Service other than v that has, in a state, the address of v that the probe targets. It returns nil
// if there is none, or if the cluster allocates that address.
func holder(state *scenario.State, v *scenario.Service, p scenario.Probe) *scenario.Service {
	a, ok := addressOf(v, p)
	if !ok {
		return nil
	}
	for i := range state.Services {
		other := &state.Services[i]
		hasPort := func(same func(scenario.Port) bool) bool {
			return slices.ContainsFunc(other.Ports, func(q scenario.Port) bool { return q.Protocol == a.port.Protocol && same(q) })
		}
		switch {
		case other.ID == v.ID:
		case p.To == scenario.ToClusterIP && v.Address != 0 && other.Address == v.Address,
			p.To == scenario.ToNodePort && a.port.NodePort != 0 && hasPort(func(q scenario.Port) bool { return q.NodePort == a.port.NodePort }),
			a.external >= 0 && (slices.Contains(other.External, a.external) || a.ingress(other) != nil) && hasPort(func(q scenario.Port) bool { return q.Number == a.port.Number }):
			return other
		}
	}
	return nil
}

// Contested reports whether two Services of a state request the same cluster IP, node port, or port of an external address.
func Contested(state *scenario.State) bool {
	for i := range state.Services {
		v := &state.Services[i]
		for _, to := range []scenario.To{scenario.ToClusterIP, scenario.ToNodePort, scenario.ToExternal, scenario.ToIngress} {
			for port := range v.Ports {
				if holder(state, v, scenario.Probe{To: to, Port: port, Family: 4}) != nil {
					return true
				}
			}
		}
	}
	return false
}

// HandOver returns the requirement that the probed address stops leading to the Service that had it in the previous
// state, or "" if no other Service had it.
func HandOver(previous, state *scenario.State, p scenario.Probe) spec.ID {
	was := holder(previous, state.Service(p.Service), p)
	if was == nil {
		return ""
	}
	if is := state.Service(was.ID); is == nil || is.Incarnation != was.Incarnation {
		return spec.ProxyServiceRemoved
	}
	return spec.ProxyAddressWithdrawn
}

// takeOver attributes answers from another Service's backends to a hand-over. On a cluster IP it attributes any failure to it.
func (o *Outcome) takeOver(why spec.ID, p scenario.Probe) {
	if p.To == scenario.ToClusterIP {
		o.setPremise(why)
	}
	for b := range o.excluded {
		if o.excluded[b] == spec.ProxyEndpointRemoved || o.excluded[b] == spec.ProxySelectorAllLabels {
			o.excluded[b] = why
		}
	}
}
