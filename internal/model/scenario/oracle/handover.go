package oracle

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// otherServiceWithAddress looks up the address of v that p probes, and returns another Service in state that requests the same address, or nil.
// An address that the API server chooses is unknown here, so it never matches.
func otherServiceWithAddress(state *scenario.State, v *scenario.Service, p scenario.Probe) *scenario.Service {
	a, ok := probedAddress(v, p)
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
			a.external >= 0 && (slices.Contains(other.External, a.external) || a.ingressEntry(other) != nil) && hasPort(func(q scenario.Port) bool { return q.Number == a.port.Number }):
			return other
		}
	}
	return nil
}

// Contested reports whether another Service requests a Service's cluster IP, node port, or port of an external or load balancer IP. It checks only its first IP family.
func Contested(state *scenario.State) bool {
	for i := range state.Services {
		v := &state.Services[i]
		for _, to := range []scenario.To{scenario.ToClusterIP, scenario.ToNodePort, scenario.ToExternal, scenario.ToIngress} {
			for n := range len(v.Ports) * scenario.Externals {
				if otherServiceWithAddress(state, v, scenario.Probe{To: to, Port: n / scenario.Externals, At: n % scenario.Externals, Family: v.IPFamilies()[0]}) != nil {
					return true
				}
			}
		}
	}
	return false
}

// HandOver checks whether the address that p targets belonged to another Service in the previous state. If so, it returns the requirement that a proxy
// violates by still sending the traffic to that Service. Otherwise it returns "".
func HandOver(previous, state *scenario.State, p scenario.Probe) spec.ID {
	was := otherServiceWithAddress(previous, state.Service(p.Service), p)
	if was == nil {
		return ""
	}
	if is := state.Service(was.ID); is == nil || is.Incarnation != was.Incarnation {
		return spec.ProxyServiceRemoved
	}
	return spec.ProxyAddressWithdrawn
}

// blameAddressTakeover adjusts o for an address that the probed Service took over from another Service. A response from a pod that is not an endpoint of
// the probed Service then violates the given requirement. For a cluster IP, other failures are reported under that requirement too (see setPremise).
func (o *Outcome) blameAddressTakeover(why spec.ID, p scenario.Probe) {
	if p.To == scenario.ToClusterIP {
		o.setPremise(why)
	}
	for b := range o.exclusionRequirements {
		if o.exclusionRequirements[b] == spec.ProxyEndpointRemoved || o.exclusionRequirements[b] == spec.ProxySelectorAllLabels {
			o.exclusionRequirements[b] = why
		}
	}
}
