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

// Cluster is what outcomes depend on besides the scenario.
type Cluster struct {
	// Zones has the zone of each node.
	Zones [scenario.Nodes]string
	// TwoNodes means that nodes 1 and 2 are the same node.
	TwoNodes bool
	// NodelessEndpoints and UDPFlows are the implementation's declarations, or empty.
	NodelessEndpoints, UDPFlows string
}

// Set is a set of backends.
type Set uint8

// Has reports whether a backend is in the set.
func (s Set) Has(backend int) bool { return s&(1<<backend) != 0 }

// Len is the number of backends in the set.
func (s Set) Len() int { return bits.OnesCount8(uint8(s)) }

// Behavior is what a client must observe. A client cannot distinguish equal values.
type Behavior struct {
	// Backends are the only backends that may answer. If there are any, every request must be answered, on Port.
	Backends Set
	Port     int32
	// Each means that every one of Backends answers sooner or later. Affinity means that only one does.
	Each, Affinity bool
	// KeepsSource means that the backend sees the client's address.
	KeepsSource bool
	// Health is the status code of a health check node port, and 0 for other probes.
	Health int
}

// Outcome is a Behavior with the requirements that call for it.
type Outcome struct {
	Behavior
	// Session describes whether a client with session affinity must stay with its backend.
	Session Session
	// Expires means that a client who is idle for longer than scenario.ShortTimeout gets a backend at random again.
	Expires bool
	// Choices is the minimum number of backends that a new affinity session chooses among, or 0 if that is unspecified.
	Choices int
	// Premise, if set, is a requirement that the whole outcome depends on. Violations are reported under it.
	Premise spec.ID

	// served is broken by a missing answer, spread by the wrong distribution, and source by the wrong client address.
	served, spread, source spec.ID
	// wire is broken if the Wire exchange after the answer fails.
	wire spec.ID
	// preferred, unless it is empty, are backends that may get all the traffic despite Each.
	preferred Set
	// needs is a requirement that must apply too, but that no violation names.
	needs spec.ID
	// excluded has, for each backend that may not answer, the requirement that rules it out.
	excluded [scenario.AllPods]spec.ID
}

