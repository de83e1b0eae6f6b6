package proxy

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// everyPath are calls to the cluster IP from pods and nodes. They are also calls to node ports, the external IP and the load-balancer address
// from outside of the cluster and from a pod, and to node ports from a node. Not among them are those of a node to addresses from outside:
// kube-proxy refuses nothing there, for its chain KUBE-EXTERNAL-SERVICES is of INPUT and FORWARD (pkg/proxy/iptables/proxier.go, v1.37.1, line 365).
func everyPath(net *check.Network, svc *corev1.Service, addresses []netip.Addr, clients []candidate.Client, want check.Want) []check.Case {
	return slices.Concat(
		toClusterIP(svc, want, slices.Concat(clients, hosts(net))...),
		toOutside(addresses, want, check.Outside(net.Node(0)), clients[2]),
		toNodePorts(net, svc, want, check.Outside(net.Node(1)), clients[2], check.Host(net.Node(0))))
}

var _ = ginkgo.Describe("a Service without endpoints", func() {
	traffic := inCluster.To(ClusterIP).And( // see everyPath
		From(Outside(0), Pods(2)).To(ExternalIP, LoadBalancerIP), From(Outside(1), Pods(2), Hosts(0)).To(EveryNodePort).Alternating())
	declare(row{ID: "proxy-no-endpoints-refused-1", Requirement: spec.ProxyNoEndpointsRefused,
		Title: "refuses connections on every address of a Service while it has no endpoints", Steps: Steps{
			When("a Service without endpoints is created", Service("app", Exposed)).Then(traffic.Gets(Refused)),
			When("its first endpoint is added", Service("app", Endpoints(A1))).Then(traffic.Gets(AnyOf(A1))),
			When("its only endpoint is removed", Service("app", Endpoints())).Then(traffic.Gets(Refused)),
			When("an endpoint is added again", Service("app", Endpoints(A1))).Then(traffic.Gets(AnyOf(A1))),
			When("its only EndpointSlice is deleted", DeleteSlice("app", 0)).Then(traffic.Gets(Refused)),
		}})

	check.It(spec.ProxyNoEndpointsRefused, "refuses connections on every address of a Service while its only endpoint is unready",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(1))
			svc, addresses := exposeOutside(ctx, net, "app")
			net.Expect(ctx, "the Service is created", everyPath(net, svc, addresses, clients, check.AnsweredBy(pods...))...)
			net.SetReady(ctx, pods[0], false)
			net.Expect(ctx, "its only endpoint becomes unready", everyPath(net, svc, addresses, clients, check.ConnectionRefused())...)
			net.SetReady(ctx, pods[0], true)
			net.Expect(ctx, "its only endpoint becomes ready", everyPath(net, svc, addresses, clients, check.AnsweredBy(pods...))...)
		})
})
