package routing

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

var _ = ginkgo.Describe("a process in the host network", func() {
	engine.Declare(engine.Row{ID: "proxy-host-access-declared-1", Requirement: spec.ProxyHostAccessDeclared, Options: engine.Options{check.MayFail(spec.ProxyClusterIPReachable)},
		Title: "routes traffic from every node's host network to a cluster IP, as declared", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1))).Then(
				Pods(0).To(ClusterIP).Port(0).Gets(AnyOf(A0, A1)).About(spec.ProxyClusterIPReachable), Hosts().To(ClusterIP).Port(0).Gets(AnyOf(A0, A1))),
		}})

	// This check uses net.Send, because net.Expect may skip probes from host processes unless the implementation declares that it serves them.
	check.It(spec.ProxyEqualPortsSeparate, "never routes a node's connection to the endpoint of another Service, whether or not it serves the host network",
		func(ctx context.Context, net *check.Network) {
			pods, client := net.Backends(ctx, "app", net.Node(0), net.Node(1)), net.ClientPod(ctx, net.Node(0))
			var served []check.Case
			var probes []candidate.Probe
			for _, pod := range pods {
				svc := kit.ExposeSelectorless(ctx, net, net.Name("app"))
				net.CreateSlice(ctx, net.Slice(svc, pod))
				to := check.ServiceAddress(svc, kit.ExposedPort)
				served = append(served, check.Case{From: client, To: to, Want: check.AnsweredBy(pod)})
				probes = append(probes, candidate.Probe{From: check.Host(net.Node(0)), To: to, Protocol: corev1.ProtocolTCP, Count: 3})
			}
			net.Expect(ctx, "two Services are created", served...)
			for i, outcomes := range net.Send(ctx, probes...) {
				for _, o := range outcomes {
					Expect(o.Pod).NotTo(Equal(pods[1-i].PodName), "the pod that answered the %s at %s, whose only endpoint is %s", probes[i].From, probes[i].To, pods[i].Name)
				}
			}
		})
})
