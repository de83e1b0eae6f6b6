package modes

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/environment"
)

// startProxyWithoutIPVS starts a proxy in ipvs mode on a node without IPVS. It returns the node, and a case that connects from the node to a Service.
func startProxyWithoutIPVS(ctx context.Context, net *check.Network) (candidate.Node, check.Case) {
	ginkgo.GinkgoHelper()
	node := net.AddNode(ctx, candidate.ProxyConfiguration{Absent: true, WithoutIPVS: true})
	pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
	svc := net.Expose(ctx, kit.Exposed("app"))
	call := check.Case{From: check.Host(node.Name), To: check.ServiceAddress(svc, kit.ExposedPort), Want: check.AnsweredByEach(pods...)}
	there := call
	there.From = check.Host(net.Node(0))
	net.Expect(ctx, "the Service is created", there)
	check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{Mode: environment.IPVS, WithoutIPVS: true}))
	return node, call
}

func getProxyState(ctx context.Context, net *check.Network, node candidate.Node) candidate.ProxyState {
	ginkgo.GinkgoHelper()
	state, err := net.OwnNodes().ProxyState(ctx, node.Name)
	check.Must(err)
	return state
}

var _ = ginkgo.Describe("the ipvs mode on a node without IPVS", func() {
	check.It(spec.ProxyIPVSModulesVerified, "exits or falls back to a working mode when started in ipvs mode on a node without IPVS",
		func(ctx context.Context, net *check.Network) {
			node, call := startProxyWithoutIPVS(ctx, net)
			ended := false
			check.Converge(ctx, "the proxy exits or serves traffic", check.ConvergenceBound, func(g Gomega) {
				net.Pass(ctx, pollInterval)
				state := getProxyState(ctx, net, node)
				if !state.Running {
					check.Record("the proxy exited", "%s", state.Log)
					ended = true
					return
				}
				o := net.Send(ctx, candidate.Probe{From: call.From, To: call.To, Protocol: corev1.ProtocolTCP})[0][0]
				g.Expect(o.Result).To(Equal(candidate.Answered), "the proxy on %s is running but serves no traffic; %s", node.Name, describeLogTail(state.Log))
			})
			if !ended {
				return
			}
			// As a control, start the proxy in another mode. If it exits in every mode, its exit does not show that it detected the missing IPVS.
			check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{WithoutIPVS: true}))
			check.Converge(ctx, "the proxy is started in the mode that the other nodes use", check.ConvergenceBound, func(g Gomega) {
				net.Pass(ctx, pollInterval)
				o := net.Send(ctx, candidate.Probe{From: call.From, To: call.To, Protocol: corev1.ProtocolTCP})[0][0]
				state := getProxyState(ctx, net, node)
				if !state.Running {
					check.Abort("the proxy on %s also exits in the mode that the other nodes use, so its exit in ipvs mode is inconclusive; %s", node.Name, describeLogTail(state.Log))
				}
				g.Expect(o.Result).To(Equal(candidate.Answered), "the proxy on %s is running in the mode that the other nodes use but serves no traffic; %s", node.Name, describeLogTail(state.Log))
			})
		})

	check.It(spec.ProxyIPVSExits, "exits without serving traffic when started in ipvs mode on a node without IPVS",
		func(ctx context.Context, net *check.Network) {
			node, call := startProxyWithoutIPVS(ctx, net)
			check.Converge(ctx, "the proxy exits", check.ConvergenceBound, func(g Gomega) {
				net.Pass(ctx, pollInterval)
				state := getProxyState(ctx, net, node)
				if !state.Running {
					check.Record("the end of the proxy's log", "%s", state.Log)
					return
				}
				o := net.Send(ctx, candidate.Probe{From: call.From, To: call.To, Protocol: corev1.ProtocolTCP})[0][0]
				if o.Result == candidate.Answered {
					check.As("a proxy in ipvs mode on a node without IPVS").Expected("it exits with an error").Observed("it serves traffic").
						Fail("a proxy in ipvs mode serves traffic on a node without IPVS instead of exiting with an error")
				}
				g.Expect(state.Running).To(BeFalse(), "the proxy on %s is still running; %s", node.Name, describeLogTail(state.Log))
			})
		})
})

func describeLogTail(log string) string {
	if log == "" {
		return "its log is empty"
	}
	return "its log ends with: " + log
}
