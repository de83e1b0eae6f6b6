package modes

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// gap judges what a node has followed after a gap, which leave begins and come ends. It need not serve traffic during the gap.
func gap(ctx context.Context, net *check.Network, node candidate.Node, what string, leave, come func(node string)) {
	ginkgo.GinkgoHelper()
	pods, client := net.Backends(ctx, "app", net.Node(0), net.Node(1)), net.ClientPod(ctx, node.Name)
	inside := []candidate.Client{client, check.Host(node.Name)}
	// Five slices of one endpoint each: a proxy that reads only some of them, or takes what it reads last for all, shows.
	many := kit.ExposeSelectorless(ctx, net, "many")
	manySlices := listedApart(ctx, net, many, append(pods, net.Backends(ctx, "more", net.Node(0), net.Node(1), net.Node(2))...))
	shrinks, ends, stays := kit.ExposeSelectorless(ctx, net, "shrinks", kit.OnNodePorts()), kit.ExposeSelectorless(ctx, net, "ends"), kit.ExposeSelectorless(ctx, net, "stays")
	slice := net.CreateSlice(ctx, net.Slice(shrinks, pods...))
	net.CreateSlice(ctx, net.Slice(ends, pods...)) // it stays when the Service goes
	net.CreateSlice(ctx, net.Slice(stays, pods...))
	nodePorts := func(want check.Want) []check.Case {
		return kit.NodePortsAt(kit.PrimaryOf(net, node), node.Name, shrinks, want)
	}
	each := check.AnsweredByEach(pods...)
	net.Expect(ctx, "the Services are created", slices.Concat(
		kit.ToClusterIP(many, check.AnsweredByEach(manySlices.pods...), inside...), kit.ToClusterIP(stays, each, inside...),
		kit.ToClusterIP(shrinks, each, inside...), nodePorts(each), kit.ToClusterIP(ends, each, inside...))...)

	leave(node.Name)
	comes := kit.ExposeSelectorless(ctx, net, "comes") // before the other one goes, whose address it would be given by a server that takes the first free one
	net.CreateSlice(ctx, net.Slice(comes, pods...))
	slice.Endpoints = net.Slice(shrinks, pods[1]).Endpoints
	net.UpdateSlice(ctx, slice)
	net.Unexpose(ctx, ends.Name)
	net.DeleteSlice(ctx, manySlices.slices[0])
	come(node.Name)
	net.Expect(ctx, what, slices.Concat(
		kit.ToClusterIP(comes, each, inside...), kit.ToClusterIP(stays, each, inside...),
		kit.ToClusterIP(shrinks, kit.OnlyBy(2, pods[1]), inside...), nodePorts(kit.OnlyBy(2, pods[1])),
		kit.Once(kit.ToClusterIP(ends, check.NotBy(pods...), inside...)),
		kit.ToClusterIP(many, kit.ExactlyBy(len(manySlices.pods), manySlices.pods[1:]...), inside...))...)
	slice.Endpoints = net.Slice(shrinks, pods[0]).Endpoints
	net.UpdateSlice(ctx, slice)
	net.Expect(ctx, "endpoints change after the proxy recovers", append(kit.ToClusterIP(shrinks, kit.OnlyBy(2, pods[0]), inside...), nodePorts(kit.OnlyBy(2, pods[0]))...)...)
}

var _ = ginkgo.Describe("a proxy that did not run for a while", func() {
	check.It(spec.ProxyGapFollowed, "catches up on Service and EndpointSlice changes made while the proxy was stopped", check.KeepsTimeline(), check.Long(), check.Needs(spec.ProxyStops), check.AloneUnless(spec.OwnNodes),
		func(ctx context.Context, net *check.Network) {
			gap(ctx, net, kit.Stoppable(ctx, net), "the proxy is started",
				func(node string) { check.Must(net.OwnNodes().StopProxy(ctx, node)) },
				func(node string) {
					check.Must(net.OwnNodes().StartProxy(ctx, node, candidate.ProxyConfiguration{}))
				})
		})
})

var _ = ginkgo.Describe("an endpoint that was not ready when the proxy ended", func() {
	check.It(spec.ProxyGapFollowed, "catches up on pod readiness changes made while the proxy was stopped", check.KeepsTimeline(), check.Long(), check.Needs(spec.ProxyStops), check.AloneUnless(spec.OwnNodes),
		func(ctx context.Context, net *check.Network) {
			node := kit.Stoppable(ctx, net)
			pods, client := net.Backends(ctx, "app", net.Node(0), net.Node(1)), net.ClientPod(ctx, node.Name)
			net.SetReady(ctx, pods[1], false)
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
			paths := func(want check.Want) []check.Case {
				return append(kit.ToClusterIP(svc, want, client, check.Host(node.Name)), kit.NodePortsAt(kit.PrimaryOf(net, node), node.Name, svc, want)...)
			}
			net.Expect(ctx, "one of two endpoints is ready", paths(kit.OnlyBy(2, pods[0]))...)
			check.Must(net.OwnNodes().StopProxy(ctx, node.Name))
			net.SetReady(ctx, pods[1], true)
			kit.ExpectListed(ctx, net, svc, "both endpoints are ready", pods...)
			check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{}))
			net.Expect(ctx, "the proxy is started", paths(check.AnsweredByEach(pods...))...)
			check.Must(net.OwnNodes().StopProxy(ctx, node.Name))
			net.SetReady(ctx, pods[0], false)
			check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{}))
			net.Expect(ctx, "the proxy is restarted", paths(kit.OnlyBy(2, pods[1]))...)
		})
})

