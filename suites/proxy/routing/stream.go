package routing

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// intactStream expects that pod answers, and that a stream of 1 MiB then arrives unchanged in both directions.
func intactStream(pod candidate.Pod) check.Want {
	answered := check.AnsweredBy(pod)
	return check.Want{Text: "1 MiB each way, to and from " + pod.Name, Shots: 1, Met: func(os []candidate.Outcome) bool {
		return answered.Met(os) && !slices.ContainsFunc(os, func(o candidate.Outcome) bool { return o.Mishap != "" })
	}}
}

var _ = ginkgo.Describe("a TCP stream", func() {
	check.It(spec.ProxyStreamIntact, "forwards a 1 MiB TCP stream intact through a cluster IP", check.MayFail(spec.ProxyClusterIPReachable),
		func(ctx context.Context, net *check.Network) {
			pod := net.Backends(ctx, "app", net.Node(0))[0]
			svc := kit.ExposeSelectorless(ctx, net, "app")
			net.CreateSlice(ctx, net.Slice(svc, pod))
			clients := []candidate.Client{net.ClientPod(ctx, net.Node(0)), net.ClientPod(ctx, net.Node(1)), check.Host(net.Node(1))}
			plain := kit.Connections(kit.ToClusterIP(svc, check.AnsweredBy(pod), clients...))
			direct := netip.AddrPortFrom(check.AddressOf(pod.Addresses, net.PrimaryFamily()), check.BackendPort)
			var streams []check.Case
			for i, outcomes := range net.Expect(ctx, "the Service is created", check.About(spec.ProxyClusterIPReachable, plain...)...) {
				if outcomes == nil {
					continue
				}
				c := plain[i]
				c.Wire, c.Want = candidate.Stream, intactStream(pod)
				control := candidate.Probe{From: c.From, To: direct, Protocol: corev1.ProtocolTCP, Wire: c.Wire}
				if !net.Poll(ctx, check.ConvergenceBound, func() bool { return c.Want.Met(net.Send(ctx, control)[0]) }) {
					check.Abort("positive control: a stream from the %s to the IP of pod %s does not arrive; check the pod network", c.From, pod.Name)
				}
				streams = append(streams, c)
			}
			if len(streams) == 0 {
				check.Abort("no client reaches the cluster IP of Service %s", svc.Name)
			}
			net.Expect(ctx, "clients send streams", streams...)
		})
})
