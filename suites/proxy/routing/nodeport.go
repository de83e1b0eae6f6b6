package routing

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

var _ = ginkgo.Describe("a node port", func() {
	engine.Declare(engine.Row{ID: "proxy-nodeport-reachable-1", Requirement: spec.ProxyNodePortReachable,
		Title: "routes node port traffic from external clients, pods and nodes to the Service's endpoints", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1), TypeNodePort)).Then(
				Outside().To(EveryNodePort).Alternating().Gets(EachOf(A0, A1)), kit.InCluster.To(EveryNodePort).Alternating().Gets(AnyOf(A0, A1))),
		}})

	engine.Declare(engine.Row{ID: "proxy-nodeport-reachable-2", Requirement: spec.ProxyNodePortReachable,
		Title: "routes each node port to the targetPort of its own Service port", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1), TypeNodePort, kit.FourPorts)).Then(Outside(2).To(NodePort).Gets(AnyOf(A0, A1).OnTargetPort())),
		}})

	check.It(spec.ProxyNodePortEveryNode, "serves a node port on every node, including nodes without endpoints",
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0))
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
			var cases []check.Case
			for i, n := range net.Nodes() {
				cases = append(cases, kit.EachWay(kit.OnNode(net, i, svc), check.AnsweredBy(pods...), check.Outside(n.Name))[0],
					kit.EachWay(kit.OnNodePort(net, i, svc, 1), check.AnsweredBy(pods...), check.Outside(n.Name))[1])
			}
			net.Expect(ctx, "the Service is created", cases...)
		})

	traffic := Pods(0, 2).To(ClusterIP).And(Outside(0, 2).To(EveryNodePort)).Alternating()
	engine.Declare(engine.Row{ID: "proxy-nodeport-same-endpoints-1", Requirement: spec.ProxyNodePortSameEndpoints,
		Title: "routes a node port and the cluster IP to the same endpoints as these change", Steps: Steps{
			When("the Service is created", Service("app", TypeNodePort, Endpoints(A0, A1))).Then(traffic.Gets(EachOf(A0, A1))),
			When("an endpoint is replaced", Service("app", Endpoints(A1, A2))).Then(traffic.Gets(EachOf(A1, A2))),
		}})

	// No document says which Service gets the traffic while both have the address, so that is not tested.
	check.It(spec.ProxyNodePortEveryNode, "serves a node port again after another Service had it, on that node's address, as an external IP and port",
		check.Claiming(spec.FeatureExternalIPs), check.Disruptive("it uses the address of a node as an external IP"),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0))
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
			to, served := kit.OnNode(net, 1, svc), check.AnsweredBy(pods...)
			cases := []check.Case{{From: check.Outside(net.Node(1)), To: to, Want: served}, {From: net.ClientPod(ctx, net.Node(1)), To: to, Want: served}}
			net.Expect(ctx, "the Service is created", cases...)
			// Expose would make later cases count the node's address as an external IP.
			rival := net.Create(ctx, check.Service("rival", kit.WithoutSelector(), kit.OnExternalIPs(to.Addr()),
				check.WithPorts(check.Port("tcp", corev1.ProtocolTCP, int32(to.Port()), check.BackendPort))))
			if !rival.Accepted() {
				check.LeaveUnjudged("", "the API server rejects the address of a node as an external IP: %s", rival)
			}
			kit.Settled(ctx, net, check.Host(net.Node(1)))
			net.Unexpose(ctx, rival.Service.Name)
			net.Expect(ctx, "another Service with that node port as its external IP and port is created and deleted",
				append(cases, kit.CaughtUp(ctx, net, check.Host(net.Node(1)))...)...)
		})

	check.It(spec.ProxyNodePortLoopbackDeclared, "serves node ports on the loopback address, or does not, as declared",
		func(ctx context.Context, net *check.Network) {
			declared := net.Declared(spec.NodePortLoopback)
			if net.PrimaryFamily() != corev1.IPv4Protocol {
				check.NeedOtherServiceCIDR("(IPv4)", "the check uses the IPv4 loopback address")
			}
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
			loopback, served := kit.OnLoopback(uint16(svc.Spec.Ports[0].NodePort)), declared == "served"
			if declared == "" { // without a declaration, expect every node to behave like the first one
				kit.Settled(ctx, net, check.Host(net.Node(0)))
				first := net.Send(ctx, candidate.Probe{From: check.Host(net.Node(0)), To: loopback, Protocol: corev1.ProtocolTCP, Count: 3})[0]
				served = !check.NotBy(pods...).Met(first)
			}
			want := kit.TurnedAway()
			if served {
				want = check.AnsweredBy(pods...)
			}
			// The node IP is the control: it shows that the node serves the Service.
			cases := kit.ToNodePorts(net, svc, check.AnsweredBy(pods...), check.Host(net.Node(0)), check.Host(net.Node(2)))
			for _, i := range []int{0, 2} {
				cases = append(cases, check.Case{From: check.Host(net.Node(i)), To: loopback, Want: want})
			}
			net.Expect(ctx, "the Service is created", cases...)
			if declared == "" {
				kit.NeedDeclared(net, spec.NodePortLoopback)
			}
		})

	engine.Declare(engine.Row{ID: "proxy-nodeport-clusterip-1", Requirement: spec.ProxyNodePortClusterIP,
		Title: "serves the cluster IP of a NodePort Service", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1), TypeNodePort)).Then(kit.InCluster.To(ClusterIP).Alternating().Gets(EachOf(A0, A1))),
		}})
})
