package histories

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// World generates multi-step scenarios (histories) that use only what one cluster and implementation support.
type World struct {
	*coverage.Lifecycle
	// Supports reports whether the implementation supports all the given requirements, so that scenarios may rely on them.
	Supports func(...spec.ID) bool
	// Machines means that the suite can remove a node (scenario.ChangingNode) from the cluster, add it back, and give it a second address.
	Machines bool
}

// Probed returns the scenario of b with probes added from every node to every kind of address, except for the given kind.
func (w *World) Probed(b Builder, except scenario.To) scenario.Scenario {
	s := (&builder{Lifecycle: w.Lifecycle, Builder: b}).withProbes(0, allNodeNumbers...)
	for i := range s.States {
		s.States[i].Probes = slices.DeleteFunc(s.States[i].Probes, func(p scenario.Probe) bool { return p.To == except })
	}
	return s
}

var (
	allNodeNumbers = []int{0, 1, 2}

	destinationKinds = []scenario.To{scenario.ToClusterIP, scenario.ToNodePort, scenario.ToExternal, scenario.ToIngress}
)

// withProbes returns the scenario with probes from the given nodes. Each state probes each kind of address of each Service, and the addresses that a
// Service has just released, as far as isWorthSending allows. The variant number rotates which Service port (TCP or UDP) each probe uses.
func (b *builder) withProbes(variant int, nodes ...int) scenario.Scenario {
	for index := range b.States {
		state := &b.States[index]
		for i := range state.Services {
			for _, p := range probesOf(&state.Services[i], variant, nodes) {
				if b.isWorthSending(index, p) {
					state.Probes = append(state.Probes, p)
				}
			}
		}
		if index > 0 {
			b.probeFormerAddresses(index, variant, nodes)
		}
	}
	return b.Scenario
}

// probeFormerAddresses probes addresses that must stop responding in States[index]: one per Service and kind of address, as each probe awaits a timeout.
func (b *builder) probeFormerAddresses(index, variant int, nodes []int) {
	state := &b.States[index]
	for _, v := range b.States[index-1].Services {
		var done []scenario.To
		for _, p := range probesOf(&v, variant, nodes) {
			outside := p.To == scenario.ToExternal || p.To == scenario.ToIngress
			p.Former = true
			if !v.Provisioned && !slices.Contains(done, p.To) && (!outside || p.From.External()) && b.isWorthSending(index, p) {
				state.Probes, done = append(state.Probes, p), append(done, p.To)
			}
		}
	}
}

// probesOf returns a Service's probes. Only the first client on the first node sends enough requests to see every backend.
func probesOf(v *scenario.Service, variant int, nodes []int) (probes []scenario.Probe) {
	switch {
	case v.Pending:
		return nil
	case v.Provisioned:
		return []scenario.Probe{{From: scenario.FromBalancer, Service: v.ID, To: scenario.ToIngress, Family: 4}}
	}
	for n, node := range nodes {
		for _, to := range destinationKinds {
			clients := []scenario.From{scenario.FromOutside, scenario.FromPod}
			if to == scenario.ToClusterIP {
				clients = []scenario.From{scenario.FromPod, scenario.FromHost}
			} else if v.ExternalLocal {
				clients = clients[:1] // other checks cover pod clients under externalTrafficPolicy: Local
			}
			for k, from := range clients {
				p := scenario.Probe{From: from, Node: node, Service: v.ID, Port: (variant + node + k) % len(v.Ports), To: to, Family: 4, Brief: n+k > 0}
				if to == scenario.ToNodePort {
					p.At = node
				}
				probes = append(probes, p)
			}
		}
	}
	return probes
}

// isWorthSending reports whether p can be sent and has a useful expectation: a response from a current address, or none from a former one.
func (b *builder) isWorthSending(index int, p scenario.Probe) bool {
	state := &b.States[index]
	addressed := state
	if p.Former {
		addressed = &b.States[index-1]
	}
	if !addressed.Has(p) || p.Node == scenario.ChangingNode && (state.Node.Absent || addressed.Service(p.Service).Distribution != "" && !b.zoneChangedSinceProxyStart(index)) {
		return false
	}
	out, specified := b.Cluster.Expect(b.Scenario, index, p)
	return specified && (out.Backends == 0) == p.Former && b.CanSend(p, &out)
}

// zoneChangedSinceProxyStart reports whether the ChangingNode's zone label has changed since its proxy last started. Only then must the proxy know the zone:
// kube-proxy can miss the zone that a node has at startup, and a separate check covers that case.
func (b *builder) zoneChangedSinceProxyStart(index int) bool {
	for ; index >= 0; index-- {
		switch was, is := b.NodeBefore(index), b.States[index].Node; {
		case is.Restart || was.Absent:
			return false
		case was.Moved != is.Moved:
			return true
		}
	}
	return false
}
