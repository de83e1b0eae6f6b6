package endpoints

import (
	"context"
	"fmt"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// createServiceAndEndpoints creates a Service without a selector, and an Endpoints object for it with n unused addresses. The Service is
// headless, so that proxies ignore it.
func createServiceAndEndpoints(ctx context.Context, net *check.Network, name string, n int, labels map[string]string) (*corev1.Service, *corev1.Endpoints) {
	ginkgo.GinkgoHelper()
	svc := net.Expose(ctx, kit.Exposed(name, kit.WithoutSelector(), check.Headless()))
	subset := corev1.EndpointSubset{Ports: []corev1.EndpointPort{{Name: "tcp", Port: check.BackendPort, Protocol: corev1.ProtocolTCP}}}
	address := kit.FirstAddress(net.PrimaryFamily())
	for range n {
		subset.Addresses = append(subset.Addresses, corev1.EndpointAddress{IP: address.String()})
		address = address.Next()
	}
	return svc, createEndpointsObject(ctx, net, svc, labels, subset)
}

// expectMirrored asserts that the EndpointSlices of the Service have the addresses, readiness and ports of the Endpoints object.
func expectMirrored(ctx context.Context, net *check.Network, svc *corev1.Service, what string, object *corev1.Endpoints) {
	ginkgo.GinkgoHelper()
	want, ports := []string{}, []string{}
	for _, s := range object.Subsets {
		for _, a := range s.Addresses {
			want = append(want, a.IP+" ready true")
		}
		for _, a := range s.NotReadyAddresses {
			want = append(want, a.IP+" ready false")
		}
		for _, p := range s.Ports {
			ports = append(ports, fmt.Sprintf("%s %d/%s", p.Name, p.Port, p.Protocol))
		}
	}
	kit.ExpectSlices(ctx, net, svc, what, func(g Gomega, found []discoveryv1.EndpointSlice) {
		got := []string{}
		for _, s := range found {
			for _, e := range s.Endpoints {
				got = append(got, e.Addresses[0]+" ready "+kit.ConditionValue(e.Conditions.Ready, true))
			}
		}
		g.Expect(kit.Compared(got, want, "mirrored endpoints")).To(BeEmpty(), "mirrored endpoints")
		g.Expect(describeSlicePorts(found)).To(ConsistOf(ports), "mirrored ports")
	})
}

func expectMirroredAddressCount(ctx context.Context, net *check.Network, svc *corev1.Service, what string, n int) {
	ginkgo.GinkgoHelper()
	kit.ExpectSlices(ctx, net, svc, what, func(g Gomega, found []discoveryv1.EndpointSlice) {
		g.Expect(len(kit.AddressesIn(found))).To(Equal(n), "number of mirrored addresses")
	})
}

var _ = ginkgo.Describe("a hand-made Endpoints object", func() {
	check.It(spec.ProxySelectorlessEndpointsMirrored, "mirrors a manually created Endpoints object to EndpointSlices as it is updated and deleted", func(ctx context.Context, net *check.Network) {
		svc, object := createServiceAndEndpoints(ctx, net, "byhand", 3, nil)
		expectMirrored(ctx, net, svc, "the Endpoints object is created", object)
		subset := &object.Subsets[0]
		subset.Addresses, subset.NotReadyAddresses = subset.Addresses[:1], subset.Addresses[1:]
		object = updateEndpointsObject(ctx, net, object)
		expectMirrored(ctx, net, svc, "addresses are no longer ready", object)
		object.Subsets[0].Ports[0].Port = 9090
		object = updateEndpointsObject(ctx, net, object)
		expectMirrored(ctx, net, svc, "a port changes", object)
		check.Must(insist.Delete(ctx, net.Client().CoreV1().Endpoints(svc.Namespace), object.Name, metav1.DeleteOptions{}))
		expectMirroredAddressCount(ctx, net, svc, "the Endpoints object is deleted", 0)
	})

	check.It(spec.ProxySelectorlessEndpointsMirrored, "mirrors a manually edited Endpoints object after its Service's selector is removed", check.Long(), func(ctx context.Context, net *check.Network) {
		pods := net.Backends(ctx, "app", net.Node(0))
		svc := net.Expose(ctx, kit.Exposed("app"))
		kit.ExpectListed(ctx, net, svc, "the Service is created", pods...)
		// Wait for the Endpoints object before removing the selector. After that, the controller skips the Service and would never fill in
		// the object (syncService in pkg/controller/endpoint, v1.37.1).
		if !net.Poll(ctx, check.ConvergenceBound, func() bool { return len(kit.AddressesOfObject(ctx, net, svc)) > 0 }) {
			check.Must(fmt.Errorf("the Endpoints controller has not listed the pod of Service %s", svc.Name))
		}
		net.Change(ctx, svc.Name, `{"spec":{"selector":null}}`)
		awaitEndpointControllers(ctx, net, "app", pods...) // wait until the controllers have seen that the selector is gone
		byHand := kit.FirstAddress(net.PrimaryFamily()).String()
		objects := net.Client().CoreV1().Endpoints(svc.Namespace)
		check.Must(retry.RetryOnConflict(retry.DefaultBackoff, func() error {
			object, err := objects.Get(ctx, svc.Name, metav1.GetOptions{})
			if err != nil {
				return err
			}
			object.Subsets = []corev1.EndpointSubset{{Addresses: []corev1.EndpointAddress{{IP: byHand}}, Ports: object.Subsets[0].Ports}}
			_, err = objects.Update(ctx, object, metav1.UpdateOptions{})
			return err
		}))
		kit.ExpectSlices(ctx, net, svc, "its Endpoints object is edited manually", func(g Gomega, found []discoveryv1.EndpointSlice) {
			g.Expect(kit.AddressesIn(found)).To(ContainElement(byHand), "addresses of its EndpointSlices")
		})
	})

	check.It(spec.ProxySelectorlessEndpointsMirrored, "mirrors at most 1,000 addresses of an Endpoints object to EndpointSlices", func(ctx context.Context, net *check.Network) {
		all, object := createServiceAndEndpoints(ctx, net, "all", 1000, nil)
		expectMirrored(ctx, net, all, "an Endpoints object with 1000 addresses is created", object)
		more, _ := createServiceAndEndpoints(ctx, net, "more", 1001, nil)
		expectMirroredAddressCount(ctx, net, more, "an Endpoints object with 1001 addresses is created", 1000)
	})

	check.It(spec.ProxySelectorlessEndpointsMirrored, "does not mirror an Endpoints object that has the skip-mirror label", func(ctx context.Context, net *check.Network) {
		skip := map[string]string{discoveryv1.LabelSkipMirror: "true"}
		skipped, _ := createServiceAndEndpoints(ctx, net, "skipped", 2, skip)
		svc, object := createServiceAndEndpoints(ctx, net, "later", 2, nil)
		expectMirrored(ctx, net, svc, "another Endpoints object is created", object)
		Expect(kit.AddressesIn(kit.SlicesNaming(ctx, net, skipped))).To(BeEmpty(), "endpoints mirrored despite the skip-mirror label")
		object.Labels = skip
		updateEndpointsObject(ctx, net, object)
		expectMirroredAddressCount(ctx, net, svc, "the skip-mirror label is added to the Endpoints object", 0)
	})

	check.It(spec.ProxySelectorlessEndpointsMirrored, "mirrors an Endpoints object created before its Service and routes traffic to it", func(ctx context.Context, net *check.Network) {
		pod, client := net.Backends(ctx, "app", net.Node(0))[0], net.ClientPod(ctx, net.Node(1))
		early := kit.Exposed("early", kit.WithoutSelector())
		early.Namespace = net.Namespace()
		object := createEndpointsForPods(ctx, net, early, pod)
		svc := net.Expose(ctx, early)
		expectMirrored(ctx, net, svc, "a Service is created after its Endpoints object", object)
		net.Expect(ctx, "a Service is created after its Endpoints object", kit.ClusterIPCalls(svc, check.AnsweredBy(pod), client)...)
	})

	check.It(spec.ProxySelectorlessEndpointsMirrored, "mirrors both subsets of an Endpoints object that list the same address with different ports", func(ctx context.Context, net *check.Network) {
		numbers := []int{check.BackendPort, 9090}
		pod, client := kit.Listening(ctx, net, "app", numbers, net.Node(0))[0], net.ClientPod(ctx, net.Node(1))
		svc := kit.ExposeSelectorless(ctx, net, "app", check.WithPorts(check.Port("a", corev1.ProtocolTCP, 80, numbers[0]), check.Port("b", corev1.ProtocolTCP, 81, numbers[1])))
		var subsets []corev1.EndpointSubset
		for i, name := range []string{"a", "b"} {
			subsets = append(subsets, corev1.EndpointSubset{
				Addresses: []corev1.EndpointAddress{{IP: kit.AddressesOf(net.PrimaryFamily(), pod)[0]}},
				Ports:     []corev1.EndpointPort{{Name: name, Port: int32(numbers[i]), Protocol: corev1.ProtocolTCP}},
			})
		}
		object := createEndpointsObject(ctx, net, svc, nil, subsets...)
		kit.ExpectSlices(ctx, net, svc, "an Endpoints object with two subsets is created", func(g Gomega, found []discoveryv1.EndpointSlice) {
			g.Expect(describeSlicePorts(found)).To(ConsistOf("a 8080/TCP", "b 9090/TCP"), "mirrored ports") // the ports may be in one slice or in two
			g.Expect(kit.Compared(slices.Compact(kit.AddressesIn(found)), kit.AddressesOf(net.PrimaryFamily(), pod), "mirrored addresses of Endpoints object "+object.Name)).To(BeEmpty(), "mirrored addresses of Endpoints object %s", object.Name)
		})
		var cases []check.Case
		for i, number := range numbers {
			cases = append(cases, check.Case{From: client, To: check.ServiceAddress(svc, 80+int32(i)), Want: wantEachPodAndPort([]candidate.Pod{pod}, []int{number})})
		}
		net.Expect(ctx, "an Endpoints object with two subsets is created", cases...)
	})
})
