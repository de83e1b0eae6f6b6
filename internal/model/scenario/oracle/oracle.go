// Package oracle computes the outcomes that the documentation allows for a probe of a scenario. Start at Cluster.Expect.
//
// Every decision cites a requirement, and behavior that no requirement covers is unspecified. The reference
// implementation cannot serve this purpose: it has to do something in every case, and its choices would become
// requirements. It is tested against this package like any other implementation.
package oracle

import (
	"cmp"
	"math/bits"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Cluster holds the properties of the cluster and the implementation that affect expected outcomes.
type Cluster struct {
	// Zones holds the zone of each node, indexed by node number.
	Zones [scenario.Nodes]string
	// TwoNodes means that nodes 1 and 2 are the same node.
	TwoNodes bool
	// These are the declared handling of endpoints without a nodeName ("local" or "remote") and of open UDP flows ("follow" or "stay"), or "".
	NodelessEndpoints, UDPFlows string
	// TestsClosedHealthPorts specifies the outcome of probing a health check node port that a Service has given up.
	TestsClosedHealthPorts bool
}

// Set is a bit set of backend numbers.
type Set uint8

// Has reports whether a backend is in the set.
func (s Set) Has(backend int) bool { return s&(1<<backend) != 0 }

// Len is the number of backends in the set.
func (s Set) Len() int { return bits.OnesCount8(uint8(s)) }

// Behavior is what a client must observe. Two equal Behaviors look the same to a client.
type Behavior struct {
	// Backends are the only backends that may answer. If there are any, every request must be answered, on Port.
	Backends Set
	Port     int32
	// Each means that every one of Backends eventually responds. Affinity means that one of them responds to all of a client's requests.
	Each, Affinity bool
	// KeepsSource means that the backend sees the client's address.
	KeepsSource bool
	// Health is the status code of a health check node port, and 0 for other probes.
	Health int
}

// Outcome is the expected Behavior of a probe, with the requirements that each kind of deviation would violate.
type Outcome struct {
	Behavior
	// Session describes whether a client with session affinity must stay with its backend.
	Session Session
	// Expires means that a client who is idle for longer than scenario.ShortTimeout gets a backend at random again.
	Expires bool
	// Choices is the minimum number of backends that a new affinity session chooses among, or 0 if that is unspecified.
	Choices int
	// Premise, if set, is a requirement that the whole outcome depends on, such as hairpin support. A violation is provisionally
	// named after it, and keeps that name only if the scenario passes without the premise (Cluster.WithoutPremise).
	Premise spec.ID

	// These are the requirements violated by a missing response, by a wrong spread over the backends, and by a wrong client IP.
	noResponseRequirement, spreadRequirement, sourceIPRequirement spec.ID
	// closedPortRequirement, if set, is violated by any response of a health check.
	closedPortRequirement spec.ID
	// packetTestRequirement is the requirement violated if the probe's packet-level test (Probe.Wire) fails.
	packetTestRequirement spec.ID
	// preferredBackends, if not empty, are the nearby backends to which a proxy may send all traffic, even if every backend is otherwise expected to respond.
	preferredBackends Set
	// partlyHintedBackends, if not empty, are the only backends of a proxy that follows hints although some endpoint lacks them. That breaks only a SHOULD.
	partlyHintedBackends Set
	// extraRequirement is a further requirement that the implementation must support for this outcome to hold. Violations are never reported under it.
	extraRequirement spec.ID
	// exclusionRequirements maps the number of each backend that must not respond to the requirement that rules the backend out.
	exclusionRequirements [scenario.AllPods]spec.ID
}

// Expect returns the expected outcome of sending p in s.States[index], or false if the documentation does not specify it.
func (c *Cluster) Expect(s scenario.Scenario, index int, p scenario.Probe) (Outcome, bool) {
	state := &s.States[index]
	if index == 0 {
		return c.Against(state, state, p)
	}
	previous := &s.States[index-1]
	if p.Former {
		// Probing a former address makes sense only if the Service no longer has it.
		former, ok := probedAddress(previous.Service(p.Service), p)
		if !ok || former.isServedBy(state.Service(p.Service)) || p.Flow {
			return Outcome{}, false
		}
		return c.Against(previous, state, p)
	}
	if was, is := previous.Service(p.Service), state.Service(p.Service); was != nil && is != nil && was.Selector != "" && is.Selector == "" {
		return Outcome{}, false // the controller may leave its EndpointSlices behind
	}
	out, ok := c.Against(state, state, p)
	for _, old := range previous.Slices {
		if slices.ContainsFunc(state.Slices, func(l scenario.Slice) bool { return l.ID == old.ID && l.Service != old.Service }) {
			out.Premise = spec.ProxySliceRelabeled
		}
	}
	if step := lifecycleRequirement(s.States[:index+1], p); step != "" {
		out.setPremise(step)
	}
	if why := HandOver(previous, state, p); why != "" {
		out.blameAddressTakeover(why, p)
	}
	if ok && out.Session.Lasts && slices.ContainsFunc(previous.Probes, p.SamePath) {
		c.continueSession(&out, s.States[:index+1], p)
	}
	if !ok || !p.Flow || !slices.Contains(previous.Probes, p) {
		return out, ok
	}
	before, known := c.Against(previous, previous, p)
	unchanged := known && before.Backends != 0 && reflect.DeepEqual(state.Service(p.Service), previous.Service(p.Service))
	switch {
	case unchanged && before.Affinity && out.Session.Kept == before.Backends:
	case unchanged && c.UDPFlows == "follow" && out.allEndpointsRemoved(before.Backends):
		out.setPremise(spec.ProxyUDPFlowFollowsEndpoints)
	default:
		return out, false
	}
	return out, true
}

// setPremise makes id the requirement under which violations are reported, unless the outcome already depends on a requirement weaker than a MUST.
func (o *Outcome) setPremise(id spec.ID) {
	if o.Premise == "" || isMust(o.Premise) {
		o.Premise, o.extraRequirement = id, cmp.Or(o.extraRequirement, o.Premise)
	}
}

// lifecycleRequirement returns the requirement that applies if the last step deleted or recreated a Service that affects p, or "".
func lifecycleRequirement(states []scenario.State, p scenario.Probe) spec.ID {
	state, previous := &states[len(states)-1], &states[len(states)-2]
	was, is := previous.Service(p.Service), state.Service(p.Service)
	existed := slices.ContainsFunc(states[:len(states)-1], func(s scenario.State) bool { return s.Service(p.Service) != nil })
	switch {
	case is == nil, p.Flow:
		return ""
	case was == nil && existed, was != nil && was.Incarnation != is.Incarnation:
		if is.Provisioned {
			return ""
		}
		return spec.ProxyServiceRecreated
	case was == nil && is.Inherits != nil && previous.Service(*is.Inherits) != nil:
		return spec.ProxyServiceRemoved
	}
	if a, ok := probedAddress(was, p); ok && len(state.Services) < len(previous.Services) && a.isSharedIn(previous, was) {
		return sharedAddressRequirements[p.To]
	}
	return ""
}

var sharedAddressRequirements = map[scenario.To]spec.ID{scenario.ToExternal: spec.ProxyExternalIPShared, scenario.ToIngress: spec.ProxyLoadBalancerAddressShared}

func (o *Outcome) allEndpointsRemoved(backends Set) bool {
	for b, why := range o.exclusionRequirements {
		if backends.Has(b) && why != spec.ProxyEndpointRemoved {
			return false
		}
	}
	return true
}

// Against is like Expect, but ignores earlier states. It takes p's address from addressState, and returns the outcome of probing that address in state.
func (c *Cluster) Against(addressState, state *scenario.State, p scenario.Probe) (Outcome, bool) {
	a, ok := probedAddress(addressState.Service(p.Service), p)
	if !ok || !isDocumentedPath(p) || p.To != scenario.ToClusterIP && otherServiceWithAddress(state, addressState.Service(p.Service), p) != nil {
		return Outcome{}, false
	}
	if state.Node.Moved {
		c = new(*c)
		c.Zones[scenario.ChangingNode] = c.Zones[1]
	}
	v := state.Service(p.Service)
	port, hasAddress := a.servingPort(v)
	var out Outcome
	if why := a.blockingRequirement(v, hasAddress, p); why != "" {
		if p.To == scenario.ToHealth && p.Former && !hasAddress && c.TestsClosedHealthPorts {
			out.closedPortRequirement = spec.ProxyHealthCheckPortCloses
			out.excludeAllBackends(out.closedPortRequirement)
			return out, v == nil || !a.belongsTo(v) // a Service that has only lost an IP family may keep the port open in it
		}
		out.excludeAllBackends(why)
		return out, why != unspecifiedRequirement && p.To != scenario.ToHealth && !p.Flow
	}
	r := endpointChooser{Cluster: c, Outcome: &out, service: v, probe: p}
	if !r.fillOutcome(state, port) {
		return out, false
	}
	if p.To == scenario.ToHealth && len(v.Families) > 1 && !c.hasSameHealthInOtherFamily(state, v, port, p, out.Health) {
		out.Premise = spec.ProxyHealthCheckPerFamily
	}
	if len(state.Services) > 1 && a.isSharedIn(state, v) {
		out.Premise = cmp.Or(out.Premise, sharedAddressRequirements[p.To])
	}
	if p.Wire != "" {
		out.packetTestRequirement = WireRequirements[p.Wire]
		return out, out.Backends != 0 && CoversWire(p, port.Protocol)
	}
	return out, !p.Flow || out.Backends != 0
}

// hasSameHealthInOtherFamily reports whether the health check that p probes has the given status in the Service's other IP family too.
func (c *Cluster) hasSameHealthInOtherFamily(state *scenario.State, v *scenario.Service, port scenario.Port, p scenario.Probe, status int) bool {
	p.Family = 4 + 6 - p.Family
	other := endpointChooser{Cluster: c, Outcome: &Outcome{}, service: v, probe: p}
	return other.fillOutcome(state, port) && other.Health == status
}

// unspecifiedRequirement is used in place of a requirement where the documentation has none.
const unspecifiedRequirement spec.ID = "unspecified"

func (o *Outcome) excludeAllBackends(why spec.ID) {
	for b := range o.exclusionRequirements {
		o.exclusionRequirements[b] = why
	}
}

// isDocumentedPath reports whether the documentation specifies how the client's traffic to that kind of address is routed.
func isDocumentedPath(p scenario.Probe) bool {
	switch {
	case p.From == scenario.FromBalancer:
		return p.To == scenario.ToIngress
	case p.To == scenario.ToClusterIP:
		return !p.From.External()
	case p.To == scenario.ToNodePort, p.To == scenario.ToHealth:
		return p.At == p.Node // only the client's own node is specified: on another node's port, either node may choose the backend
	}
	return true
}

// address identifies a probe's destination by value, not by list index, so that it can be looked up in another version of the Service.
type address struct {
	to     scenario.To
	family int
	// external is the number of an external address, or -1 for one that the implementation assigns.
	external int
	port     scenario.Port
}

func probedAddress(v *scenario.Service, p scenario.Probe) (address, bool) {
	if v == nil || p.Port >= len(v.Ports) {
		return address{}, false
	}
	a := address{to: p.To, family: p.Family, port: portWithNumber(v, p.Port), external: -1}
	switch {
	case p.To == scenario.ToExternal && p.At < len(v.External):
		a.external = v.External[p.At]
	case p.To == scenario.ToIngress && !v.Provisioned && p.At < len(v.Ingress):
		a.external = v.Ingress[p.At].Address
	}
	_, ok := a.servingPort(v)
	return a, ok && v.Provisioned == (p.From == scenario.FromBalancer)
}

// portWithNumber returns v.Ports[index]. If its Number is unset, it gets a negative placeholder that is unique to the index.
func portWithNumber(v *scenario.Service, index int) scenario.Port {
	port := v.Ports[index]
	port.Number = cmp.Or(port.Number, -int32(index+1))
	return port
}

// servingPort returns the port of v that serves the address, if there is one.
func (a *address) servingPort(v *scenario.Service) (scenario.Port, bool) {
	if v == nil || !v.HasClusterIP() || !a.isInFamilyOf(v) || !a.belongsTo(v) {
		return scenario.Port{}, false
	}
	for i := range v.Ports {
		port := portWithNumber(v, i)
		same := port.Number == a.port.Number
		if a.to == scenario.ToNodePort { // across updates, the API server matches node ports by port name
			same = port.Name == a.port.Name && (port.NodePort == a.port.NodePort || port.NodePort == 0)
		}
		if a.to == scenario.ToHealth || same && port.Protocol == a.port.Protocol {
			return port, true
		}
	}
	return scenario.Port{}, false
}

// isServedBy reports whether v has the address. An external IP may have become a load balancer IP, or the reverse.
func (a address) isServedBy(v *scenario.Service) bool {
	kinds := []scenario.To{a.to}
	if a.external >= 0 {
		kinds = []scenario.To{scenario.ToExternal, scenario.ToIngress}
	}
	return slices.ContainsFunc(kinds, func(to scenario.To) bool {
		a.to = to
		_, served := a.servingPort(v)
		return served
	})
}

func (a *address) isInFamilyOf(v *scenario.Service) bool {
	return strings.ContainsRune(v.Families, rune('0'+a.family))
}

func (a *address) belongsTo(v *scenario.Service) bool {
	switch a.to {
	case scenario.ToNodePort:
		return v.Type == corev1.ServiceTypeNodePort || v.IsLoadBalancer() && !v.NoBalancerPorts
	case scenario.ToHealth:
		return v.IsLoadBalancer() && v.ExternalLocal
	case scenario.ToExternal:
		return slices.Contains(v.External, a.external)
	case scenario.ToIngress:
		return v.IsLoadBalancer() && (v.Provisioned || a.ingressEntry(v) != nil)
	}
	return true
}

func (a *address) ingressEntry(v *scenario.Service) *scenario.Ingress {
	if i := slices.IndexFunc(v.Ingress, func(in scenario.Ingress) bool { return in.Address == a.external }); i >= 0 {
		return &v.Ingress[i]
	}
	return nil
}

// isSharedIn reports whether a is an external address that a Service other than v also has in state.
func (a *address) isSharedIn(state *scenario.State, v *scenario.Service) bool {
	return a.external >= 0 && slices.ContainsFunc(state.Services, func(other scenario.Service) bool { return other.ID != v.ID && a.belongsTo(&other) })
}

// blockingRequirement returns the requirement that forbids p to reach any endpoint of v, or "". hasAddress is true if v serves address a.
func (a *address) blockingRequirement(v *scenario.Service, hasAddress bool, p scenario.Probe) spec.ID {
	switch {
	case v == nil && p.From == scenario.FromBalancer:
		return spec.ProxyLoadBalancerCleanupDeletion
	case v == nil:
		return spec.ProxyServiceRemoved
	case v.Kind == scenario.ExternalName:
		return spec.ProxyExternalNameStopsProxying
	case hasAddress && v.OtherProxy:
		return spec.ProxyServiceProxyName
	case hasAddress && a.to == scenario.ToIngress:
		return a.ingressBlockingRequirement(v, p)
	case hasAddress:
		return ""
	case p.From == scenario.FromBalancer:
		return spec.ProxyLoadBalancerCreated
	case a.to == scenario.ToClusterIP && a.isInFamilyOf(v):
		return spec.ProxyCapturesPort
	case a.to == scenario.ToNodePort && v.IsLoadBalancer() && v.NoBalancerPorts && p.Former: // existing node ports stay allocated
		return unspecifiedRequirement
	}
	return spec.ProxyAddressWithdrawn
}

// ingressBlockingRequirement returns the requirement (ipMode or source ranges) under which p must not reach v's load balancer IP, or "".
func (a *address) ingressBlockingRequirement(v *scenario.Service, p scenario.Probe) spec.ID {
	if in := a.ingressEntry(v); in != nil && in.Mode == corev1.LoadBalancerIPModeProxy {
		return spec.ProxyLoadBalancerIPModeProxy
	}
	has := func(s scenario.Source) bool { return slices.Contains(v.Sources, s) }
	switch {
	case len(v.Sources) == 0, has(scenario.Everybody),
		has(scenario.FirstPod) && p.From == scenario.FromPod && p.Node == 0,
		has(scenario.FirstExternal) && p.From == scenario.FromOutside:
		return ""
	case has(scenario.FirstNode) && !p.From.External(), has(scenario.FirstExternal) && p.From == scenario.FromBalancer:
		return unspecifiedRequirement // the outcome is unspecified, because the source IP that the proxy sees is unknown
	case !p.From.External():
		return spec.ProxyLoadBalancerSourceRangesInCluster
	}
	return spec.ProxyLoadBalancerSourceRanges
}
