package endpoints

import (
	"context"
	"fmt"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/util/insist"
)

func startPodWithLabels(ctx context.Context, net *check.Network, labels map[string]string) candidate.Pod {
	ginkgo.GinkgoHelper()
	return net.Start(ctx, candidate.Pod{Node: net.Node(0), Labels: labels})
}

func patchPodLabels(ctx context.Context, net *check.Network, pod candidate.Pod, labels string) {
	ginkgo.GinkgoHelper()
	patch := fmt.Sprintf(`{"metadata":{"labels":%s}}`, labels)
	check.Must(insist.Patch(ctx, net.Client().CoreV1().Pods(pod.Namespace), pod.Name, types.MergePatchType, patch))
}

// awaitEndpointControllers gives the endpoint controllers time to process earlier changes. It creates another Service for the given app, and
// waits until the EndpointSlices of that Service list the given pods.
func awaitEndpointControllers(ctx context.Context, net *check.Network, app string, pods ...candidate.Pod) {
	ginkgo.GinkgoHelper()
	later := net.Expose(ctx, kit.Exposed(net.Name("later"), kit.Selecting(app)))
	kit.ExpectListed(ctx, net, later, "another Service is created", pods...)
}

func listNonMirroredSlices(ctx context.Context, net *check.Network, svc *corev1.Service) []discoveryv1.EndpointSlice {
	ginkgo.GinkgoHelper()
	return slices.DeleteFunc(kit.SlicesNaming(ctx, net, svc), func(s discoveryv1.EndpointSlice) bool {
		return s.Labels[discoveryv1.LabelManagedBy] == "endpointslicemirroring-controller.k8s.io"
	})
}

