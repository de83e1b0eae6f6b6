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

// expectProxyCatchesUp interrupts the node's proxy, changes several Services, resumes the proxy, and asserts that it applies all the
// changes. The node does not have to serve traffic during the interruption.
func expectProxyCatchesUp(ctx context.Context, net *check.Network, node candidate.Node, what string, interrupt, resume func(node string)) {
	ginkgo.GinkgoHelper()
	pods, client := net.Backends(ctx, "app", net.Node(0), net.Node(1)), net.ClientPod(ctx, node.Name)
	inside := []candidate.Client{client, check.Host(node.Name)}
	// Give one Service five slices with one endpoint each, to catch a proxy that reads only some of the slices or keeps only the last.
	many := kit.ExposeSelectorless(ctx, net, "many")
	manySlices := createSlicePerPod(ctx, net, many, append(pods, net.Backends(ctx, "more", net.Node(0), net.Node(1), net.Node(2))...))
	shrinks, deleted, unchanged := kit.ExposeSelectorless(ctx, net, "shrinks", kit.OnNodePorts()), kit.ExposeSelectorless(ctx, net, "ends"), kit.ExposeSelectorless(ctx, net, "stays")
	slice := net.CreateSlice(ctx, net.Slice(shrinks, pods...))
	net.CreateSlice(ctx, net.Slice(deleted, pods...)) // this slice is left in place when its Service is deleted below
	net.CreateSlice(ctx, net.Slice(unchanged, pods...))
	nodePorts := func(want check.Want) []check.Case {
		return kit.NodePortsAt(kit.PrimaryOf(net, node), node.Name, shrinks, want)
	}
	each := check.AnsweredByEach(pods...)
	net.Expect(ctx, "the Services are created", slices.Concat(
		kit.ToClusterIP(many, check.AnsweredByEach(manySlices.pods...), inside...), kit.ToClusterIP(unchanged, each, inside...),
		kit.ToClusterIP(shrinks, each, inside...), nodePorts(each), kit.ToClusterIP(deleted, each, inside...))...)

	interrupt(node.Name)
	added := kit.ExposeSelectorless(ctx, net, "comes") // created before the deletion, so that it cannot get the deleted Service's cluster IP
	net.CreateSlice(ctx, net.Slice(added, pods...))
	slice.Endpoints = net.Slice(shrinks, pods[1]).Endpoints
	net.UpdateSlice(ctx, slice)
	net.Unexpose(ctx, deleted.Name)
	net.DeleteSlice(ctx, manySlices.slices[0])
	resume(node.Name)
	net.Expect(ctx, what, slices.Concat(
		kit.ToClusterIP(added, each, inside...), kit.ToClusterIP(unchanged, each, inside...),
		kit.ToClusterIP(shrinks, kit.OnlyBy(2, pods[1]), inside...), nodePorts(kit.OnlyBy(2, pods[1])),
		kit.Once(kit.ToClusterIP(deleted, check.NotBy(pods...), inside...)),
		kit.ToClusterIP(many, kit.ExactlyBy(len(manySlices.pods), manySlices.pods[1:]...), inside...))...)
	slice.Endpoints = net.Slice(shrinks, pods[0]).Endpoints
	net.UpdateSlice(ctx, slice)
	net.Expect(ctx, "endpoints change after the proxy recovers", append(kit.ToClusterIP(shrinks, kit.OnlyBy(2, pods[0]), inside...), nodePorts(kit.OnlyBy(2, pods[0]))...)...)
}

var _ = ginkgo.Describe("a proxy that did not run for a while", func() {
	check.It(spec.ProxyGapFollowed, "catches up on Service and EndpointSlice changes made while the proxy was stopped", check.KeepsTimeline(), check.Long(), check.Needs(spec.ProxyStops), check.AloneUnless(spec.OwnNodes),
		func(ctx context.Context, net *check.Network) {
			expectProxyCatchesUp(ctx, net, kit.Stoppable(ctx, net), "the proxy is started",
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
			all, client := net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(0)), net.ClientPod(ctx, node.Name)
			pods, late := all[:2], all[2]
			net.SetReady(ctx, pods[1], false)
			net.SetReady(ctx, late, false)
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
			paths := func(want check.Want) []check.Case {
				return append(kit.ToClusterIP(svc, want, client, check.Host(node.Name)), kit.NodePortsAt(kit.PrimaryOf(net, node), node.Name, svc, want)...)
			}
			net.Expect(ctx, "one of three endpoints is ready", paths(kit.OnlyBy(3, pods[0]))...)
			check.Must(net.OwnNodes().StopProxy(ctx, node.Name))
			net.SetReady(ctx, pods[1], true)
			kit.ExpectListed(ctx, net, svc, "two endpoints are ready", all...)
			check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{}))
			net.Expect(ctx, "the proxy is started", paths(check.AnsweredByEach(pods...))...)
			check.Must(net.OwnNodes().StopProxy(ctx, node.Name))
			net.SetReady(ctx, pods[0], false)
			check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{}))
			net.Expect(ctx, "the proxy is restarted", paths(kit.OnlyBy(3, pods[1]))...)
			net.SetReady(ctx, late, true)
			net.Expect(ctx, "an endpoint that was unready while the proxy restarted becomes ready", paths(check.AnsweredByEach(pods[1], late))...)
		})
})

