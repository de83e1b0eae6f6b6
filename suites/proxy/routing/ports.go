package routing

import (
	"context"
	"fmt"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/model/scenario"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

func wantResponseOnPort(port int, pods ...candidate.Pod) check.Want {
	return check.AllOf(check.AnsweredBy(pods...), check.OnPort(port))
}

var _ = ginkgo.Describe("the ports of a Service", func() {
	traffic := From(Pods(0, 2), Hosts(1)).To(ClusterIP)
	engine.Declare(engine.Row{ID: "proxy-captures-port-1", Requirement: spec.ProxyCapturesPort,
		Title: "forwards only the Service's own ports on its cluster IP", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1), TypeNodePort)).Then(
				traffic.Alternating().Gets(EachOf(A0, A1)), traffic.UnusedPorts(DefaultPort+1, check.BackendPort, FirstNodePort).Gets(NoAnswer)),
		}})

	check.It(spec.ProxyHostPortsHidden, "does not expose the ports of host processes on a cluster IP",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			programs, number := startHostNetworkBackends(ctx, net, "program")
			svc := net.Expose(ctx, kit.Exposed("app"))
			inside := append(clients, kit.Hosts(net)...)
			net.Expect(ctx, "host processes listen on the nodes", append(hostNetworkBackendCases(net, programs, number, clients), kit.ToClusterIP(svc, check.AnsweredBy(pods...), inside...)...)...)
			net.Expect(ctx, "the Service is created", kit.Once(kit.EachWay(check.ServiceAddress(svc, int32(number)), check.NotBy(append(programs, pods...)...), inside...))...)
		})

	engine.Declare(engine.Row{ID: "proxy-captures-port-2", Requirement: spec.ProxyCapturesPort, Options: engine.Options{check.Claiming(spec.FeatureUDP)},
		Title: "forwards only the protocol that a Service port specifies", Steps: Steps{
			When("Services with one port are created", Service("tcp", Selects(A0, A1), Ports(TCP("", 80, 8080))), Service("udp", Selects(A0, A1), Ports(UDP("", 80, 8080)))).Then(
				traffic.Of("tcp", "udp").Gets(AnyOf(A0, A1)),
				traffic.Of("tcp").UnusedProtocol(corev1.ProtocolUDP).Gets(NoAnswer), traffic.Of("udp").UnusedProtocol(corev1.ProtocolTCP).Gets(NoAnswer)),
		}})

	engine.Declare(engine.Row{ID: "proxy-captures-protocol-1", Requirement: spec.ProxyCapturesProtocol,
		Title: "routes TCP and UDP ports with the same number to their own targetPort", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1), TypeNodePort, ExternalIPs(0), Ports(TCP("tcp", 53, 8080), UDP("udp", 53, 9090)))).Then(
				From(Pods(), Hosts(2)).To(ClusterIP).And(Outside(0, 2).To(NodePort), Outside(2).To(ExternalIP)).Gets(AnyOf(A0, A1).OnTargetPort())),
		}})

	served, ignored := Pods().To(ClusterIP).Gets(AnyOf(A0, A1)), Pods().To(ClusterIP).Gets(NoneOf(A0, A1))
	engine.Declare(engine.Row{ID: "proxy-captures-port-5", Requirement: spec.ProxyCapturesPort, Options: engine.Options{check.Claiming(spec.FeatureUDP)},
		Title: "applies an update of a Service port's protocol from TCP to UDP and back", Steps: Steps{
			When("the Service is created", Service("app", Endpoints(A0, A1), Ports(TCP("app", 80, 8080)))).Then(served, ignored.UnusedProtocol(corev1.ProtocolUDP)),
			When("the protocol of the port becomes UDP", Service("app", Ports(UDP("app", 80, 8080)))).Then(served, ignored.UnusedProtocol(corev1.ProtocolTCP)),
			When("the protocol of the port becomes TCP", Service("app", Ports(TCP("app", 80, 8080)))).Then(served, ignored.UnusedProtocol(corev1.ProtocolUDP)),
		}})

	engine.Declare(engine.Row{ID: "proxy-ports-independent-1", Requirement: spec.ProxyPortsIndependent,
		Title: "routes each port of a multi-port Service to its own targetPort", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1), kit.FourPorts)).Then(From(Pods(), Hosts(2)).To(ClusterIP).Gets(AnyOf(A0, A1).OnTargetPort())),
		}})

	engine.Declare(engine.Row{ID: "proxy-target-port-number-1", Requirement: spec.ProxyTargetPortNumber, Options: engine.Options{check.Also(spec.ProxyCapturesPort)},
		Title: "routes to the new targetPort and stops serving removed ports when a Service's ports change", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1), TypeNodePort, kit.FourPorts)).Then(
				Pods(0).To(ClusterIP).Gets(AnyOf(A0, A1).OnTargetPort())).Deciding(spec.ProxyTargetPortNumber),
			When("two ports are removed and one gets a different targetPort", Service("app", Ports(TCP("p0", 80, 9092), UDP("p1", 81, 9090)))).Then(
				Pods(0).To(ClusterIP).And(Outside(2).To(NodePort).Port(0)).Gets(AnyOf(A0, A1).OnTargetPort()),
				Pods(0).To(ClusterIP).Port(2).And(Pods(2).To(ClusterIP).Port(3)).Former().Gets(NoneOf(A0, A1)).About(spec.ProxyCapturesPort)).Deciding(spec.ProxyTargetPortNumber),
		}})

	check.It(spec.ProxyTargetPortNumber, "routes to a numeric targetPort, or to the Service's port number when targetPort is unset",
		func(ctx context.Context, net *check.Network) {
			pods := kit.Listening(ctx, net, "app", []int{80, check.BackendPort, 9090}, net.Node(0), net.Node(1))
			clients := append(kit.ClientPods(ctx, net), check.Host(net.Node(0)))
			same := net.Expose(ctx, check.Service("same", kit.Selecting("app"), check.WithPorts(check.Port("", corev1.ProtocolTCP, 9090, 0))))
			other := net.Expose(ctx, check.Service("other", kit.Selecting("app"), check.WithPorts(check.Port("", corev1.ProtocolTCP, 80, check.BackendPort))))
			var cases, changed []check.Case
			for _, c := range clients {
				cases = append(cases,
					check.Case{From: c, To: check.ServiceAddress(same, 9090), Want: wantResponseOnPort(9090, pods...)},
					check.Case{From: c, To: check.ServiceAddress(other, 80), Want: wantResponseOnPort(check.BackendPort, pods...)})
				changed = append(changed, check.Case{From: c, To: check.ServiceAddress(other, 80), Want: wantResponseOnPort(9090, pods...)})
			}
			net.Expect(ctx, "Services are created", cases...)
			net.Change(ctx, other.Name, `{"spec":{"ports":[{"port":80,"targetPort":9090}]}}`)
			net.Expect(ctx, "targetPort is changed", changed...)
		})

	var ports []scenario.Port
	for i, name := range []string{"http", "https", "kubernetes.io/h2c", "kubernetes.io/ws", "conformance.example.com/unknown", "no-such-protocol"} {
		ports = append(ports, scenario.Port{Name: fmt.Sprint("p", i), Protocol: corev1.ProtocolTCP, Number: int32(80 + i), AppProtocol: name})
	}
	engine.Declare(engine.Row{ID: "proxy-app-protocol-forwarded-1", Requirement: spec.ProxyAppProtocolForwarded,
		Title: "forwards a Service port regardless of its appProtocol", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1), TypeNodePort, Ports(ports...))).Then(
				From(Pods(0, 2), Hosts(0)).To(ClusterIP).And(Outside(2).To(NodePort)).Gets(AnyOf(A0, A1))),
		}})
})
