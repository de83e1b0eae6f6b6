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

var _ = ginkgo.Describe("a backend", func() {
	engine.Declare(engine.Row{ID: "proxy-hairpin-4", Requirement: spec.ProxyHairpin,
		Title: "lets a Service's only pod reach itself through the cluster IP", Steps: Steps{
			When("the Service is created", Service("app", Selects(A1))).Then(Backends(A1).To(ClusterIP).Gets(AnyOf(A1))),
		}})

	engine.Declare(engine.Row{ID: "proxy-hairpin-1", Requirement: spec.ProxyHairpinDeclared, Options: engine.Options{check.MayFail(spec.ProxyHairpin)},
		Title: "lets a pod reach itself through every address of its Service", Steps: Steps{
			When("the Service is created", Service("app", Selects(A1), Exposed)).Then(
				Backends(A1).To(ClusterIP).Gets(AnyOf(A1)).About(spec.ProxyHairpin),
				Backends(A1).To(EveryNodePort).Alternating().And(Backends(A1).To(ExternalIP, LoadBalancerIP)).Gets(AnyOf(A1))),
		}})

	engine.Declare(engine.Row{ID: "proxy-hairpin-3", Requirement: spec.ProxyEndpointWithoutNodeRemote,
		Title: "lets a pod reach itself through its Service when its endpoint has no nodeName", Steps: Steps{
			When("the Service is created", Service("app", Endpoints(A1.WithoutNodeName()))).Then(
				Pods(1).To(ClusterIP).Gets(AnyOf(A1)), // control: another pod reaches the Service
				Backends(A1).To(ClusterIP).Gets(AnyOf(A1)).Essential()),
		}})

	engine.Declare(engine.Row{ID: "proxy-hairpin-2", Requirement: spec.ProxyHairpin,
		Title: "lets a pod reach itself and the other endpoints through its Service's cluster IP", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, B0, A1))).Then(Backends(A0, B0, A1).To(ClusterIP).Port(0).Gets(EachOf(A0, B0, A1))),
		}})

	// This check uses net.Send, because net.Expect may skip a pod's probes to its own Service unless the implementation supports hairpin traffic.
	check.It(spec.ProxyClusterIPReachable, "lets a pod reach the other endpoint of its own Service, whether or not it can reach itself",
		func(ctx context.Context, net *check.Network) {
			pods, client := net.Backends(ctx, "app", net.Node(0), net.Node(1)), net.ClientPod(ctx, net.Node(0))
			svc := net.Expose(ctx, kit.Exposed("app"))
			self, other, to := check.FromPod(pods[0]), pods[1], check.ServiceAddress(svc, kit.ExposedPort)
			reaches := func(from candidate.Client, pod candidate.Pod) bool { // one connection at a time, because connections routed back to the client pod may time out
				for range check.TrialsUntil(0.5) {
					if net.Send(ctx, candidate.Probe{From: from, To: to, Protocol: corev1.ProtocolTCP})[0][0].Pod == pod.PodName {
						return true
					}
				}
				return false
			}
			net.Expect(ctx, "the Service is created", check.Case{From: client, To: to, Want: check.AnsweredBy(pods...)})
			needReachable := func(pod candidate.Pod) {
				if !reaches(client, pod) {
					check.LeaveUnjudged("", "no client on node %s reaches pod %s, because the proxy does not spread connections", net.Node(0), pod.Name)
				}
			}
			needReachable(other)
			kit.OwnAddress(ctx, net, self, other) // positive control: the pod can reach the other pod directly
			reached := reaches(self, other)
			if !reached { // a proxy that keeps each client on one pod may have chosen the other endpoint for the control by chance
				needReachable(pods[0])
			}
			Expect(reached, check.As("connections from pod %s to its own Service at %s", pods[0].Name, to).
				Expected("some reach the other endpoint, %s", other.Name).Observed("none does")).To(BeTrue(), "whether any connection from pod %s to %s reached the other endpoint, %s", pods[0].Name, to, other.Name)
		})
})