var _ = ginkgo.Describe("a proxy that was cut off from the API server", func() {
	check.It(spec.ProxyGapFollowed, "catches up on changes made while the proxy was disconnected from the API server", check.Needs(spec.OwnNodes), check.KeepsTimeline(), check.Long(),
		func(ctx context.Context, net *check.Network) {
			gap(ctx, net, net.AddNode(ctx, candidate.ProxyConfiguration{}), "the connection to the API server is restored",
				func(node string) { check.Must(net.OwnNodes().Interfere(ctx, node, candidate.Disconnect)) },
				func(node string) { check.Must(net.OwnNodes().Interfere(ctx, node, candidate.Reconnect)) })
		})
})

var _ = ginkgo.Describe("a proxy whose watches have expired", func() {
	// The API server knows no change that is older than itself, so it cannot tell the proxy what it missed.
	check.It(spec.ProxyGapFollowed, "catches up on changes after the API server restarts while the proxy is disconnected", check.Needs(spec.OwnNodes, spec.RestartControlPlane), check.Alone(),
		func(ctx context.Context, net *check.Network) {
			var before string
			gap(ctx, net, net.AddNode(ctx, candidate.ProxyConfiguration{}), "the connection to the restarted API server is restored",
				func(node string) {
					services, err := net.Client().CoreV1().Services(net.Namespace()).List(ctx, metav1.ListOptions{})
					check.Must(err)
					before = services.ResourceVersion
					check.Must(net.OwnNodes().Interfere(ctx, node, candidate.Disconnect))
				},
				func(node string) {
					net.Restart(ctx)
					check.Record("a watch resumed from before the interruption", "%s", continued(ctx, net, before))
					check.Must(net.OwnNodes().Interfere(ctx, node, candidate.Reconnect))
				})
		})
})

// continued says what the API server tells a watch that begins at a resource version.
func continued(ctx context.Context, net *check.Network, version string) string {
	ginkgo.GinkgoHelper()
	w, err := net.Client().CoreV1().Services(net.Namespace()).Watch(ctx, metav1.ListOptions{ResourceVersion: version, TimeoutSeconds: new(int64(1))})
	if apierrors.IsResourceExpired(err) || apierrors.IsGone(err) {
		return "has expired"
	}
	check.Must(err)
	defer w.Stop()
	for e := range w.ResultChan() {
		if err := apierrors.FromObject(e.Object); e.Type == watch.Error && (apierrors.IsResourceExpired(err) || apierrors.IsGone(err)) {
			return "has expired"
		}
		if e.Type != watch.Error {
			break // an expired watch delivers no change
		}
	}
	return "continues"
}

var _ = ginkgo.Describe("a proxy whose API server was restarted", func() {
	check.It(spec.ProxyGapFollowed, "keeps serving during an API server restart and applies later changes", check.Needs(spec.OwnNodes, spec.RestartControlPlane), check.Alone(),
		func(ctx context.Context, net *check.Network) {
			node := net.AddNode(ctx, candidate.ProxyConfiguration{})
			pods, client := net.Backends(ctx, "app", net.Node(0), net.Node(1)), net.ClientPod(ctx, node.Name)
			inside := []candidate.Client{client, check.Host(node.Name), check.Host(net.Node(2))}
			each, by := check.AnsweredByEach(pods...), check.AnsweredBy(pods...)
			stays, changes, goes := net.Expose(ctx, kit.Exposed("stays", kit.Selecting("app"))), kit.ExposeSelectorless(ctx, net, "changes"), net.Expose(ctx, kit.Exposed("goes", kit.Selecting("app")))
			slice := net.CreateSlice(ctx, net.Slice(changes, pods...))
			for _, svc := range []*corev1.Service{stays, changes, goes} {
				net.Expect(ctx, "the Services are created", kit.ToClusterIP(svc, each, inside...)...)
			}
			kit.Lossless(ctx, net, spec.ProxyRestartKeepsTraffic, func() { net.Restart(ctx) }, kit.Connections(kit.ToClusterIP(stays, by, inside...))...)
			comes := net.Expose(ctx, kit.Exposed("comes", kit.Selecting("app")))
			slice.Endpoints = net.Slice(changes, pods[1]).Endpoints
			net.UpdateSlice(ctx, slice)
			net.Unexpose(ctx, goes.Name)
			net.Expect(ctx, "the API server is available again", slices.Concat(
				kit.ToClusterIP(stays, each, inside...), kit.ToClusterIP(comes, each, inside...), kit.ToClusterIP(changes, kit.OnlyBy(2, pods[1]), inside...),
				kit.Once(kit.ToClusterIP(goes, check.NotBy(pods...), inside...)))...)
		})
})

// apart are pods, each of which is listed in an EndpointSlice of its own.
type apart struct {
	pods   []candidate.Pod
	slices []*discoveryv1.EndpointSlice
}

func listedApart(ctx context.Context, net *check.Network, svc *corev1.Service, pods []candidate.Pod) apart {
	ginkgo.GinkgoHelper()
	a := apart{pods: pods, slices: make([]*discoveryv1.EndpointSlice, len(pods))}
	for i, pod := range pods {
		a.slices[i] = net.CreateSlice(ctx, net.Slice(svc, pod))
	}
	return a
}
