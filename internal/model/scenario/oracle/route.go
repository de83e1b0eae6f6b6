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
	// endpoints holds the endpoint of each backend in Outcome.Backends, indexed by backend number.
	endpoints [scenario.AllPods]scenario.Endpoint
}

// Reachable maps each kind of Service address, such as a node port, to the requirement that is violated if such an address does not respond.
var Reachable = map[scenario.To]spec.ID{
	scenario.ToClusterIP: spec.ProxyClusterIPReachable, scenario.ToNodePort: spec.ProxyNodePortReachable,
	scenario.ToExternal: spec.ProxyExternalIPReachable, scenario.ToIngress: spec.ProxyLoadBalancerReachable,
	scenario.ToHealth: spec.ProxyHealthCheckLocalEndpoints,
}

// fillOutcome computes c.Outcome for a probe of the given port. It returns false if the outcome is unspecified.
func (c *endpointChooser) fillOutcome(state *scenario.State, port scenario.Port) bool {
	v, p := c.service, c.probe
	c.noResponseRequirement, c.spreadRequirement, c.Each = Reachable[p.To], spec.ProxyEveryEndpointSelected, true
	if port.Protocol == corev1.ProtocolUDP && p.To == scenario.ToHealth {
		c.extraRequirement = spec.ProxyUDPForwarded
	} else if port.Protocol == corev1.ProtocolUDP {
		c.noResponseRequirement = spec.ProxyUDPForwarded
	}
	if !c.collectEndpoints(state, port) {
		return false
	}
	if p.To == scenario.ToHealth {
		return c.fillHealthOutcome()
	}
	local := v.InternalLocal
	if p.To != scenario.ToClusterIP {
		local = v.ExternalLocal && p.From.External()
		switch {
		case v.ExternalLocal && !local && (p.To == scenario.ToNodePort || v.Distribution != ""):
			return false // unspecified: either traffic policy may apply to a node port, and hints may or may not apply
		case v.ExternalLocal && !local:
			c.noResponseRequirement, c.spreadRequirement = spec.ProxyExternalLocalFromCluster, spec.ProxyExternalLocalFromCluster
		}
		if v.Affinity && v.InternalLocal && !p.From.External() {
			return false // unspecified: one affinity entry may have to serve two different sets of endpoints
		}
	}
	switch {
	case p.From == scenario.FromBalancer: // the load balancer chooses a node for each connection
		c.keepUsableBackends(spec.ProxyTerminatingClusterUsed)
		c.Each, c.Premise = false, spec.ProxyLoadBalancerCreated
		if local {
			c.Premise, c.extraRequirement = spec.ProxyLoadBalancerLocal, spec.ProxyHealthCheckLocalEndpoints
		}
	case local:
		if !c.keepLocalBackends() {
			return false
		}
		c.keepUsableBackends(spec.ProxyTerminatingLocalUsed)
	case c.keepUsableBackends(spec.ProxyTerminatingClusterUsed) && !c.keepHintedBackends():
		return false
	}
	c.finishOutcome(local)
	return true
}

// collectEndpoints finds the endpoints of a Service port. It returns false if the outcome is unspecified, for example if a backend is listed twice.
func (c *endpointChooser) collectEndpoints(state *scenario.State, port scenario.Port) bool {
	if c.service.Selector != "" {
		c.collectSelectedEndpoints(state, port)
		return !slices.ContainsFunc(state.Slices, func(l scenario.Slice) bool { return l.Service == c.service.ID })
	}
	c.excludeAllBackends(spec.ProxyEndpointRemoved)
	for _, slice := range state.Slices {
		if slice.Service != c.service.ID || slice.Family != c.probe.Family {
			continue
		}
		i := slices.IndexFunc(slice.Ports, func(p scenario.SlicePort) bool {
			return p.Name == nil && port.Name == "" || p.Name != nil && *p.Name == port.Name
		})
		if i < 0 && c.probe.To == scenario.ToHealth && len(slice.Endpoints) > 0 {
			return false
		}
		for _, e := range slice.Endpoints {
			if i < 0 {
				c.exclusionRequirements[e.Pod] = spec.ProxyEndpointPortNameMatched
				continue
			}
			target := slice.Ports[i]
			listens := target.Number == scenario.BackendPort || target.Number == scenario.SecondBackendPort
			if c.Backends.Has(e.Pod) || !listens || target.Protocol != port.Protocol || c.Port != 0 && c.Port != target.Number {
				return false
			}
			c.Backends, c.Port, c.endpoints[e.Pod] = c.Backends|1<<e.Pod, target.Number, e
		}
	}
	return true
}

var truePtr, falsePtr = new(true), new(false)