// Expect returns the outcome of a probe in the state with an index, or false if it is unspecified.
func (c *Cluster) Expect(s scenario.Scenario, index int, p scenario.Probe) (Outcome, bool) {
	state := &s.States[index]
	if index == 0 {
		return c.Against(state, state, p)
	}
	previous := &s.States[index-1]
	if p.Former {
		// Only an address that the Service has given up is worth probing as a former one.
		former, ok := addressOf(previous.Service(p.Service), p)
		if _, still := former.on(state.Service(p.Service)); !ok || still || p.Flow {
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
	if step := lifecycle(s.States[:index+1], p); step != "" {
		out.setPremise(step)
	}
	if why := HandOver(previous, state, p); why != "" {
		out.takeOver(why, p)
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
	case unchanged && c.UDPFlows == "follow" && out.removedAll(before.Backends):
		out.setPremise(spec.ProxyUDPFlowFollowsEndpoints)
	default:
		return out, false
	}
	return out, true
}

// setPremise makes the requirement behind a change the Premise, unless the current Premise is weaker than a MUST.
func (o *Outcome) setPremise(id spec.ID) {
	if o.Premise == "" || isMust(o.Premise) {
		o.Premise, o.needs = id, cmp.Or(o.needs, o.Premise)
	}
}

// lifecycle returns the requirement behind the last change, if that deleted or recreated a Service that concerns the probe.
func lifecycle(states []scenario.State, p scenario.Probe) spec.ID {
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
	if a, ok := addressOf(was, p); ok && len(state.Services) < len(previous.Services) && a.sharedIn(previous, was) {
		return sharing[p.To]
	}
	return ""
}

var sharing = map[scenario.To]spec.ID{scenario.ToExternal: spec.ProxyExternalIPShared, scenario.ToIngress: spec.ProxyLoadBalancerAddressShared}

func (o *Outcome) removedAll(backends Set) bool {
	for b, why := range o.excluded {
		if backends.Has(b) && why != spec.ProxyEndpointRemoved {
			return false
		}
	}
	return true
}

// Against returns the outcome of a probe that takes its destination from one state and is sent in another.
func (c *Cluster) Against(addressed, state *scenario.State, p scenario.Probe) (Outcome, bool) {
	a, ok := addressOf(addressed.Service(p.Service), p)
	if !ok || !isDocumentedPath(p) || p.To != scenario.ToClusterIP && holder(state, addressed.Service(p.Service), p) != nil {
		return Outcome{}, false
	}
	if state.Node.Moved {
		c = new(*c)
		c.Zones[scenario.ChangingNode] = c.Zones[1]
	}
	v := state.Service(p.Service)
	port, claimed := a.on(v)
	var out Outcome
	if why := a.blocked(v, claimed, p); why != "" {
		out.excludeAll(why)
		return out, why != unspecified && p.To != scenario.ToHealth && !p.Flow
	}
	r := route{Cluster: c, Outcome: &out, service: v, probe: p}
	if !r.decide(state, port) {
		return out, false
	}
	if len(state.Services) > 1 && a.sharedIn(state, v) {
		out.Premise = cmp.Or(out.Premise, sharing[p.To])
	}
	if p.Wire != "" {
		out.wire = WireRequirements[p.Wire]
		return out, out.Backends != 0 && CoversWire(p, port.Protocol)
	}
	return out, !p.Flow || out.Backends != 0
}

// unspecified is used in place of a requirement where the documentation has none.
const unspecified spec.ID = "unspecified"

func (o *Outcome) excludeAll(why spec.ID) {
	for b := range o.excluded {
		o.excluded[b] = why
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
		return p.At == p.Node // otherwise either node may choose the backend
	}
	return true
}

// address identifies a destination in a way that survives changes to the Service.
type address struct {
	to     scenario.To
	family int
	// external is the number of an external address, or -1 for one that the implementation assigns.
	external int
	port     scenario.Port
}

func addressOf(v *scenario.Service, p scenario.Probe) (address, bool) {
	if v == nil || p.Port >= len(v.Ports) {
		return address{}, false
	}
	a := address{to: p.To, family: p.Family, port: numbered(v, p.Port), external: -1}
	switch {
	case p.To == scenario.ToExternal && p.At < len(v.External):
		a.external = v.External[p.At]
	case p.To == scenario.ToIngress && !v.Provisioned && p.At < len(v.Ingress):
		a.external = v.Ingress[p.At].Address
	}
	_, ok := a.on(v)
	return a, ok && v.Provisioned == (p.From == scenario.FromBalancer)
}

// numbered returns the port at index. A port with the default number gets a negative placeholder that depends on its index.
func numbered(v *scenario.Service, index int) scenario.Port {
	port := v.Ports[index]
	port.Number = cmp.Or(port.Number, -int32(index+1))
	return port
}

// on returns the port of v that serves the address, if there is one.
func (a *address) on(v *scenario.Service) (scenario.Port, bool) {
	if v == nil || !v.HasClusterIP() || !a.inFamilyOf(v) || !a.belongsTo(v) {
		return scenario.Port{}, false
	}
	for i := range v.Ports {
		port := numbered(v, i)
		same := port.Number == a.port.Number
		if a.to == scenario.ToNodePort { // the API server keeps a node port with the port's name
			same = port.Name == a.port.Name && (port.NodePort == a.port.NodePort || port.NodePort == 0)
		}
		if a.to == scenario.ToHealth || same && port.Protocol == a.port.Protocol {
			return port, true
		}
	}
	return scenario.Port{}, false
}

func (a *address) inFamilyOf(v *scenario.Service) bool {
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
		return v.IsLoadBalancer() && (v.Provisioned || a.ingress(v) != nil)
	}
	return true
}

func (a *address) ingress(v *scenario.Service) *scenario.Ingress {
	if i := slices.IndexFunc(v.Ingress, func(in scenario.Ingress) bool { return in.Address == a.external }); i >= 0 {
		return &v.Ingress[i]
	}
	return nil
}

// sharedIn reports whether another Service than v has the same external address.
func (a *address) sharedIn(state *scenario.State, v *scenario.Service) bool {
	return a.external >= 0 && slices.ContainsFunc(state.Services, func(other scenario.Service) bool { return other.ID != v.ID && a.belongsTo(&other) })
}

// blocked returns the requirement that keeps the probe from reaching any endpoint of v, or "".
func (a *address) blocked(v *scenario.Service, claimed bool, p scenario.Probe) spec.ID {
	switch {
	case v == nil && p.From == scenario.FromBalancer:
		return spec.ProxyLoadBalancerCleanupDeletion
	case v == nil:
		return spec.ProxyServiceRemoved
	case v.Kind == scenario.ExternalName:
		return spec.ProxyExternalNameStopsProxying
	case claimed && v.OtherProxy:
		return spec.ProxyServiceProxyName
	case claimed && a.to == scenario.ToIngress:
		return a.filtered(v, p)
	case claimed:
		return ""
	case p.From == scenario.FromBalancer:
		return spec.ProxyLoadBalancerCreated
	case a.to == scenario.ToClusterIP && a.inFamilyOf(v):
		return spec.ProxyCapturesPort
	case a.to == scenario.ToNodePort && v.IsLoadBalancer() && v.NoBalancerPorts && p.Former: // it keeps the node ports that it had
		return unspecified
	}
	return spec.ProxyAddressWithdrawn
}

// filtered returns the requirement that keeps a probe from reaching a load balancer IP that v has, or "".
func (a *address) filtered(v *scenario.Service, p scenario.Probe) spec.ID {
	if in := a.ingress(v); in != nil && in.Mode == corev1.LoadBalancerIPModeProxy {
		return spec.ProxyLoadBalancerIPModeProxy
	}
	has := func(s scenario.Source) bool { return slices.Contains(v.Sources, s) }
	switch {
	case len(v.Sources) == 0, has(scenario.Everybody),
		has(scenario.FirstPod) && p.From == scenario.FromPod && p.Node == 0,
		has(scenario.FirstExternal) && p.From == scenario.FromOutside:
		return ""
	case has(scenario.FirstNode) && !p.From.External(), has(scenario.FirstExternal) && p.From == scenario.FromBalancer:
		return unspecified // the source address is not known
	case !p.From.External():
		return spec.ProxyLoadBalancerSourceRangesInCluster
	}
	return spec.ProxyLoadBalancerSourceRanges
}
