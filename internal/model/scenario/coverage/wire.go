package coverage

import (
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// WireCheck is a check that runs packet-level tests (Wires) on every traffic path. The first of Wires tests the check's main requirement.
type WireCheck struct {
	Title string
	Wires []candidate.Wire
	Needs []spec.Capability
}

// WireChecks lists the packet-level checks. Each check has its own main requirement or environment.
var WireChecks = []WireCheck{
	{"generated: carries each packet size, a half-close and a reconnect from the same port on every path",
		[]candidate.Wire{candidate.EachSize, candidate.HalfClose, candidate.PortReuse}, nil},
	{"generated: keeps a connection after a segment from behind the window on every path", []candidate.Wire{candidate.SegmentBehind}, nil},
	{"generated: keeps a pod's connection after a segment from ahead of the window", []candidate.Wire{candidate.SegmentAhead}, nil},
	{"forwards fragmented UDP datagrams intact in both directions on every Service address", []candidate.Wire{candidate.Fragments}, nil},
	{"forwards an external client's UDP datagram intact when its fragments arrive out of order", []candidate.Wire{candidate.ReversedFragments}, []spec.Capability{spec.RoutedClient}},
	{"forwards a 1 MiB TCP stream intact in both directions on every Service address", []candidate.Wire{candidate.Stream}, nil},
}

// packetTestRows are the Services and probes for the packet-level tests, as rows in the syntax of plan.txt ("values | probes"). The probes reach a single
// endpoint on node 0, both through that node and through node 1.
var packetTestRows = []string{
	serviceWithEveryAddressKind + " | pod 0 clusterIP 0 0 4; pod 1 clusterIP 0 0 4; host 0 clusterIP 0 0 4; host 1 clusterIP 0 0 4; pod 1 nodePort 1 0 4; " +
		"outside 0 nodePort 0 0 4; outside 1 nodePort 1 0 4; outside 0 externalIP 0 0 4; outside 1 externalIP 0 0 4; " +
		"outside 0 load-balancer 0 0 4; outside 1 load-balancer 0 0 4",
	serviceWithEveryAddressKind + " spec.externalTrafficPolicy=Local | outside 0 nodePort 0 0 4; outside 0 load-balancer 0 0 4",
}

const serviceWithEveryAddressKind = "spec.type=LoadBalancer spec.ipFamilies=both spec.externalIPs=one status.loadBalancer.ingress.ip=one"

// Requirements returns the requirements that the check tests, starting with its main one.
func (c *WireCheck) Requirements() (ids []spec.ID) {
	for _, w := range c.Wires {
		ids = append(ids, oracle.WireRequirements[w])
	}
	return ids
}

// Scenarios returns scenarios that probe each of packetTestRows in both IP families, with each suitable protocol. Unsupported values are left out.
func (c *WireCheck) Scenarios(supported func(needs []spec.ID) bool) (scenarios []scenario.Scenario, err error) {
	for _, line := range packetTestRows {
		r, err := parseRow(line)
		if err != nil {
			return nil, err
		}
		paths := r.probes
		r.probes = nil
		for _, p := range paths {
			for _, p.Wire = range c.Wires {
				for _, p.Family = range []int{4, 6} {
					for p.Port = range 2 {
						r.probes = append(r.probes, p)
					}
				}
			}
		}
		s, _ := r.Scenario(supported)
		state := &s.States[0]
		for i := range state.Slices {
			state.Slices[i].Endpoints = state.Slices[i].Endpoints[:1]
		}
		state.Probes = slices.DeleteFunc(state.Probes, func(p scenario.Probe) bool {
			return p.Wire == "" || !oracle.CoversWire(p, state.Services[0].Ports[p.Port].Protocol)
		})
		if len(state.Probes) > 0 {
			scenarios = append(scenarios, s)
		}
	}
	return scenarios, nil
}
