package proxy

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

var _ = ginkgo.Describe("type ClusterIP", func() {
	check.It(spec.ProxyClusterIPClusterInternal, "does not expose a ClusterIP Service on node IPs",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, exposed("app"))
			cases := clusterIPCalls(svc, check.AnsweredByEach(pods...), slices.Concat(clients, hosts(net))...)
			for i := range 3 {
				for _, port := range []uint16{exposedPort, check.BackendPort} {
					to := netip.AddrPortFrom(nodeAddress(net, i), port)
					cases = append(cases, eachWay(to, check.NotBy(pods...), check.Outside(net.Node(i)), clients[i], clients[(i+1)%3])...)
				}
			}
			net.Expect(ctx, "the Service is created", cases...)
		})

	served, nodePorts := Pods().To(ClusterIP).Alternating().Gets(EachOf(A0, A1)), From(Outside(), Pods(0)).To(EveryNodePort).Alternating()
	declare(row{ID: "proxy-clusterip-cluster-internal-2", Requirement: spec.ProxyClusterIPClusterInternal, Options: options{check.Claiming(spec.FeatureNodePort)},
		Title: "stops serving node ports when a Service's type changes from NodePort to ClusterIP", Steps: Steps{
			When("the Service is created", Service("app", TypeNodePort, Endpoints(A0, A1))).Then(served, nodePorts.Gets(AnyOf(A0, A1))),
			When("its type becomes ClusterIP", Service("app", TypeClusterIP)).Then(served, nodePorts.Former().Gets(NoneOf(A0, A1))),
		}})
})
