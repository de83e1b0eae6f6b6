package endpoints

import (
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// setTopologyHints sets the topology hints that the Service requests. The argument holds all of the Service's endpoints in one IP family.
func (t *reconciler) setTopologyHints(all []*discoveryv1.Endpoint) {
	if isTopologyModeAuto.In(t.book).Do(t.Service) {
		setAutoModeHints.In(t.book).Do(t, all)
		return
	}
	var distribute hintRule
	switch ptr.Deref(t.Service.Spec.TrafficDistribution, "") {
	case corev1.ServiceTrafficDistributionPreferClose:
		distribute = preferCloseHints.In(t.book).Do
	case corev1.ServiceTrafficDistributionPreferSameZone:
		distribute = sameZoneHints.In(t.book).Do
	case corev1.ServiceTrafficDistributionPreferSameNode:
		distribute = sameNodeHints.In(t.book).Do
	default:
		return
	}
	for _, e := range all {
		if !*e.Conditions.Ready {
			continue
		}
		if hints := distribute(t, all, e); hints.ForZones != nil || hints.ForNodes != nil {
			e.Hints = &hints
		}
	}
}

// Rules for the hints that trafficDistribution asks for.
var (
	preferCloseHints = rulebook.Rule(registry, "endpoints-hints-of-prefer-close", zoneHints, spec.ProxyTrafficDistributionSameZone)
	sameZoneHints    = rulebook.Rule(registry, "endpoints-hints-of-prefer-same-zone", zoneHints, spec.ProxyTrafficDistributionSameZone)

	// A node hint comes with a zone hint, as a fallback for clients whose node has no endpoint.
	sameNodeHints = rulebook.Rule(registry, "endpoints-hints-of-prefer-same-node", func(t *reconciler, all []*discoveryv1.Endpoint, e *discoveryv1.Endpoint) discoveryv1.EndpointHints {
		return discoveryv1.EndpointHints{ForZones: zoneHints(t, all, e).ForZones, ForNodes: nodeHints(t, all, e).ForNodes}
	}, spec.ProxyTrafficDistributionSameNode, spec.ProxyTrafficDistributionNodeFallsBack)

	zoneForHint = rulebook.Rule(registry, "endpoints-hint-for-own-zone", func(_ []*discoveryv1.Endpoint, e *discoveryv1.Endpoint) *string {
		return e.Zone
	}, spec.ProxyTrafficDistributionSameZone)
)

func zoneHints(t *reconciler, all []*discoveryv1.Endpoint, e *discoveryv1.Endpoint) (hints discoveryv1.EndpointHints) {
	if zone := zoneForHint.In(t.book).Do(all, e); zone != nil {
		hints.ForZones = []discoveryv1.ForZone{{Name: *zone}}
	}
	return hints
}

func nodeHints(_ *reconciler, _ []*discoveryv1.Endpoint, e *discoveryv1.Endpoint) (hints discoveryv1.EndpointHints) {
	if e.NodeName != nil {
		hints.ForNodes = []discoveryv1.ForNode{{Name: *e.NodeName}}
	}
	return hints
}

// Rules for the topology-mode annotation (KEP-2433).
var (
	// The value Auto distributes hints by each zone's share of CPU, and takes precedence over trafficDistribution.
	isTopologyModeAuto = rulebook.Rule(registry, "endpoints-topology-mode-first", func(svc *corev1.Service) bool {
		mode, ok := svc.Annotations[corev1.DeprecatedAnnotationTopologyAwareHints]
		if !ok {
			mode = svc.Annotations[corev1.AnnotationTopologyMode]
		}
		return mode == "Auto" || mode == "auto"
	}, spec.ProxyTopologyModeFirst)

	setAutoModeHints = rulebook.Rule(registry, "endpoints-hints-by-cpu", setHintsByCPUShare, spec.ProxyTopologyModeAuto)

	// Auto mode needs at least as many endpoints as zones. spareEndpoints is how many remain once each zone has enough to avoid overload.
	hasEnoughEndpointsForHints = rulebook.Rule(registry, "endpoints-enough-for-hints", func(endpoints, zones, spareEndpoints int) bool {
		return endpoints >= zones && spareEndpoints >= 0
	}, spec.ProxyTopologyModeAuto)
)

// maxOverloadRatio is how far an endpoint's traffic may exceed an even share, as a fraction. Above this limit, no hints are set (KEP-2433).
const maxOverloadRatio = 0.2

// setHintsByCPUShare assigns ready endpoints to each zone in proportion to its share of CPU, using the zone's own endpoints first.
// It sets no hints if a zone would be overloaded, or if zone or CPU information is missing.
func setHintsByCPUShare(t *reconciler, all []*discoveryv1.Endpoint) {
	var ready []*discoveryv1.Endpoint
	for _, e := range all {
		if *e.Conditions.Ready {
			if e.Zone == nil {
				return
			}
			ready = append(ready, e)
		}
	}
	share := t.cpuShareByZone()
	if len(share) < 2 {
		return
	}
	zones := make([]string, 0, len(share))
	for zone := range share {
		zones = append(zones, zone)
	}
	slices.Sort(zones)
	// Give each zone the fewest endpoints that avoid overload. Then give the rest to the zones that are furthest below their CPU share.
	quota, left := map[string]int{}, len(ready)
	for _, zone := range zones {
		quota[zone] = int(math.Ceil(share[zone] * float64(len(ready)) / (1 + maxOverloadRatio)))
		left -= quota[zone]
	}
	if !hasEnoughEndpointsForHints.In(t.book).Do(len(ready), len(share), left) {
		return
	}
	for ; left > 0; left-- {
		neediest := slices.MaxFunc(zones, func(a, b string) int {
			lackA, lackB := share[a]*float64(len(ready))-float64(quota[a]), share[b]*float64(len(ready))-float64(quota[b])
			switch {
			case lackA < lackB:
				return -1
			case lackA > lackB:
				return 1
			}
			return 0
		})
		quota[neediest]++
	}
	var spare []*discoveryv1.Endpoint
	for _, e := range ready {
		if quota[*e.Zone] > 0 {
			quota[*e.Zone]--
			e.Hints = &discoveryv1.EndpointHints{ForZones: []discoveryv1.ForZone{{Name: *e.Zone}}}
		} else {
			spare = append(spare, e)
		}
	}
	for _, e := range spare {
		for _, zone := range zones {
			if quota[zone] > 0 {
				quota[zone]--
				e.Hints = &discoveryv1.EndpointHints{ForZones: []discoveryv1.ForZone{{Name: zone}}}
				break
			}
		}
	}
}

// cpuShareByZone returns each zone's share of the allocatable CPU of ready worker nodes, or nil if a node lacks a zone or CPU.
func (t *reconciler) cpuShareByZone() map[string]float64 {
	milli, total := map[string]float64{}, 0.0
	for _, node := range t.Nodes() {
		if !isNodeReady(node) || hasControlPlaneLabel(node) {
			continue
		}
		zone, cpu := node.Labels[corev1.LabelTopologyZone], float64(node.Status.Allocatable.Cpu().MilliValue())
		if zone == "" || cpu == 0 {
			return nil
		}
		milli[zone] += cpu
		total += cpu
	}
	for zone := range milli {
		milli[zone] /= total
	}
	return milli
}

func isNodeReady(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// hasControlPlaneLabel reports whether the node is a control plane node, where no workloads are expected.
func hasControlPlaneLabel(node *corev1.Node) bool {
	_, is := node.Labels["node-role.kubernetes.io/control-plane"]
	return is
}

// ConcernsTopology reports whether a change of a node can change zones or hints of endpoints.
func ConcernsTopology(before, after *corev1.Node) bool {
	return before.Labels[corev1.LabelTopologyZone] != after.Labels[corev1.LabelTopologyZone] || isNodeReady(before) != isNodeReady(after) ||
		hasControlPlaneLabel(before) != hasControlPlaneLabel(after) || !before.Status.Allocatable.Cpu().Equal(*after.Status.Allocatable.Cpu())
}
