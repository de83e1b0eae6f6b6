package coverage

import (
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Example is a check whose rows are written by hand, in the syntax of plan.txt.
type Example struct {
	Requirement spec.ID
	Title       string
	Needs       []spec.Capability
	Rows        []string
}

// everyNode returns the probes of a row: both ports of an address, from a kind of client on or through each node.
func everyNode(from scenario.From, to scenario.To) string {
	var r Row
	for n := range 2 * scenario.Nodes {
		p := scenario.Probe{From: from, Node: n / 2, To: to, Port: n % 2, Family: 4}
		if to == scenario.ToNodePort {
			p.At = p.Node
		}
		r.probes = append(r.probes, p)
	}
	return strings.TrimPrefix(r.String(), defaults)
}

const (
	withIngress   = "spec.type=LoadBalancer status.loadBalancer.ingress.ip=one endpoints.addresses=all "
	closeAndLocal = "spec.selector=all spec.trafficDistribution=PreferClose spec.externalTrafficPolicy=Local"
)

var routed = []spec.Capability{spec.RoutedClient}

// Examples show single requirements from every node.
var Examples = []Example{
	{spec.ProxyExternalLocalClusterIPType, "applies externalTrafficPolicy Local to the external IP of a Service of type ClusterIP", routed, []string{
		"spec.externalIPs=one spec.externalTrafficPolicy=Local" + everyNode(scenario.FromOutside, scenario.ToExternal),
	}},
	{spec.ProxyLoadBalancerWithoutNodePorts, "serves a load balancer IP when allocateLoadBalancerNodePorts is false", routed, []string{
		withIngress + "spec.allocateLoadBalancerNodePorts=false" + everyNode(scenario.FromOutside, scenario.ToIngress),
		withIngress + "spec.allocateLoadBalancerNodePorts=false spec.externalTrafficPolicy=Local" + everyNode(scenario.FromOutside, scenario.ToIngress),
	}},
	{spec.ProxyLoadBalancerIPModeVIP, "serves a load balancer IP with ipMode VIP on every node", routed, []string{
		withIngress + "status.loadBalancer.ingress.ipMode=VIP" + everyNode(scenario.FromOutside, scenario.ToIngress),
	}},
	{spec.ProxyUnreadyEndpointAvoided, "sends no traffic to an endpoint that a manually created EndpointSlice marks not ready", nil, []string{
		"endpoints.conditions.ready=false" + everyNode(scenario.FromPod, scenario.ToClusterIP) + "; host 0 clusterIP 0 0 4",
		"endpoints.conditions.ready=false endpoints.conditions.serving=unset endpoints.conditions.terminating=unset | pod 0 clusterIP 0 0 4",
	}},
	{spec.ProxyPublishNotReadyTraffic, "sends traffic to unready pods with publishNotReadyAddresses", nil, []string{
		"spec.selector=back spec.publishNotReadyAddresses=true | pod 0 clusterIP 0 0 4; pod 0 clusterIP 0 1 4",
		"spec.selector=back | pod 0 clusterIP 0 0 4; pod 0 clusterIP 0 1 4",
	}},
	{spec.ProxyTrafficDistributionLocalFirst, "gives internalTrafficPolicy Local precedence over trafficDistribution", nil, []string{
		"spec.selector=all spec.trafficDistribution=PreferClose spec.internalTrafficPolicy=Local" + everyNode(scenario.FromPod, scenario.ToClusterIP),
	}},
	{spec.ProxyTrafficDistributionLocalFirst, "gives externalTrafficPolicy Local precedence over trafficDistribution", nil, []string{
		"spec.type=NodePort " + closeAndLocal + everyNode(scenario.FromOutside, scenario.ToNodePort),
		withIngress + "spec.externalIPs=one " + closeAndLocal + " | outside 0 externalIP 0 0 4; outside 1 load-balancer 0 1 4",
	}},
	{spec.ProxyLoadBalancerSourceRanges, "enforces loadBalancerSourceRanges with externalTrafficPolicy Local", routed, []string{
		withIngress + "spec.externalTrafficPolicy=Local spec.loadBalancerSourceRanges=external-client" + everyNode(scenario.FromOutside, scenario.ToIngress) +
			"; outside-other 0 load-balancer 0 0 4; outside-other 0 load-balancer 0 1 4",
	}},
	{spec.ProxyNodePortReachable, "routes external clients to a hostNetwork pod through the node port of every node", nil, []string{
		"spec.type=NodePort endpoints.addresses=other-nodes backends=host-network" + everyNode(scenario.FromOutside, scenario.ToNodePort) + "; host 0 nodePort 0 0 4",
		"spec.type=NodePort spec.externalTrafficPolicy=Local backends=host-network | outside 0 nodePort 0 0 4; outside 1 nodePort 1 1 4",
	}},
}
