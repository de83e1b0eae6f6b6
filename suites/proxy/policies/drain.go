package policies

import (
	"context"
	"net/http"
	"net/netip"

	"github.com/onsi/ginkgo/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// proxyHealthzCases returns a case that expects the given status code from the node's /healthz, or nil if the proxy declares no /healthz on port 10256.
func proxyHealthzCases(net *check.Network, node candidate.Node, code int) []check.Case {
	if net.Declared(spec.ProxyHealth) != "port-10256" {
		return nil
	}
	return kit.HealthOf(net, node, code, code)[:1]
}

var _ = ginkgo.Describe("a node that is drained", func() {
	check.It(spec.ProxyNodeDrainHealth, "returns 503 from /healthz but keeps serving on a node tainted ToBeDeletedByClusterAutoscaler", check.OwnNodes(1),
		func(ctx context.Context, net *check.Network) {
			if !net.Has(spec.OwnNodes) {
				kit.AsDeclared(net, spec.ProxyHealth, "port-10256")
			}
			pods := net.Backends(ctx, "app", net.Node(0))
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
			node := net.AddNode(ctx, candidate.ProxyConfiguration{})
			from, by := check.Outside(net.Node(0)), check.AnsweredBy(pods...)
			to := netip.AddrPortFrom(kit.PrimaryOf(net, node), uint16(svc.Spec.Ports[0].NodePort))
			fresh, held := check.Case{From: from, To: to, Want: by}, check.Case{From: from, To: to, Connection: "held", Want: by}
			net.Expect(ctx, "a node is added", append(proxyHealthzCases(net, node, http.StatusOK), fresh)...)
			kit.Settled(ctx, net, check.Host(node.Name))
			net.ExpectNow(ctx, "a connection is opened", held)
			check.Must(insist.Patch(ctx, net.Client().CoreV1().Nodes(), node.Name, types.MergePatchType, kit.DrainTaint))
			draining := proxyHealthzCases(net, node, http.StatusServiceUnavailable)
			if draining == nil { // the proxy has no /healthz, so wait until it serves a newer Service, which gives it time to see the taint
				draining = kit.CaughtUp(ctx, net, check.Host(node.Name))
			}
			net.Expect(ctx, "the node is about to be deleted", append(draining, fresh)...)
			net.ExpectNow(ctx, "the node is being drained", held)
			// The requirement is about /healthz, so mark the check as skipped if the proxy has none. This comes last so that the assertions above still run.
			kit.AsDeclared(net, spec.ProxyHealth, "port-10256")
		})

	check.It(spec.ProxyNodeDrainHealth, "returns 503 from /healthz but keeps serving on a node that is being deleted", check.OwnNodes(1),
		func(ctx context.Context, net *check.Network) {
			kit.AsDeclared(net, spec.ProxyHealth, "port-10256")
			kit.DeletesNode(net)
			pods := net.Backends(ctx, "app", net.Node(0))
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
			node := net.AddNode(ctx, candidate.ProxyConfiguration{})
			address, from := kit.PrimaryOf(net, node), check.Outside(net.Node(0))
			cases := func(code int) []check.Case {
				return []check.Case{
					{From: from, To: netip.AddrPortFrom(address, candidate.ProxyHealthPort), Path: "/healthz", Want: check.HTTPStatus(code)},
					{From: from, To: netip.AddrPortFrom(address, uint16(svc.Spec.Ports[0].NodePort)), Want: check.AnsweredBy(pods...)},
				}
			}
			net.Expect(ctx, "a node is added", cases(http.StatusOK)...)
			nodes := net.Client().CoreV1().Nodes()
			patch := func(content string) error {
				return insist.Patch(ctx, nodes, node.Name, types.MergePatchType, content)
			}
			check.Must(patch(`{"metadata":{"finalizers":["conformance.example.org/hold"]}}`))
			check.Must(insist.Delete(ctx, nodes, node.Name, metav1.DeleteOptions{}))
			net.Expect(ctx, "the node is being deleted", cases(http.StatusServiceUnavailable)...)
			check.Must(net.OwnNodes().StopProxy(ctx, node.Name)) // stop the proxy first, because it may exit when its Node disappears
			check.Must(patch(`{"metadata":{"finalizers":null}}`))
		})
})
