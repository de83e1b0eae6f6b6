package coverage

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// endpointStates are the conditions of backend 0 and of all other backends. Backends 0 and 3 are on the client's node.
var endpointStates = []struct {
	first, others scenario.Endpoint
	// published sets publishNotReadyAddresses. The controller then gives terminating Pods these conditions.
	published bool
	needs     spec.ID
}{
	{first: conditions(false, false, false), others: readyEndpoint(), needs: spec.ProxyUnreadyEndpointAvoided},
	{first: conditions(false, true, true), others: conditions(false, false, true), needs: spec.ProxyTerminatingLocalUsed},
	{first: conditions(true, false, true), others: conditions(true, false, true), published: true, needs: spec.ProxyPublishNotReadyTraffic},
}

func conditions(ready, serving, terminating bool) scenario.Endpoint {
	return scenario.Endpoint{Ready: &ready, Serving: &serving, Terminating: &terminating}
}

// endpointRoutings are the ways in which a Service prefers some endpoints.
var endpointRoutings = []struct {
	distribution string
	local        bool
	needs        []spec.ID
}{
	{distribution: "PreferClose", needs: needs(spec.ProxyTrafficDistributionSameZone)},
	{distribution: corev1.ServiceTrafficDistributionPreferSameNode, needs: needs(spec.ProxyTrafficDistributionSameNode)},
	{distribution: corev1.ServiceTrafficDistributionPreferSameNode, local: true, needs: needs(spec.ProxyTrafficDistributionSameNode, spec.ProxyInternalLocalNodeEndpoints)},
}

// ConditionsWithHints returns a scenario for each endpoint state under each kind of hint, probed with both protocols
// and IP families. Pairwise coverage misses these, because no single probe depends on both values. It omits unsupported
// scenarios, and total counts all of them, supported or not.
func ConditionsWithHints(supported func(needs []spec.ID) bool) (scenarios []scenario.Scenario, total int) {
	for _, state := range endpointStates {
		for _, routing := range endpointRoutings {
			if !supported(routing.needs) || !supported(needs(state.needs)) {
				continue
			}
			d, _ := assignment{}.draft(nil)
			d.Distribution, d.InternalLocal, d.PublishNotReady, d.pods = routing.distribution, routing.local, state.published, []int{0, 1, 2, 3}
			if supported(needs(spec.ProxyDualStackAddresses)) {
				d.Families = "46"
			}
			d.hint = func(e *scenario.Endpoint, node int) {
				pod := e.Pod
				*e = state.others
				if pod == 0 {
					*e = state.first
				}
				e.Pod, e.Zones = pod, []int{node}
				if routing.distribution == corev1.ServiceTrafficDistributionPreferSameNode {
					e.Nodes = e.Zones
				}
			}
			s := d.state(d.IPFamilies())
			for _, family := range d.IPFamilies() {
				for port := range d.Ports {
					s.Probes = append(s.Probes, scenario.Probe{From: scenario.FromPod, To: scenario.ToClusterIP, Port: port, Family: family})
				}
			}
			scenarios = append(scenarios, scenario.Scenario{States: []scenario.State{s}})
		}
	}
	return scenarios, len(endpointStates) * len(endpointRoutings)
}