// collectSelectedEndpoints derives the endpoints from the Service's selector, as the EndpointSlice controller does.
func (c *endpointChooser) collectSelectedEndpoints(state *scenario.State, port scenario.Port) {
	v := c.service
	c.excludeAllBackends(spec.ProxySelectorAllLabels)
	c.Port = cmp.Or(port.Target, scenario.BackendPort)
	for b := range scenario.AllPods {
		if !v.Selector.Selects(b) || state.Pods[b] == scenario.Absent {
			continue
		}
		e := scenario.Endpoint{Pod: b, Ready: truePtr, Serving: truePtr, Terminating: falsePtr}
		switch {
		case state.Pods[b] == scenario.Ready && !v.Selector.Unready(b):
		case v.PublishNotReady:
			c.spreadRequirement = spec.ProxyPublishNotReadyTraffic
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
		c.Backends, c.endpoints[b] = c.Backends|1<<b, e
	}
}

func (c *endpointChooser) backendsWhere(match func(e *scenario.Endpoint) bool) (set Set) {
	for b := range c.endpoints {
		if c.Backends.Has(b) && match(&c.endpoints[b]) {
			set |= 1 << b
		}
	}
	return set
}

// keepBackends narrows c.Backends to the given set, and records the given requirement as the reason for excluding the other backends.
func (c *endpointChooser) keepBackends(set Set, why spec.ID) {
	for b := range c.exclusionRequirements {
		if c.Backends.Has(b) && !set.Has(b) {
			c.exclusionRequirements[b] = why
		}
	}
	c.Backends = set
}

// keepLocalBackends applies a Local traffic policy. It returns false if the outcome is unspecified.
func (c *endpointChooser) keepLocalBackends() bool {
	if c.backendsWhere(func(e *scenario.Endpoint) bool { return e.Node == scenario.NoNode }) != 0 {
		c.Premise = spec.ProxyEndpointWithoutNodeRemote
		if c.NodelessEndpoints == "" {
			return false
		}
	}
	local := c.backendsWhere(c.isLocal)
	others, drops := spec.ProxyInternalLocalNodeEndpoints, spec.ProxyInternalLocalDrops
	if c.probe.To != scenario.ToClusterIP {
		others, drops = spec.ProxyExternalLocalNodeEndpoints, spec.ProxyExternalLocalDrops
		// Without source NAT, a backend that is really on another node has no route back through this one.
		if local&c.backendsWhere(func(e *scenario.Endpoint) bool { return !c.isOnClientNode(e.Pod) }) != 0 {
			return false
		}
	}
	if local&c.backendsWhere(func(e *scenario.Endpoint) bool { return isReady(e) || isDraining(e) }) == 0 {
		others = drops
	}
	c.keepBackends(local, others)
	return true
}

func (c *endpointChooser) isOnClientNode(backend int) bool {
	node := backend % scenario.Nodes
	return node == c.probe.Node || c.TwoNodes && node > 0 && c.probe.Node > 0
}

func (c *endpointChooser) isLocal(e *scenario.Endpoint) bool {
	switch e.Node {
	case scenario.OwnNode:
		return c.isOnClientNode(e.Pod)
	case scenario.OtherNode:
		return c.isOnClientNode(e.Pod + 1)
	}
	return e.Node == scenario.NoNode && c.NodelessEndpoints == "local"
}

// nearestBackends returns the backends on the client's node or in its zone that trafficDistribution prefers. A proxy may compute these itself, instead of
// following the controller's hints. If some endpoint has hints (the parameter hinted), only the preference for the client's node is considered.
func (c *endpointChooser) nearestBackends(hinted bool) Set {
	if local := c.backendsWhere(c.isLocal); local != 0 && c.service.Distribution == corev1.ServiceTrafficDistributionPreferSameNode {
		return local
	}
	if hinted || c.service.Distribution == "" {
		return 0
	}
	return c.backendsWhere(func(e *scenario.Endpoint) bool { return c.Zones[e.Pod%scenario.Nodes] == c.Zones[c.probe.Node] })
}

func isReady(e *scenario.Endpoint) bool { return e.Ready == nil || *e.Ready }

func isDraining(e *scenario.Endpoint) bool {
	return e.Terminating != nil && *e.Terminating && (e.Serving == nil || *e.Serving)
}

// keepUsableBackends keeps the ready endpoints, or else those that are terminating but serving. It reports whether any is ready.
func (c *endpointChooser) keepUsableBackends(fallback spec.ID) bool {
	if c.backendsWhere(func(e *scenario.Endpoint) bool { return e.Ready == nil }) != 0 {
		c.Premise = cmp.Or(c.Premise, spec.ProxyReadyUnsetUsed)
	}
	ready, draining := c.backendsWhere(isReady), c.backendsWhere(isDraining)
	if ready == 0 && c.backendsWhere(func(e *scenario.Endpoint) bool { return e.Serving == nil || e.Terminating == nil }) != 0 {
		c.Premise = cmp.Or(c.Premise, spec.ProxyConditionUnset)
	}
	c.keepBackends(ready|draining, spec.ProxyUnreadyEndpointAvoided)
	if ready != 0 {
		c.keepBackends(ready, spec.ProxyTerminatingAvoided)
	} else if draining != 0 {
		c.noResponseRequirement, c.Each = fallback, false
	}
	return ready != 0
}

// keepHintedBackends applies topology hints to ready endpoints. It returns false if the outcome is unspecified.
func (c *endpointChooser) keepHintedBackends() bool {
	forNodes := c.backendsWhere(func(e *scenario.Endpoint) bool { return len(e.Nodes) > 0 })
	forZones := c.backendsWhere(func(e *scenario.Endpoint) bool { return len(e.Zones) > 0 })
	defer func() { c.preferredBackends = c.nearestBackends(forNodes|forZones != 0) }() // deferred, so that it sees only the backends that the hints allow
	if forNodes|forZones == 0 {
		return true
	}
	sameNode := c.backendsWhere(func(e *scenario.Endpoint) bool { return slices.Contains(e.Nodes, c.probe.Node) })
	sameZone := c.backendsWhere(func(e *scenario.Endpoint) bool {
		return slices.ContainsFunc(e.Zones, func(n int) bool { return n != scenario.Elsewhere && c.Zones[n] == c.Zones[c.probe.Node] })
	})
	byNode, byZone := spec.ProxyTopologyHintsUsed, spec.ProxyTopologyHintsUsed
	if c.service.Selector != "" {
		byNode, byZone = spec.ProxyTrafficDistributionSameNode, spec.ProxyTrafficDistributionSameZone
		if forNodes != 0 {
			byZone = spec.ProxyTrafficDistributionNodeFallsBack
		}
	}
	switch {
	case forNodes == c.Backends && sameNode != 0:
		c.keepBackends(sameNode, byNode)
		c.spreadRequirement = byNode
	case forZones == c.Backends && sameZone != 0:
		c.keepBackends(sameZone, byZone)
		c.spreadRequirement = byZone
	default:
		c.spreadRequirement, c.partlyHintedBackends = spec.ProxyTopologyHintsIncomplete, cmp.Or(sameNode, sameZone)
	}
	// The outcome is specified only if trafficDistribution asks for this kind of hint. Otherwise a proxy may ignore the hints.
	return c.service.Distribution == corev1.ServiceTrafficDistributionPreferSameNode || c.service.Distribution != "" && forNodes == 0
}

func (c *endpointChooser) fillHealthOutcome() bool {
	if !c.keepLocalBackends() {
		return false
	}
	status := http.StatusOK
	if !c.keepUsableBackends(spec.ProxyTerminatingHealthCheckFails) {
		status = http.StatusServiceUnavailable
	}
	c.Behavior = Behavior{Health: status}
	return true
}

// finishOutcome sets the parts of the outcome that do not depend on how the backends were chosen.
func (c *endpointChooser) finishOutcome(local bool) {
	p := c.probe
	if c.Backends == 0 {
		c.Behavior = Behavior{}
		return
	}
	if c.Backends>>scenario.Backends != 0 { // these backends have only one port, whichever the scenario names
		c.Port = scenario.BackendPort
	}
	if p.From == scenario.FromBackend && c.Backends.Has(p.Node) {
		c.Premise = cmp.Or(c.Premise, c.hairpinRequirement())
	}
	// The documents disagree on whether internalTrafficPolicy governs an in-cluster client of an external address, whatever the other policy is.
	if c.service.InternalLocal && p.To != scenario.ToClusterIP && !p.From.External() && (c.Premise == "" || isMust(c.Premise)) {
		c.Premise = spec.ProxyInternalLocalFromCluster
	}
	if p.To == scenario.ToExternal && len(c.service.Sources) > 0 {
		c.extraRequirement, c.noResponseRequirement = cmp.Or(c.extraRequirement, c.noResponseRequirement), spec.ProxyLoadBalancerSourceRangesExternalIPs
	}
	timeout := c.service.AffinityTimeout
	c.Session.Lasts = c.service.Affinity && p.From != scenario.FromBalancer && (timeout == 0 || timeout >= minLastingTimeout)
	several := c.Backends.Len() > 1
	c.Affinity = c.service.Affinity && several && p.From != scenario.FromBalancer
	if c.Affinity {
		c.spreadRequirement = spec.ProxyAffinityClientIP
	}
	if c.Affinity && c.Each {
		c.Choices = c.guaranteedBackends().Len()
	}
	if c.Affinity && timeout == scenario.ShortTimeout {
		c.Affinity, c.Expires = false, c.Choices > 1
	}
	c.Each = c.Each && several && !c.service.Affinity && !p.Flow && !p.Brief && !p.SamePort
	switch {
	case !p.From.External() && c.Backends>>scenario.Backends != 0: // expect no particular source IP: traffic to a host-network backend may be masqueraded
	case p.From == scenario.FromPod && p.To == scenario.ToClusterIP:
		c.KeepsSource, c.sourceIPRequirement = true, spec.ProxyClientAddressKept
	case local && p.From.External():
		c.KeepsSource, c.sourceIPRequirement = true, spec.ProxyExternalLocalClientAddress
	}
}

// hairpinRequirement returns the requirement that a backend can reach itself through the Service.
func (c *endpointChooser) hairpinRequirement() spec.ID {
	switch {
	case c.endpoints[c.probe.Node].Node != scenario.OwnNode:
		return spec.ProxyEndpointWithoutNodeRemote
	case c.probe.To != scenario.ToClusterIP:
		return spec.ProxyHairpinDeclared
	}
	return spec.ProxyHairpin
}
