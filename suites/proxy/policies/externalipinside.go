package policies

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

var _ = ginkgo.Describe("an external IP, for clients inside the cluster", func() {
	check.It(spec.ProxyPolicyKeepsExternalIP, "keeps serving an external IP to pods and nodes when one or both traffic policies are Local",
		check.Claiming("TrafficPolicy"), check.MayFail(spec.ProxyExternalLocalFromCluster),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0))
			clients := [][]candidate.Client{
				{net.ClientPod(ctx, net.Node(0)), check.Host(net.Node(0))}, {net.ClientPod(ctx, net.Node(1)), check.Host(net.Node(1))},
			}
			expose := func(name string, policies ...check.ServiceOption) (near, far []check.Case) {
				a := net.ExternalAddress()
				svc := kit.ExposeSelectorless(ctx, net, name, append(policies, kit.OnExternalIPs(a), kit.OnNodePorts())...)
				net.CreateSlice(ctx, net.Slice(svc, pods...))
				from := func(node int) []check.Case {
					return kit.Connections(kit.EachWay(kit.ExposedAt(a), check.AnsweredBy(pods...), clients[node]...))
				}
				return from(0), from(1)
			}
			// A proxy need not serve these clients at all. Only those that it serves without a Local policy are tested with one.
			near, far := expose("cluster")
			controls := slices.Concat(check.Essential(near...), far)
			for i := range controls {
				controls[i].Aside = true
			}
			served := map[candidate.Client]bool{}
			for i, outcomes := range net.Expect(ctx, "a Service with Cluster policies is created", controls...) {
				served[controls[i].From] = outcomes != nil
			}

			internal, _ := expose("internal", kit.InternalLocal)
			both, _ := expose("both", kit.InternalLocal, kit.ExternalLocal)
			near, far = expose("external", kit.ExternalLocal)
			cases := slices.Concat(internal, both, near, check.About(spec.ProxyExternalLocalFromCluster, far...))
			cases = slices.DeleteFunc(cases, func(c check.Case) bool { return !served[c.From] })
			for i := range cases {
				cases[i].PathShown = true
			}
			net.Expect(ctx, "Services with Local policies are created", cases...)
		})
})
