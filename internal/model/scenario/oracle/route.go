package oracle

import (
	"cmp"
	"net/http"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// endpointChooser works out which endpoints of a Service may get a probe's traffic, and fills in the Outcome.
type endpointChooser struct {
	*Cluster
	*Outcome
	service *scenario.Service
	probe   scenario.Probe
	// endpoints has an entry for each backend in Outcome.Backends.
	endpoints [scenario.AllPods]scenario.Endpoint
}

// Reachable maps each kind of address to the requirement that it is reachable.
var Reachable = map[scenario.To]spec.ID{
	scenario.ToClusterIP: spec.ProxyClusterIPReachable, scenario.ToNodePort: spec.ProxyNodePortReachable,
	scenario.ToExternal: spec.ProxyExternalIPReachable, scenario.ToIngress: spec.ProxyLoadBalancerReachable,
	scenario.ToHealth: spec.ProxyHealthCheckLocalEndpoints,
}

// fillOutcome computes r.Outcome for a probe of port. It returns false if the outcome is unspecified.
func (r *endpointChooser) fillOutcome(state *scenario.State, port scenario.Port) bool {
	v, p := r.service, r.probe
	r.ifNoResponse, r.ifWrongSpread, r.Each = Reachable[p.To], spec.ProxyEveryEndpointSelected, true
	if port.Protocol == corev1.ProtocolUDP && p.To == scenario.ToHealth {
		r.alsoNeeds = spec.ProxyUDPForwarded
	} else if port.Protocol == corev1.ProtocolUDP {
		r.ifNoResponse = spec.ProxyUDPForwarded
	}
	if !r.collectEndpoints(state, port) {
		return false
	}
	if p.To == scenario.ToHealth {
		return r.fillHealthOutcome()
	}
	local := v.InternalLocal
	if p.To != scenario.ToClusterIP {
		local = v.ExternalLocal && p.From.External()
		switch {
		case v.ExternalLocal && !local && (p.To == scenario.ToNodePort || v.Distribution != ""):
			return false // either policy may apply to a node port, and hints may or may not apply
		case v.ExternalLocal && !local:
			r.ifNoResponse, r.ifWrongSpread = spec.ProxyExternalLocalFromCluster, spec.ProxyExternalLocalFromCluster
		}
		if v.Affinity && v.InternalLocal && !p.From.External() {
			return false // one affinity entry may have to serve two different sets of endpoints
		}
	}
	switch {
	case p.From == scenario.FromBalancer: // the load balancer chooses a node for each connection
		r.keepUsable(spec.ProxyTerminatingClusterUsed)
		r.Each, r.Premise = false, spec.ProxyLoadBalancerCreated
		if local {
			r.Premise, r.alsoNeeds = spec.ProxyLoadBalancerLocal, spec.ProxyHealthCheckLocalEndpoints
		}
	case local:
		if !r.keepLocal() {
			return false
		}
		r.keepUsable(spec.ProxyTerminatingLocalUsed)
	case r.keepUsable(spec.ProxyTerminatingClusterUsed) && !r.keepHinted():
		return false
	}
	r.finishOutcome(local)
	return true
}

// collectEndpoints finds the endpoints of a Service port. It returns false if a backend is listed twice or the slices disagree on the port.
func (r *endpointChooser) collectEndpoints(state *scenario.State, port scenario.Port) bool {
	if r.service.Selector != "" {
		r.collectSelected(state, port)
		return !slices.ContainsFunc(state.Slices, func(l scenario.Slice) bool { return l.Service == r.service.ID })
	}
	r.excludeAll(spec.ProxyEndpointRemoved)
	for _, slice := range state.Slices {
		if slice.Service != r.service.ID || slice.Family != r.probe.Family {
			continue
		}
		i := slices.IndexFunc(slice.Ports, func(p scenario.SlicePort) bool {
			return p.Name == nil && port.Name == "" || p.Name != nil && *p.Name == port.Name
		})
		if i < 0 && r.probe.To == scenario.ToHealth && len(slice.Endpoints) > 0 {
			return false
		}
		for _, e := range slice.Endpoints {
			if i < 0 {
				r.excludedBy[e.Pod] = spec.ProxyEndpointPortNameMatched
				continue
			}
			target := slice.Ports[i]
			listens := target.Number == scenario.BackendPort || target.Number == scenario.SecondBackendPort
			if r.Backends.Has(e.Pod) || !listens || target.Protocol != port.Protocol || r.Port != 0 && r.Port != target.Number {
				return false
			}
			r.Backends, r.Port, r.endpoints[e.Pod] = r.Backends|1<<e.Pod, target.Number, e
		}
	}
	return true
}

var truePtr, falsePtr = new(true), new(false)

// collectSelected derives the endpoints from the Service's selector, as the EndpointSlice controller does.
func (r *endpointChooser) collectSelected(state *scenario.State, port scenario.Port) {
	v := r.service
	r.excludeAll(spec.ProxySelectorAllLabels)
	r.Port = cmp.Or(port.Target, scenario.BackendPort)
	for b := range scenario.AllPods {
		if !v.Selector.Selects(b) || state.Pods[b] == scenario.Absent {
			continue
		}
		e := scenario.Endpoint{Pod: b, Ready: truePtr, Serving: truePtr, Terminating: falsePtr}
		switch {
		case state.Pods[b] == scenario.Ready && !v.Selector.Unready(b):
		case v.PublishNotReady:
			r.ifWrongSpread = spec.ProxyPublishNotReadyTraffic
		case state.Pods[b] == scenario.Terminating:
			e.Ready, e.Terminating = falsePtr, truePtr
		default:
			e.Ready, e.Serving = falsePtr, falsePtr
		}
		if v.Distribution != "" {
			e.Zones = []int{b % scenario.Nodes}
		}
		if v.Distribution == corev1.ServiceTrafficDistributionPreferSameNode {
			e.Nodes = e.Zones
		}
		r.Backends, r.endpoints[b] = r.Backends|1<<b, e
	}
}

// backendsWhere returns those of r.Backends whose endpoint satisfies match.
func (r *endpointChooser) backendsWhere(match func(e *scenario.Endpoint) bool) (set Set) {
	for b := range r.endpoints {
		if r.Backends.Has(b) && match(&r.endpoints[b]) {
			set |= 1 << b
		}
	}
	return set
}

// keepBackends narrows r.Backends to set, and records why as the requirement that rules out the others.
func (r *endpointChooser) keepBackends(set Set, why spec.ID) {
	for b := range r.excludedBy {
		if r.Backends.Has(b) && !set.Has(b) {
			r.excludedBy[b] = why
		}
	}
	r.Backends = set
}

// keepLocal applies a Local traffic policy. It returns false if the outcome is unspecified.
func (r *endpointChooser) keepLocal() bool {
	if r.backendsWhere(func(e *scenario.Endpoint) bool { return e.Node == scenario.NoNode }) != 0 {
		r.Premise = spec.ProxyEndpointWithoutNodeRemote
		if r.NodelessEndpoints == "" {
			return false
		}
	}
	local := r.backendsWhere(r.isLocal)
	others, drops := spec.ProxyInternalLocalNodeEndpoints, spec.ProxyInternalLocalDrops
	if r.probe.To != scenario.ToClusterIP {
		others, drops = spec.ProxyExternalLocalNodeEndpoints, spec.ProxyExternalLocalDrops
		// Without source NAT, a backend that is really on another node has no route back through this one.
		if local&r.backendsWhere(func(e *scenario.Endpoint) bool { return !r.onClientNode(e.Pod) }) != 0 {
			return false
		}
	}
	if local&r.backendsWhere(func(e *scenario.Endpoint) bool { return isReady(e) || isDraining(e) }) == 0 {
		others = drops
	}
	r.keepBackends(local, others)
	return true
}

func (r *endpointChooser) onClientNode(backend int) bool {
	node := backend % scenario.Nodes
	return node == r.probe.Node || r.TwoNodes && node > 0 && r.probe.Node > 0
}

func (r *endpointChooser) isLocal(e *scenario.Endpoint) bool {
	switch e.Node {
	case scenario.OwnNode:
		return r.onClientNode(e.Pod)
	case scenario.OtherNode:
		return r.onClientNode(e.Pod + 1)
	}
	return e.Node == scenario.NoNode && r.NodelessEndpoints == "local"
}

// nearestBackends returns the backends that a proxy prefers if it derives trafficDistribution from the endpoints' locations, which it may do without
// the controller's hints. hinted means that some endpoint has hints.
func (r *endpointChooser) nearestBackends(hinted bool) Set {
	if local := r.backendsWhere(r.isLocal); local != 0 && r.service.Distribution == corev1.ServiceTrafficDistributionPreferSameNode {
		return local
	}
	if hinted || r.service.Distribution == "" {
		return 0
	}
	return r.backendsWhere(func(e *scenario.Endpoint) bool { return r.Zones[e.Pod%scenario.Nodes] == r.Zones[r.probe.Node] })
}

func isReady(e *scenario.Endpoint) bool { return e.Ready == nil || *e.Ready }

func isDraining(e *scenario.Endpoint) bool {
	return e.Terminating != nil && *e.Terminating && (e.Serving == nil || *e.Serving)
}

// keepUsable keeps the ready endpoints, or else those that are terminating but serving. It reports whether any is ready.
func (r *endpointChooser) keepUsable(fallback spec.ID) bool {
	if r.backendsWhere(func(e *scenario.Endpoint) bool { return e.Ready == nil }) != 0 {
		r.Premise = cmp.Or(r.Premise, spec.ProxyReadyUnsetUsed)
	}
	ready, draining := r.backendsWhere(isReady), r.backendsWhere(isDraining)
	if ready == 0 && r.backendsWhere(func(e *scenario.Endpoint) bool { return e.Serving == nil || e.Terminating == nil }) != 0 {
		r.Premise = cmp.Or(r.Premise, spec.ProxyConditionUnset)
	}
	r.keepBackends(ready|draining, spec.ProxyUnreadyEndpointAvoided)
	if ready != 0 {
		r.keepBackends(ready, spec.ProxyTerminatingAvoided)
	} else if draining != 0 {
		r.ifNoResponse, r.Each = fallback, false
	}
	return ready != 0
}

// keepHinted applies topology hints to ready endpoints. It returns false if the outcome is unspecified.
func (r *endpointChooser) keepHinted() bool {
	forNodes := r.backendsWhere(func(e *scenario.Endpoint) bool { return len(e.Nodes) > 0 })
	forZones := r.backendsWhere(func(e *scenario.Endpoint) bool { return len(e.Zones) > 0 })
	defer func() { r.preferredBackends = r.nearestBackends(forNodes|forZones != 0) }() // deferred, so that it sees only the backends that the hints allow
	if forNodes|forZones == 0 {
		return true
	}
	sameNode := r.backendsWhere(func(e *scenario.Endpoint) bool { return slices.Contains(e.Nodes, r.probe.Node) })
	sameZone := r.backendsWhere(func(e *scenario.Endpoint) bool {
		return slices.ContainsFunc(e.Zones, func(n int) bool { return n != scenario.Elsewhere && r.Zones[n] == r.Zones[r.probe.Node] })
	})
	byNode, byZone := spec.ProxyTopologyHintsUsed, spec.ProxyTopologyHintsUsed
	if r.service.Selector != "" {
		byNode, byZone = spec.ProxyTrafficDistributionSameNode, spec.ProxyTrafficDistributionSameZone
		if forNodes != 0 {
			byZone = spec.ProxyTrafficDistributionNodeFallsBack
		}
	}
	switch {
	case forNodes == r.Backends && sameNode != 0:
		r.keepBackends(sameNode, byNode)
		r.ifWrongSpread = byNode
	case forZones == r.Backends && sameZone != 0:
		r.keepBackends(sameZone, byZone)
		r.ifWrongSpread = byZone
	default:
		r.ifWrongSpread = spec.ProxyTopologyHintsIncomplete
	}
	// The outcome is specified only if trafficDistribution asks for this kind of hint. Otherwise a proxy may ignore the hints.
	return r.service.Distribution == corev1.ServiceTrafficDistributionPreferSameNode || r.service.Distribution != "" && forNodes == 0
}

func (r *endpointChooser) fillHealthOutcome() bool {
	if !r.keepLocal() {
		return false
	}
	status := http.StatusOK
	if !r.keepUsable(spec.ProxyTerminatingHealthCheckFails) {
		status = http.StatusServiceUnavailable
	}
	r.Behavior = Behavior{Health: status}
	return true
}

// finishOutcome sets the parts of the outcome that do not depend on how the backends were chosen.
func (r *endpointChooser) finishOutcome(local bool) {
	p := r.probe
	if r.Backends == 0 {
		r.Behavior = Behavior{}
		return
	}
	if p.From == scenario.FromBackend && r.Backends.Has(p.Node) {
		r.Premise = cmp.Or(r.Premise, r.hairpinRequirement())
	}
	// With externalTrafficPolicy Local, the API reference promises the Cluster policy for this traffic.
	if v := r.service; v.InternalLocal && !v.ExternalLocal && p.To != scenario.ToClusterIP && !p.From.External() && (r.Premise == "" || isMust(r.Premise)) {
		r.Premise = spec.ProxyInternalLocalFromCluster
	}
	if p.To == scenario.ToExternal && len(r.service.Sources) > 0 {
		r.alsoNeeds, r.ifNoResponse = cmp.Or(r.alsoNeeds, r.ifNoResponse), spec.ProxyLoadBalancerSourceRangesExternalIPs
	}
	timeout := r.service.AffinityTimeout
	r.Session.Lasts = r.service.Affinity && p.From != scenario.FromBalancer && (timeout == 0 || timeout >= lastingTimeout)
	several := r.Backends.Len() > 1
	r.Affinity = r.service.Affinity && several && p.From != scenario.FromBalancer
	if r.Affinity {
		r.ifWrongSpread = spec.ProxyAffinityClientIP
	}
	if r.Affinity && r.Each {
		r.Choices = r.certainBackends().Len()
	}
	if r.Affinity && timeout == scenario.ShortTimeout {
		r.Affinity, r.Expires = false, r.Choices > 1
	}
	r.Each = r.Each && several && !r.service.Affinity && !p.Flow && !p.Brief && !p.SamePort
	switch {
	case !p.From.External() && r.Backends>>scenario.Backends != 0: // the pod network may masquerade traffic to a node
	case p.From == scenario.FromPod && p.To == scenario.ToClusterIP:
		r.KeepsSource, r.ifWrongSource = true, spec.ProxyClientAddressKept
	case local && p.From.External():
		r.KeepsSource, r.ifWrongSource = true, spec.ProxyExternalLocalClientAddress
	}
}

// hairpinRequirement returns the requirement that a backend can reach itself through the Service.
func (r *endpointChooser) hairpinRequirement() spec.ID {
	switch {
	case r.endpoints[r.probe.Node].Node != scenario.OwnNode:
		return spec.ProxyEndpointWithoutNodeRemote
	case r.probe.To != scenario.ToClusterIP:
		return spec.ProxyHairpinDeclared
	}
	return spec.ProxyHairpin
}
