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
	"github.com/service-conformance/conformance/internal/util/insist"
)

// wantNoHealthyResponse returns the expectation that no health check returns HTTP 200 for svc. Another Service that reuses the port may respond.
func wantNoHealthyResponse(svc *corev1.Service) check.Want {
	return check.Want{Text: "no HTTP 200 for Service " + svc.Name, Shots: 1, Silent: true, Met: func(os []candidate.Outcome) bool {
		return !slices.ContainsFunc(os, func(o candidate.Outcome) bool {
			return o.Pod.Name == "" && o.HTTP != nil && o.HTTP.Code == http.StatusOK && !kit.OfAnother(o.HTTP, svc)
		})
	}}
}

// healthCheckCases returns a case for the healthCheckNodePort of each node in endpointCounts. If wantServed is true, the i-th node must respond as a node with
// endpointCounts[i] local endpoints does. Otherwise none of them may report svc as healthy.
func healthCheckCases(net *check.Network, svc *corev1.Service, wantServed bool, endpointCounts ...int) (cases []check.Case) {
	ginkgo.GinkgoHelper()
	for i, n := range endpointCounts[:min(len(endpointCounts), kit.NodeCount(net))] {
		want := kit.Health(n)
		if !wantServed {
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
				net.Expect(ctx, "the Service is created", healthCheckCases(net, svc, true, 2, 1, 0)...)
				c.end(ctx, net, svc)
				net.Expect(ctx, c.when, healthCheckCases(net, svc, false, 2, 1, 0)...)
			})
	}

	check.It(spec.ProxyHealthCheckPortCloses, "stops returning 200 on open healthCheckNodePort connections when the Service is deleted",
		func(ctx context.Context, net *check.Network) {
			kit.Lopsided(ctx, net, "app")
			svc := net.Expose(ctx, kit.Exposed("app", kit.Balanced(), kit.ExternalLocal))
			// Let the proxies sync first. One may still listen on this port for an earlier, deleted Service, and closing that listener drops our connections.
			kit.Settled(ctx, net, check.Host(net.Node(0)), check.Host(net.Node(1)))
			net.Expect(ctx, "the Service is created", healthCheckCases(net, svc, true, 2, 1)...)
			asked := func(i int, want check.Want) check.Case {
				c := kit.HealthAt(net, i, svc, want)
				c.Connection, c.Shots = "held", 1
				return c
			}
			net.Expect(ctx, "connections are opened", asked(0, kit.Health(2)), asked(1, kit.Health(1)))
			net.Unexpose(ctx, svc.Name)
			net.Expect(ctx, "the Service is deleted", healthCheckCases(net, svc, false, 2, 1)...)
			net.ExpectNow(ctx, "the health check is requested over existing connections", asked(0, wantNoHealthyResponse(svc)), asked(1, wantNoHealthyResponse(svc)))
		})

	check.It(spec.ProxyHealthCheckPortRetried, "opens healthCheckNodePort after a host process releases the port and an endpoint changes", check.Disruptive("it occupies a port that the proxy needs"), check.Long(), check.Aside(spec.ProxyHealthCheckPortCloses),
		func(ctx context.Context, net *check.Network) {
			pods, _, _ := kit.Lopsided(ctx, net, "app")
			// Use the low, static band of the node port range (KEP-3668). A higher port could go to another Service while the host process occupies it.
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
			kit.Settled(ctx, net, check.Host(node.Name)) // wait until the proxy has tried and failed to open the port
			cases := healthCheckCases(net, svc, true, 2, 1, 0)
			cases[1] = kit.HealthAt(net, 1, svc, check.AnsweredBy(program))
			net.Expect(ctx, "the Service is created", cases...)
			net.Remove(ctx, program)
			net.Expect(ctx, "the host process releases the port", kit.HealthAt(net, 1, svc, check.NotBy(program)))
			net.SetReady(ctx, pods[0], false) // any change makes the proxy sync and retry the port
			net.Expect(ctx, "an endpoint is no longer ready", healthCheckCases(net, svc, true, 1, 1, 0)...)
		})

	check.It(spec.ProxyHealthCheckPortFollows, "moves the health check to the new port on every node when healthCheckNodePort changes",
		func(ctx context.Context, net *check.Network) {
			kit.Lopsided(ctx, net, "app")
			first := net.Expose(ctx, kit.Exposed("app", kit.Balanced(), kit.ExternalLocal))
			net.Expect(ctx, "the Service is created", healthCheckCases(net, first, true, 2, 1, 0)...)
			again := changeHealthCheckPort(ctx, net, first)
			net.Expect(ctx, "the Service gets a different healthCheckNodePort",
				append(healthCheckCases(net, again, true, 2, 1, 0), healthCheckCases(net, first, false, 2, 1, 0)...)...)
		})

	check.It(spec.ProxyNodeDrainHealthCheckPort, "answers on healthCheckNodePort according to local endpoints on a node marked for deletion", check.MayFail(spec.ProxyNodeDrainHealth),
		func(ctx context.Context, net *check.Network) {
			kit.AsDeclared(net, spec.ProxyHealth, "port-10256") // the check needs /healthz to tell when the proxy has seen the taint
			net.Backends(ctx, "app", net.Node(0))               // a backend on another node, which the framework probes to verify client connectivity
			node := net.AddNode(ctx, candidate.ProxyConfiguration{})
			pods := net.Backends(ctx, "app", node.Name)
			svc := net.Expose(ctx, kit.Exposed("app", kit.Balanced(), kit.ExternalLocal))
			address := check.AddressOf(node.Addresses, net.PrimaryFamily())
			at := func(port int32, path string, code int) check.Case {
				return check.Case{From: check.Outside(net.Node(0)), To: netip.AddrPortFrom(address, uint16(port)), Path: path, Want: check.HTTPStatus(code)}
			}
			port := svc.Spec.HealthCheckNodePort
			net.Expect(ctx, "the Service is created", at(port, candidate.HealthCheckPath, http.StatusOK))
			check.Must(insist.Patch(ctx, net.Client().CoreV1().Nodes(), node.Name, types.MergePatchType, kit.DrainTaint))
			if net.Expect(ctx, "the node is about to be deleted", check.About(spec.ProxyNodeDrainHealth, at(candidate.ProxyHealthPort, "/healthz", http.StatusServiceUnavailable))...)[0] == nil {
				check.LeaveUnjudged("", "/healthz does not show when the proxy has seen the taint")
			}
			net.ExpectNow(ctx, "the health check of the node fails", at(port, candidate.HealthCheckPath, http.StatusOK))
			net.SetReady(ctx, pods[0], false)
			net.Expect(ctx, "its endpoint is no longer ready", at(port, candidate.HealthCheckPath, http.StatusServiceUnavailable))
		})
})

// changeHealthCheckPort gives svc a different healthCheckNodePort. That field is immutable, so the function clears it by switching
// externalTrafficPolicy to Cluster, and then switches back to Local.
func changeHealthCheckPort(ctx context.Context, net *check.Network, svc *corev1.Service) *corev1.Service {
	ginkgo.GinkgoHelper()
	port := net.FreeNodePorts(ctx, 1)[0] // request a specific port, because dynamic allocation may return the old one
	net.Change(ctx, svc.Name, `{"spec":{"externalTrafficPolicy":"Cluster","healthCheckNodePort":null}}`)
	return net.Change(ctx, svc.Name, fmt.Sprintf(`{"spec":{"externalTrafficPolicy":"Local","healthCheckNodePort":%d}}`, port))
}