var _ = ginkgo.Describe("the selector of a Service", func() {
	check.It(spec.ProxySelectorAllLabels, "selects only the pods in the Service's namespace that match every label of its selector", check.Backends(4), func(ctx context.Context, net *check.Network) {
		labels := []map[string]string{
			{"app": "shop", "tier": "front"}, {"app": "shop", "tier": "front", "more": "yes"},
			{"app": "shop"}, {"tier": "front"}, {"app": "shop", "tier": "back"}, nil,
		}
		pods := make([]candidate.Pod, len(labels))
		var client candidate.Client
		starts := []func(){
			func() { client = net.ClientPod(ctx, net.Node(0)) },
			func() {
				net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Namespace: net.NewNamespace(ctx)}, Node: net.Node(0), Labels: labels[0]})
			},
		}
		for i := range labels {
			starts = append(starts, func() { pods[i] = net.Start(ctx, candidate.Pod{Node: net.Node(min(i/2, 1)), Labels: labels[i]}) })
		}
		check.Concurrently(len(starts), func(i int) { starts[i]() })
		both := pods[:2:2]
		svc := net.Expose(ctx, kit.Exposed("shop", check.With(func(s *corev1.Service) { s.Spec.Selector = map[string]string{"app": "shop", "tier": "front"} })))
		kit.ExpectListed(ctx, net, svc, "the Service is created", both...)
		// Start one more matching pod. Once it is listed, the controllers have also seen all the earlier pods.
		both = append(both, startPodWithLabels(ctx, net, map[string]string{"app": "shop", "tier": "front"}))
		kit.ExpectListed(ctx, net, svc, "a pod that matches every label of the selector is started", both...)
		net.Expect(ctx, "a pod that matches every label of the selector is started",
			check.Case{From: client, To: check.ServiceAddress(svc, kit.ExposedPort), Want: check.AnsweredByEach(both...)})
	})

	check.It(spec.ProxySelectorAllLabels, "updates a Service's endpoints when pod labels change", func(ctx context.Context, net *check.Network) {
		pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
		svc := net.Expose(ctx, kit.Exposed("app"))
		kit.ExpectListed(ctx, net, svc, "the Service is created", pods...)
		patchPodLabels(ctx, net, pods[0], `{"app":"other"}`)
		kit.ExpectListed(ctx, net, svc, "the value of a pod label changes", pods[1])
		patchPodLabels(ctx, net, pods[1], `{"app":null}`)
		kit.ExpectListed(ctx, net, svc, "a label of a pod is removed")
		patchPodLabels(ctx, net, pods[0], `{"app":"app"}`)
		kit.ExpectListed(ctx, net, svc, "a pod is relabeled to match the selector", pods[0])
	})

	check.It(spec.ProxySelectorAllLabels, "updates a Service's endpoints when its selector changes", func(ctx context.Context, net *check.Network) {
		a, b := net.Backends(ctx, "a", net.Node(0))[0], net.Backends(ctx, "b", net.Node(1))[0]
		svc := net.Expose(ctx, kit.Exposed("a"))
		kit.ExpectListed(ctx, net, svc, "the Service is created", a)
		net.Change(ctx, svc.Name, `{"spec":{"selector":{"app":"b"}}}`)
		kit.ExpectListed(ctx, net, svc, "the selector changes", b)
	})

	check.It(spec.ProxySelectorAdded, "uses only the selected pods as endpoints after a selector is added, changed or set again", check.Long(),
		func(ctx context.Context, net *check.Network) {
			byHand, first, second := net.Backends(ctx, "by-hand", net.Node(0))[0], net.Backends(ctx, "first", net.Node(1))[0], net.Backends(ctx, "second", net.Node(2))[0]
			all := []candidate.Pod{byHand, first, second}
			clients := kit.ClientPods(ctx, net)
			svc := net.Expose(ctx, kit.Exposed("app", kit.WithoutSelector()))
			object := createEndpointsForPods(ctx, net, svc, byHand)
			selects := func(what, app string, pods ...candidate.Pod) {
				ginkgo.GinkgoHelper()
				if app != "" {
					net.Change(ctx, svc.Name, `{"spec":{"selector":{"app":"`+app+`"}}}`)
				}
				kit.ExpectListed(ctx, net, svc, what, pods...)
				net.Expect(ctx, what, kit.ClusterIPCalls(svc, kit.OnlyBy(len(all), pods...), clients...)...)
			}
			selects("an Endpoints object is created manually", "", byHand)
			selects("a selector is added to a Service with a manually managed Endpoints object", "first", first)
			kit.Converge(ctx, net, "a selector is added (Endpoints object)", func(g Gomega) {
				g.Expect(kit.AddressesOfObject(ctx, net, svc)).To(ConsistOf(kit.AddressesOf(net.PrimaryFamily(), first)), "addresses of the Endpoints object %s", object.Name)
			})
			selects("the selector changes", "second", second)
			net.Change(ctx, svc.Name, `{"spec":{"selector":null}}`)
			awaitEndpointControllers(ctx, net, "first", first) // wait until the controllers have seen that the selector is gone
			selects("a different selector is set", "first", first)
			net.Remove(ctx, first)
			first = net.Backends(ctx, "first", net.Node(0))[0]
			selects("its pod is replaced", "", first)
		})

	check.It(spec.ProxySelectorAdded, "uses only the selected pods as endpoints after a Service changes to ExternalName and back", check.Long(),
		func(ctx context.Context, net *check.Network) {
			old := net.Backends(ctx, "app", net.Node(0))[0]
			client := net.ClientPod(ctx, net.Node(1))
			svc := net.Expose(ctx, kit.Exposed("app"))
			kit.ExpectListed(ctx, net, svc, "the Service is created", old)
			net.Change(ctx, svc.Name, `{"spec":{"type":"ExternalName","externalName":"`+kit.ExternalHost+`","selector":null,"clusterIP":null,"clusterIPs":null}}`)
			awaitEndpointControllers(ctx, net, "app", old)
			net.Remove(ctx, old)
			young := net.Backends(ctx, "app", net.Node(2))[0]
			net.Change(ctx, svc.Name, `{"spec":{"type":"ClusterIP","externalName":null,"selector":{"app":"app"}}}`)
			kit.ExpectListed(ctx, net, svc, "a former ExternalName Service has a selector again", young)
			now := net.Get(ctx, svc.Name)
			Expect(now).To(check.BeAccepted())
			net.Expect(ctx, "a former ExternalName Service has a selector again", kit.ClusterIPCalls(now.Service, kit.OnlyBy(2, young), client)...)
		})

	check.It(spec.ProxyExternalNameNoEndpoints, "creates no EndpointSlices or Endpoints for an ExternalName Service with a selector", func(ctx context.Context, net *check.Network) {
		pod := net.Backends(ctx, "app", net.Node(0))[0]
		alias := net.Expose(ctx, check.Service("alias", check.ExternalName("example.com"), kit.Selecting("app")))
		ported := net.Expose(ctx, kit.Exposed("ported", check.ExternalName("example.com"), kit.Selecting("app"),
			check.WithPorts(check.Port("tcp", corev1.ProtocolTCP, kit.ExposedPort, check.BackendPort))))
		awaitEndpointControllers(ctx, net, "app", pod)
		for _, svc := range []*corev1.Service{alias, ported} {
			Expect(kit.AddressesIn(kit.SlicesNaming(ctx, net, svc))).To(BeEmpty(), "endpoints of Service %s", svc.Name)
			Expect(kit.SlicesNaming(ctx, net, svc)).To(BeEmpty(), "EndpointSlices of Service %s", svc.Name)
			expectNoEndpointsObject(ctx, net, svc)
		}
	})
})

