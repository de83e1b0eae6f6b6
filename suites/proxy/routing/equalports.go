package routing

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// equalPort is the SIP port, which clients and servers both use. Binding it needs no privileges.
const equalPort = 5060

var _ = ginkgo.Describe("a client whose own port is that of the Service", func() {
	check.It(spec.ProxyRedirectTransparent, "answers a client whose source port equals the destination port, on every Service address",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			ports := check.WithPorts(check.Port("tcp", corev1.ProtocolTCP, equalPort, check.BackendPort), check.Port("udp", corev1.ProtocolUDP, equalPort, check.BackendPort))
			svc, addresses := kit.ExposeOutside(ctx, net, "app", ports)
			want := check.AnsweredBy(pods...)
			cases := kit.EachWay(check.ServiceAddress(svc, equalPort), want, clients...)
			for i, from := range kit.Outsiders(net) {
				for k, a := range addresses {
					from.Address = k // another check covers two connections from one address and port that meet at a backend
					cases = append(cases, kit.EachWay(netip.AddrPortFrom(a, equalPort), want, from)...)
				}
				from.Address = 0
				for k := range 2 {
					cases = append(cases, check.Case{From: from, To: kit.OnNodePort(net, i, svc, k), Protocol: kit.InTurn(k), Want: want})
				}
			}
			// Wait with other source ports first: conntrack would remember an attempt from before the Service was served, and repeat its path.
			net.Expect(ctx, "the Service is created", cases...)
			equal := slices.Clone(cases)
			for i := range equal {
				equal[i].SourcePort, equal[i].Connection = int(equal[i].To.Port()), "equal ports to "+equal[i].To.String()
			}
			net.Expect(ctx, "clients use the destination port as their source port", equal...)
		})
})
