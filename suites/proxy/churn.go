package proxy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// unbroken demands that the demand holds for every single connection that the clients make to the address while something changes. What is new
// there must be settled before.
func unbroken(ctx context.Context, net *check.Network, to netip.AddrPort, want check.Want, change func(), clients ...candidate.Client) {
	ginkgo.GinkgoHelper()
	everyShot(ctx, net, change, connections(eachWay(to, want, clients...))...)
}

// everyShot demands that every single shot of the cases is as they want while something changes: each client sends one after the other. Of a case with a
// connection each shot is a request on it.
func everyShot(ctx context.Context, net *check.Network, change func(), cases ...check.Case) {
	ginkgo.GinkgoHelper()
	if cases = net.WithinClaims(cases...); len(cases) == 0 {
		change()
		return
	}
	lost := losses(ctx, net, change, cases...)
	Expect(lost, lostTraffic(lost)).To(BeEmpty(), "traffic during the change")
}

// lossless is everyShot for a check in which a loss counts against another requirement than the change itself.
func lossless(ctx context.Context, net *check.Network, id spec.ID, change func(), cases ...check.Case) {
	ginkgo.GinkgoHelper()
	cases = net.WithinClaims(check.About(id, cases...)...)
	if lost := losses(ctx, net, change, cases...); len(cases) > 0 {
		lostTraffic(lost).AssertAbout(id, strings.Join(lost, "\n"))
	}
}

func lostTraffic(lost []string) *check.Subject {
	return check.As("traffic that failed during the change").Expected("none").Observed("%s", strings.Join(lost, "\n"))
}

// losses sends the cases throughout a change, and describes each one that had an unexpected outcome.
func losses(ctx context.Context, net *check.Network, change func(), cases ...check.Case) (lost []string) {
	ginkgo.GinkgoHelper()
	if len(cases) == 0 {
		change()
		return nil
	}
	c, what := cases[0], "connections"
	if c.Connection != "" {
		what = "requests on one connection"
	}
	outcomes := net.During(ctx, candidate.Probe{From: c.From, To: c.To, Protocol: c.Protocol, Path: c.Path, SourcePort: c.SourcePort, Connection: c.Connection}, func() {
		ginkgo.GinkgoHelper()
		lost = losses(ctx, net, change, cases[1:]...)
	})
	failed := map[string]int{}
	for _, o := range outcomes {
		if !c.Want.Met([]candidate.Outcome{o}) {
			failed[cmp.Or(o.Pod.Name, string(o.Result))]++
		}
	}
	var counts []string
	for _, outcome := range slices.Sorted(maps.Keys(failed)) {
		counts = append(counts, fmt.Sprintf("%s (%d)", outcome, failed[outcome]))
	}
	unexpected := cmp.Or(strings.Join(counts, ", "), "none")
	check.Record(fmt.Sprintf("%s from the %s to %s", what, c.From, c.To), "%d in total; unexpected outcomes: %s", len(outcomes), unexpected)
	if len(failed) > 0 {
		net.PodsLive(ctx)
		net.Diagnose(ctx, c.To)
		lost = append(lost, fmt.Sprintf("%s from the %s to %s, out of %d, that were not %s: %s", what, c.From, c.To, len(outcomes), c.Want.Text, unexpected))
	}
	return lost
}

var _ = ginkgo.Describe("while backends change", func() {
	check.It(spec.ProxyBackendChangeTransparent, "answers every connection to a cluster IP while its endpoints are replaced one by one", check.KeepsTimeline(), check.Aside(spec.ProxyBackendChangeLossless),
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1), net.Node(2), net.Node(0))
			svc := exposeSelectorless(ctx, net, "app")
			slice := net.CreateSlice(ctx, net.Slice(svc, pods[:2]...))
			callers := append(clients, check.Host(net.Node(1)))
			net.Expect(ctx, "the Service is created", clusterIPCalls(svc, check.AnsweredByEach(pods[:2]...), callers...)...)
			settled(ctx, net, pods[0], check.Host(net.Node(0)), check.Host(net.Node(1)), check.Host(net.Node(2)))
			// The pods that leave go on answering. A connection that one of them answers late is not lost, and need not
			// be elsewhere yet.
			lossless(ctx, net, spec.ProxyBackendChangeLossless, func() {
				for last := 2; last < len(pods); last++ { // one comes and one goes, as in a rolling update
					slice.Endpoints = net.Slice(svc, pods[last-1:last+1]...).Endpoints
					slice = net.UpdateSlice(ctx, slice)
					net.Expect(ctx, "a backend is replaced", clusterIPCalls(svc, exactlyBy(4, pods[last-1:last+1]...), callers...)...)
				}
			}, connections(toClusterIP(svc, check.AnsweredBy(pods...), clients[0], clients[2]))...)
		})

	check.It(spec.ProxyBackendChangeTransparent, "keeps established connections to an endpoint while other endpoints are added and removed", check.KeepsTimeline(), check.Aside(spec.ProxyBackendChangeLossless),
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1), net.Node(2))
			svc := exposeSelectorless(ctx, net, "app", onNodePorts())
			slice := net.CreateSlice(ctx, net.Slice(svc, pods[0]))
			kept := []check.Case{{From: check.Outside(net.Node(2)), To: onNode(net, 2, svc), Connection: "kept", Want: check.AnsweredBy(pods[0])}}
			for _, c := range []candidate.Client{clients[0], clients[1], check.Host(net.Node(2))} {
				kept = append(kept, check.Case{From: c, To: check.ServiceAddress(svc, kit.ExposedPort), Connection: "kept", Want: check.AnsweredBy(pods[0])})
			}
			net.Expect(ctx, "the Service is created", kept...)
			for _, listed := range [][]candidate.Pod{pods, {pods[1], pods[0]}, {pods[0]}} {
				slice.Endpoints = net.Slice(svc, listed...).Endpoints
				slice = net.UpdateSlice(ctx, slice)
				fresh := clusterIPCalls(svc, exactlyBy(3, listed...), clients[0], check.Host(net.Node(2)), clients[2])
				net.Expect(ctx, fmt.Sprintf("the Service has %d endpoints", len(listed)), append(fresh, check.About(spec.ProxyBackendChangeLossless, kept...)...)...)
			}
		})

	check.It(spec.ProxyClusterIPOutlivesBackends, "serves the same cluster IP after all pods of a Service are replaced", check.KeepsTimeline(),
		func(ctx context.Context, net *check.Network) {
			old, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, kit.Exposed("app"))
			callers := append(clients, check.Host(net.Node(2)))
			remembered := check.ServiceAddress(svc, kit.ExposedPort)
			net.Expect(ctx, "the Service is created", eachWay(remembered, check.AnsweredBy(old...), callers...)...)
			check.Concurrently(len(old), func(i int) { net.Remove(ctx, old[i]) })
			net.Expect(ctx, "all backends are removed", once(eachWay(remembered, check.Unanswered(), callers...))...)
			pods := net.Backends(ctx, "app", net.Node(1), net.Node(2))
			net.Expect(ctx, "new backends are added", clusterIPCalls(svc, check.AnsweredByEach(pods...), callers...)...)
		})
})