var _ = ginkgo.Describe("the endpoints of a Service without a selector", func() {
	check.It(spec.ProxySelectorlessUntouched, "does not create or modify EndpointSlices for a Service without a selector", func(ctx context.Context, net *check.Network) {
		pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
		svc := net.Expose(ctx, kit.Exposed("byhand", kit.WithoutSelector()))
		none := net.Expose(ctx, kit.Exposed("none", kit.WithoutSelector()))
		unmanaged := net.CreateSlice(ctx, net.Slice(svc, pods[0]))
		managed := net.Slice(svc, pods[0])
		managed.Labels[discoveryv1.LabelManagedBy] = "somebody.example.com"
		managed = net.CreateSlice(ctx, managed)
		// Change the Service and a pod, so that the controllers have a reason to sync.
		net.Change(ctx, svc.Name, `{"metadata":{"labels":{"changed":"yes"}}}`)
		net.SetReady(ctx, pods[0], false)
		net.SetReady(ctx, pods[0], true)
		awaitEndpointControllers(ctx, net, "app", pods...)
		found := map[string]string{}
		for _, s := range kit.SlicesNaming(ctx, net, svc) {
			found[s.Name] = s.ResourceVersion
		}
		Expect(found).To(Equal(map[string]string{unmanaged.Name: unmanaged.ResourceVersion, managed.Name: managed.ResourceVersion}),
			"EndpointSlices of the Service, with their resourceVersion")
		Expect(kit.SlicesNaming(ctx, net, none)).To(BeEmpty(), "EndpointSlices of a Service for which none were created manually")
		expectNoEndpointsObject(ctx, net, svc)
	})

	check.It(spec.ProxySelectorlessUntouched, "stops managing a Service's EndpointSlices when its selector is removed", func(ctx context.Context, net *check.Network) {
		pods := net.Backends(ctx, "app", net.Node(0))
		svc := net.Expose(ctx, kit.Exposed("app"))
		kit.ExpectListed(ctx, net, svc, "the Service is created", pods...)
		net.Change(ctx, svc.Name, `{"spec":{"selector":null}}`)
		later := net.Backends(ctx, "app", net.Node(1))[0]
		awaitEndpointControllers(ctx, net, "app", pods[0], later) // wait until the controllers have seen that the selector is gone
		Expect(kit.AddressesIn(kit.SlicesNaming(ctx, net, svc))).NotTo(ContainElement(kit.AddressesOf(net.PrimaryFamily(), later)[0]), "endpoints of a Service whose selector was removed before the pod was created")
		for _, s := range kit.SlicesNaming(ctx, net, svc) { // delete the controller's slices, as an external manager would
			net.DeleteSlice(ctx, &s)
		}
		slice := net.CreateSlice(ctx, net.Slice(svc, later))
		net.SetReady(ctx, pods[0], false)
		awaitEndpointControllers(ctx, net, "app", pods[0], later)
		Expect(kit.AddressesIn(listNonMirroredSlices(ctx, net, svc))).To(ConsistOf(kit.AddressesOf(net.PrimaryFamily(), later)), "endpoints in non-mirrored EndpointSlices, of which %s is manually managed", slice.Name)
	})
})
