package endpoints

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/netip"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// endpointsPerSlice is the default maximum number of endpoints in a controller-managed EndpointSlice.
const endpointsPerSlice = 100

// unusedTestAddress returns the i-th address of a network that is reserved for tests, so nothing answers there (RFC 2544, RFC 3849).
func unusedTestAddress(family corev1.IPFamily, i int) netip.Addr {
	bytes := netip.MustParseAddr("198.19.100.0").AsSlice()
	if family == corev1.IPv6Protocol {
		bytes = netip.MustParseAddr("2001:db8:100::").AsSlice()
	}
	last := bytes[len(bytes)-2:]
	binary.BigEndian.PutUint16(last, binary.BigEndian.Uint16(last)+uint16(i)+1)
	a, _ := netip.AddrFromSlice(bytes)
	return a
}

var _ = ginkgo.Describe("a Service with a thousand endpoints", func() {
	check.It(spec.ProxyManyEndpoints, "serves a Service with 1,000 endpoints and keeps applying changes to other Services", check.Long(),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			callers := []candidate.Client{net.ClientPod(ctx, net.Node(0)), check.Host(net.Node(0))}
			each, near := check.AnsweredByEach(pods...), check.AnsweredBy(pods[0])
			// With internalTrafficPolicy Local, clients use only the endpoint on their own node. So the other endpoints need no real pods.
			big := kit.ExposeSelectorless(ctx, net, "big", check.With(func(s *corev1.Service) {
				s.Spec.InternalTrafficPolicy = new(corev1.ServiceInternalTrafficPolicyLocal)
			}))
			check.Concurrently(kit.Thousand/endpointsPerSlice, func(k int) {
				slice := net.Slice(big)
				for i := range endpointsPerSlice {
					slice.Endpoints = append(slice.Endpoints, discoveryv1.Endpoint{
						Addresses: []string{unusedTestAddress(net.PrimaryFamily(), k*endpointsPerSlice+i).String()}, NodeName: new(net.Node(1)),
					})
				}
				if k == kit.Thousand/endpointsPerSlice-1 { // put the only real endpoint last, to catch a proxy that truncates the list
					slice.Endpoints[endpointsPerSlice-1] = check.Endpoint(pods[0], net.PrimaryFamily())
				}
				net.CreateSlice(ctx, slice)
			})
			changes := func(when string) {
				ginkgo.GinkgoHelper()
				other := net.Expose(ctx, kit.Exposed(net.Name("other"), kit.Selecting("app")))
				net.Expect(ctx, fmt.Sprintf("a Service is created %s", when), kit.ToClusterIP(other, each, callers...)...)
				net.Unexpose(ctx, other.Name)
				net.Expect(ctx, fmt.Sprintf("that Service is deleted %s", when), kit.Once(kit.ToClusterIP(other, check.NotBy(pods...), callers...))...)
			}
			net.Expect(ctx, "a Service has a thousand endpoints", kit.ToClusterIP(big, near, callers...)...)
			changes("while the large Service exists")
			net.Unexpose(ctx, big.Name)
			changes("after the large Service is deleted")
		})
})
