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

// sourceAndDestinationPort is the SIP port. SIP clients often use it as their source port too, and binding it needs no privileges.
const sourceAndDestinationPort = 5060

var _ = ginkgo.Describe("a client whose own port is that of the Service", func() {
	check.It(spec.ProxyRedirectTransparent, "answers a client whose source port equals the destination port, on every Service address",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			ports := check.WithPorts(check.Port("tcp", corev1.ProtocolTCP, sourceAndDestinationPort, check.BackendPort), check.Port("udp", corev1.ProtocolUDP, sourceAndDestinationPort, check.BackendPort))
			svc, addresses := kit.ExposeOutside(ctx, net, "app", ports)
			want := check.AnsweredBy(pods...)
			cases := kit.EachWay(check.ServiceAddress(svc, sourceAndDestinationPort), want, clients...)
			for i, from := range kit.Outsiders(net) {
				for k, a := range addresses {
					from.Address = k // a separate source IP for each destination, or the connections would collide at the backend
					cases = append(cases, kit.EachWay(netip.AddrPortFrom(a, sourceAndDestinationPort), want, from)...)
				}
				from.Address = 0
				for k := range 2 {
					cases = append(cases, check.Case{From: from, To: kit.OnNodePort(net, i, svc, k), Protocol: kit.InTurn(k), Want: want})
				}
			}
			// First wait until the Service works, using random source ports. With a fixed one, retries would reuse the conntrack entry of a failed attempt.
			net.Expect(ctx, "the Service is created", cases...)
			equal := slices.Clone(cases)
			for i := range equal {
				equal[i].SourcePort, equal[i].Connection = int(equal[i].To.Port()), "equal ports to "+equal[i].To.String()
			}
			net.Expect(ctx, "clients use the destination port as their source port", equal...)
		})
})
