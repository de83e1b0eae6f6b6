package routing

import (
	"context"
	"net/netip"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// startHostNetworkBackends starts a hostNetwork pod on each of the first three nodes. It returns the pods and the port that they all listen on.
func startHostNetworkBackends(ctx context.Context, net *check.Network, app string) ([]candidate.Pod, int) {
	ginkgo.GinkgoHelper()
	number := net.HostPort()
	nodes := []string{net.Node(0), net.Node(1), net.Node(2)}
	return kit.ListeningOn(ctx, net, candidate.Pod{Labels: map[string]string{"app": app}, HostNetwork: true}, []int{number}, nodes[:kit.NodeCount(net)]...), number
}

// hostNetworkBackendCases returns cases that connect from a client pod to each hostNetwork pod, at the IP of its node and the given port.
func hostNetworkBackendCases(net *check.Network, backends []candidate.Pod, number int, clients []candidate.Client) (cases []check.Case) {
	for i, p := range backends {
		cases = append(cases, kit.EachWay(netip.AddrPortFrom(kit.NodeAddress(net, i), uint16(number)), check.AnsweredBy(p), clients[(i+1)%3])...)
	}
	return cases
}

var _ = ginkgo.Describe("every client", func() {
	// If a cluster IP probe fails, the check's own Requirement fails. If a probe to another address fails, the requirement passed to About fails instead.
	everyone := From(kit.InCluster, Outside())
	traffic := kit.InCluster.To(ClusterIP).And(
		everyone.To(EveryNodePort).About(spec.ProxyNodePortReachable), everyone.To(ExternalIP).About(spec.ProxyExternalIPReachable),
		kit.InCluster.To(LoadBalancerIP).About(spec.ProxyLoadBalancerFromCluster), Outside().To(LoadBalancerIP).About(spec.ProxyLoadBalancerReachable))

	engine.Declare(engine.Row{ID: "proxy-every-way-1", Requirement: spec.ProxyEveryWay, Options: engine.Options{check.Long()},
		Title: "routes pods, nodes and external clients to a pod through every Service address", Steps: Steps{
			When("a Service with one endpoint is created", Service("app", Selects(A0), Exposed)).Then(traffic.Gets(AnyOf(A0))),
		}})

	engine.Declare(engine.Row{ID: "proxy-every-way-2", Requirement: spec.ProxyEveryWay, Options: engine.Options{check.Long()},
		Title: "routes pods, nodes and external clients to a hostNetwork pod through every Service address", Steps: Steps{
			When("a Service with a host-network endpoint is created", Service("program", Selects(H1), Exposed)).Then(traffic.Gets(AnyOf(H1))),
		}})

	engine.Declare(engine.Row{ID: "proxy-every-way-local-1", Requirement: spec.ProxyEveryWayLocal, Options: engine.Options{check.MayFail(spec.ProxyExternalLocalFromCluster), check.Long()},
		Title: "routes pods, nodes and external clients to the endpoint's node with externalTrafficPolicy Local", Steps: Steps{
			When("a Service with externalTrafficPolicy Local and one endpoint is created", Service("app", Selects(A0), Exposed, ExternalLocal)).Then(
				kit.InCluster.To(ClusterIP).And(kit.InCluster.To(ExternalIP, LoadBalancerIP).About(spec.ProxyExternalLocalFromCluster),
					Outside(0).To(ExternalIP).About(spec.ProxyExternalIPReachable), Outside(0).To(LoadBalancerIP).About(spec.ProxyLoadBalancerReachable),
					everyone.To(NodePortOn(0))).Gets(AnyOf(A0))),
		}})
})
