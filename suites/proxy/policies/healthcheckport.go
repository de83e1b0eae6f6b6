package policies

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// notHealthy expects no health check response with HTTP 200 for the Service. A pod that answers belongs to a Service that got the port later.
func notHealthy(svc *corev1.Service) check.Want {
	return check.Want{Text: "no HTTP 200 for Service " + svc.Name, Shots: 1, Silent: true, Met: func(os []candidate.Outcome) bool {
		return !slices.ContainsFunc(os, func(o candidate.Outcome) bool {
			return o.Pod.Name == "" && o.HTTP != nil && o.HTTP.Code == http.StatusOK && !kit.OfAnother(o.HTTP, svc)
		})
	}}
}

// healthOnEachNode returns a health check case for each node. local holds the nodes' endpoint counts. Unless served, no
// answer is expected.
func healthOnEachNode(net *check.Network, svc *corev1.Service, served bool, local ...int) (cases []check.Case) {
	ginkgo.GinkgoHelper()
	for i, n := range local[:min(len(local), kit.NodeCount(net))] {
		want := kit.Health(n)
		if !served {
			want = kit.NoHealth(svc)
		}
		cases = append(cases, kit.HealthAt(net, i, svc, want))
	}
	return cases
}

var _ = ginkgo.Describe("the port of the health check", func() {
	for _, c := range []struct {
		when string
		end  func(context.Context, *check.Network, *corev1.Service)
	}{
		{"the Service is deleted", func(ctx context.Context, net *check.Network, svc *corev1.Service) { net.Unexpose(ctx, svc.Name) }},
		{"the type becomes ClusterIP", func(ctx context.Context, net *check.Network, svc *corev1.Service) {
			net.Change(ctx, svc.Name, `{"spec":{"type":"ClusterIP","externalTrafficPolicy":null,"healthCheckNodePort":null,"loadBalancerClass":null,"allocateLoadBalancerNodePorts":null}}`)
		}},
		{"externalTrafficPolicy becomes Cluster", func(ctx context.Context, net *check.Network, svc *corev1.Service) {
			net.Change(ctx, svc.Name, `{"spec":{"externalTrafficPolicy":"Cluster","healthCheckNodePort":null}}`)
		}},
	} {
		check.It(spec.ProxyHealthCheckPortCloses, "closes healthCheckNodePort on every node when "+c.when,
			func(ctx context.Context, net *check.Network) {
				kit.Lopsided(ctx, net, "app")
				svc := net.Expose(ctx, kit.Exposed("app", kit.Balanced(), kit.ExternalLocal))
				net.Expect(ctx, "the Service is created", healthOnEachNode(net, svc, true, 2, 1, 0)...)
				c.end(ctx, net, svc)
				net.Expect(ctx, c.when, healthOnEachNode(net, svc, false, 2, 1, 0)...)
			})
	}

	check.It(spec.ProxyHealthCheckPortCloses, "stops returning 200 on open healthCheckNodePort connections when the Service is deleted",
		func(ctx context.Context, net *check.Network) {
			pods, _, _ := kit.Lopsided(ctx, net, "app")
			svc := net.Expose(ctx, kit.Exposed("app", kit.Balanced(), kit.ExternalLocal))
			// Until a proxy has caught up, the port may still be open for a deleted Service, whose connections then break.
			kit.Settled(ctx, net, pods[0], check.Host(net.Node(0)), check.Host(net.Node(1)))
			net.Expect(ctx, "the Service is created", healthOnEachNode(net, svc, true, 2, 1)...)
			asked := func(i int, want check.Want) check.Case {
				c := kit.HealthAt(net, i, svc, want)
				c.Connection, c.Shots = "held", 1
				return c
			}
			net.Expect(ctx, "connections are opened", asked(0, kit.Health(2)), asked(1, kit.Health(1)))
			net.Unexpose(ctx, svc.Name)
			net.Expect(ctx, "the Service is deleted", healthOnEachNode(net, svc, false, 2, 1)...)
			net.ExpectNow(ctx, "the health check is requested over existing connections", asked(0, notHealthy(svc)), asked(1, notHealthy(svc)))
		})

	check.It(spec.ProxyHealthCheckLocalEndpoints, "opens healthCheckNodePort after a host process releases the port and an endpoint changes", check.Disruptive("it occupies a port that the proxy needs"), check.Long(), check.Aside(spec.ProxyHealthCheckPortCloses),
		func(ctx context.Context, net *check.Network) {
			pods, _, _ := kit.Lopsided(ctx, net, "app")
			// Another Service could be allocated a port of the dynamic band while the host process has it.
			port, node := net.FreeNodePorts(ctx, 1)[0], net.Nodes()[1]
			onPort := check.With(func(s *corev1.Service) { s.Spec.HealthCheckNodePort = port })
			first := net.Expose(ctx, kit.Exposed("first", kit.Selecting("app"), kit.Balanced(), kit.ExternalLocal, onPort))
			net.Expect(ctx, "a Service is created", kit.HealthAt(net, 1, first, kit.Health(1)))
			net.Unexpose(ctx, first.Name)
			check.Deciding(func() { net.Expect(ctx, "the Service is deleted", kit.HealthAt(net, 1, first, kit.NoHealth(first))) }, spec.ProxyHealthCheckPortCloses)
			program := net.Start(ctx, candidate.Pod{
				PodName: candidate.PodName{Name: net.Name("program")}, Node: node.Name, HostNetwork: true,
				Ports: []candidate.PodPort{{Protocol: corev1.ProtocolTCP, Number: int(port)}},
			})
			svc := net.Expose(ctx, kit.Exposed("app", kit.Balanced(), kit.ExternalLocal, onPort))
			kit.Settled(ctx, net, pods[0], check.Host(node.Name)) // the proxy has tried to open the port while it is in use
			cases := healthOnEachNode(net, svc, true, 2, 1, 0)
			cases[1] = kit.HealthAt(net, 1, svc, check.AnsweredBy(program))
			net.Expect(ctx, "the Service is created", cases...)
			net.Remove(ctx, program)
			net.Expect(ctx, "the host process releases the port", kit.HealthAt(net, 1, svc, check.NotBy(program)))
			net.SetReady(ctx, pods[0], false) // any change makes the proxy sync and retry the port
			net.Expect(ctx, "an endpoint is no longer ready", healthOnEachNode(net, svc, true, 1, 1, 0)...)
		})

	check.It(spec.ProxyHealthCheckPortFollows, "moves the health check to the new port on every node when healthCheckNodePort changes",
		func(ctx context.Context, net *check.Network) {
			kit.Lopsided(ctx, net, "app")
			first := net.Expose(ctx, kit.Exposed("app", kit.Balanced(), kit.ExternalLocal))
			net.Expect(ctx, "the Service is created", healthOnEachNode(net, first, true, 2, 1, 0)...)
			again := changeHealthCheckPort(ctx, net, first)
			net.Expect(ctx, "the Service gets a different healthCheckNodePort",
				append(healthOnEachNode(net, again, true, 2, 1, 0), healthOnEachNode(net, first, false, 2, 1, 0)...)...)
		})

	check.It(spec.ProxyNodeDrainHealthCheckPort, "answers on healthCheckNodePort according to local endpoints on a node marked for deletion",
		func(ctx context.Context, net *check.Network) {
			kit.AsDeclared(net, spec.ProxyHealth, "port-10256") // /healthz shows when the proxy has seen the taint
			net.Backends(ctx, "app", net.Node(0))               // the controls need a backend on another node
			node := net.AddNode(ctx, candidate.ProxyConfiguration{})
			pods := net.Backends(ctx, "app", node.Name)
			svc := net.Expose(ctx, kit.Exposed("app", kit.Balanced(), kit.ExternalLocal))
			address := check.AddressOf(node.Addresses, net.PrimaryFamily())
			at := func(port int32, path string, code int) check.Case {
				return check.Case{From: check.Outside(net.Node(0)), To: netip.AddrPortFrom(address, uint16(port)), Path: path, Want: check.HTTPStatus(code)}
			}
			port := svc.Spec.HealthCheckNodePort
			net.Expect(ctx, "the Service is created", at(port, candidate.HealthCheckPath, http.StatusOK))
			check.Must(candidate.Patch(ctx, net.Client().CoreV1().Nodes(), node.Name, types.MergePatchType, kit.DrainTaint))
			net.Expect(ctx, "the node is about to be deleted", at(candidate.ProxyHealthPort, "/healthz", http.StatusServiceUnavailable))
			net.ExpectNow(ctx, "the health check of the node fails", at(port, candidate.HealthCheckPath, http.StatusOK))
			net.SetReady(ctx, pods[0], false)
			net.Expect(ctx, "its endpoint is no longer ready", at(port, candidate.HealthCheckPath, http.StatusServiceUnavailable))
		})
})

// changeHealthCheckPort gives the Service another healthCheckNodePort. The field is immutable, so it is first cleared with the policy.
func changeHealthCheckPort(ctx context.Context, net *check.Network, svc *corev1.Service) *corev1.Service {
	ginkgo.GinkgoHelper()
	port := net.FreeNodePorts(ctx, 1)[0] // a dynamic allocation may return the same one
	net.Change(ctx, svc.Name, `{"spec":{"externalTrafficPolicy":"Cluster","healthCheckNodePort":null}}`)
	return net.Change(ctx, svc.Name, fmt.Sprintf(`{"spec":{"externalTrafficPolicy":"Local","healthCheckNodePort":%d}}`, port))
}