var _ = ginkgo.Describe("a proxy that was cut off from the API server", func() {
	check.It(spec.ProxyGapFollowed, "catches up on changes made while the proxy was disconnected from the API server", check.Needs(spec.OwnNodes), check.KeepsTimeline(), check.Long(),
		func(ctx context.Context, net *check.Network) {
			expectProxyCatchesUp(ctx, net, net.AddNode(ctx, candidate.ProxyConfiguration{}), "the connection to the API server is restored",
				func(node string) { check.Must(net.OwnNodes().Interfere(ctx, node, candidate.Disconnect)) },
				func(node string) { check.Must(net.OwnNodes().Interfere(ctx, node, candidate.Reconnect)) })
		})
})

var _ = ginkgo.Describe("a proxy whose watches have expired", func() {
	// A restarted API server has no watch history, so it cannot replay the changes that the proxy missed.
	check.It(spec.ProxyGapFollowed, "catches up on changes after the API server restarts while the proxy is disconnected", check.Needs(spec.OwnNodes, spec.RestartControlPlane), check.Alone(),
		func(ctx context.Context, net *check.Network) {
			var before string
			expectProxyCatchesUp(ctx, net, net.AddNode(ctx, candidate.ProxyConfiguration{}), "the connection to the restarted API server is restored",
				func(node string) {
					services, err := net.Client().CoreV1().Services(net.Namespace()).List(ctx, metav1.ListOptions{})
					check.Must(err)
					before = services.ResourceVersion
					check.Must(net.OwnNodes().Interfere(ctx, node, candidate.Disconnect))
				},
				func(node string) {
					net.Restart(ctx)
					check.Record("a watch resumed from before the interruption", "%s", describeWatchResumption(ctx, net, before))
					check.Must(net.OwnNodes().Interfere(ctx, node, candidate.Reconnect))
				})
		})
})

// describeWatchResumption tries to watch Services from the given resource version, and returns "continues" or "has expired" for the report.
func describeWatchResumption(ctx context.Context, net *check.Network, version string) string {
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
			break // an ordinary event proves that the watch has not expired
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
			unchanged, changes, removed := net.Expose(ctx, kit.Exposed("stays", kit.Selecting("app"))), kit.ExposeSelectorless(ctx, net, "changes"), net.Expose(ctx, kit.Exposed("goes", kit.Selecting("app")))
			slice := net.CreateSlice(ctx, net.Slice(changes, pods...))
			for _, svc := range []*corev1.Service{unchanged, changes, removed} {
				net.Expect(ctx, "the Services are created", kit.ToClusterIP(svc, each, inside...)...)
			}
			kit.Lossless(ctx, net, spec.ProxyRestartKeepsTraffic, func() { net.Restart(ctx) }, kit.Connections(kit.ToClusterIP(unchanged, by, inside...))...)
			added := net.Expose(ctx, kit.Exposed("comes", kit.Selecting("app")))
			slice.Endpoints = net.Slice(changes, pods[1]).Endpoints
			net.UpdateSlice(ctx, slice)
			net.Unexpose(ctx, removed.Name)
			net.Expect(ctx, "the API server is available again", slices.Concat(
				kit.ToClusterIP(unchanged, each, inside...), kit.ToClusterIP(added, each, inside...), kit.ToClusterIP(changes, kit.OnlyBy(2, pods[1]), inside...),
				kit.Once(kit.ToClusterIP(removed, check.NotBy(pods...), inside...)))...)
		})
})

type podsWithSlices struct {
	pods   []candidate.Pod
	slices []*discoveryv1.EndpointSlice
}

func createSlicePerPod(ctx context.Context, net *check.Network, svc *corev1.Service, pods []candidate.Pod) podsWithSlices {
	ginkgo.GinkgoHelper()
	a := podsWithSlices{pods: pods, slices: make([]*discoveryv1.EndpointSlice, len(pods))}
	for i, pod := range pods {
		a.slices[i] = net.CreateSlice(ctx, net.Slice(svc, pod))
	}
	return a
}
