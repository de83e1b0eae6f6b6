package coverage

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// endpointStates lists combinations of endpoint conditions: for backend 0, and for the other backends. Backends 0 and 3 are on node 0.
var endpointStates = []struct {
	first, others scenario.Endpoint
	// publishNotReady sets publishNotReadyAddresses, with which the controller marks terminating Pods as ready.
	publishNotReady bool
	needs           spec.ID
}{
	{first: endpointWith(false, false, false), others: readyEndpoint(), needs: spec.ProxyUnreadyEndpointAvoided},
	{first: endpointWith(false, true, true), others: endpointWith(false, false, true), needs: spec.ProxyTerminatingLocalUsed},
	{first: endpointWith(true, false, true), others: endpointWith(true, false, true), publishNotReady: true, needs: spec.ProxyPublishNotReadyTraffic},
}

func endpointWith(ready, serving, terminating bool) scenario.Endpoint {
	return scenario.Endpoint{Ready: &ready, Serving: &serving, Terminating: &terminating}
}

// endpointRoutings lists the combinations of trafficDistribution and internalTrafficPolicy to test.
var endpointRoutings = []struct {
	distribution string
	local        bool
	needs        []spec.ID
}{
	{distribution: "PreferClose", needs: requirements(spec.ProxyTrafficDistributionSameZone)},
	{distribution: corev1.ServiceTrafficDistributionPreferSameNode, needs: requirements(spec.ProxyTrafficDistributionSameNode)},
	{distribution: corev1.ServiceTrafficDistributionPreferSameNode, local: true, needs: requirements(spec.ProxyTrafficDistributionSameNode, spec.ProxyInternalLocalNodeEndpoints)},
}

// ConditionsWithHints returns a scenario for each supported combination of endpoint conditions and topology hints, and the total number of
// combinations. The pairwise scenarios miss these, because no single probe depends on both values. TCP and UDP are probed in each supported IP family.
func ConditionsWithHints(supported func(needs []spec.ID) bool) (scenarios []scenario.Scenario, total int) {
	for _, state := range endpointStates {
		for _, routing := range endpointRoutings {
			if !supported(routing.needs) || !supported(requirements(state.needs)) {
				continue
			}
			d, _ := chosenValues{}.draft(nil)
			d.Distribution, d.InternalLocal, d.PublishNotReady, d.pods = routing.distribution, routing.local, state.publishNotReady, []int{0, 1, 2, 3}
			if supported(requirements(spec.ProxyDualStackAddresses)) {
				d.Families = "46"
			}
			d.editEndpoint = func(e *scenario.Endpoint, node int) {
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
			s := d.buildState(d.IPFamilies())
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
