package endpoints

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

func describeConditions(found []discoveryv1.EndpointSlice, pod candidate.Pod) string {
	e, _ := kit.EndpointOf(found, pod)
	if e == nil {
		return "no endpoint"
	}
	return fmt.Sprintf("ready %s, serving %s, terminating %s", kit.ConditionValue(e.Conditions.Ready, true), kit.ConditionValue(e.Conditions.Serving, true), kit.ConditionValue(e.Conditions.Terminating, false))
}

// describeSlicePorts returns the ports of the slices that have endpoints, in the form "http 8080/TCP".
func describeSlicePorts(found []discoveryv1.EndpointSlice) []string {
	ports := []string{}
	for _, s := range found {
		if len(s.Endpoints) == 0 {
			continue
		}
		for _, p := range s.Ports {
			ports = append(ports, fmt.Sprintf("%s %d/%s", ptr.Deref(p.Name, ""), ptr.Deref(p.Port, 0), ptr.Deref(p.Protocol, corev1.ProtocolTCP)))
		}
	}
	return ports
}

var _ = ginkgo.Describe("the ports of generated EndpointSlices", func() {
	check.It(spec.ProxySlicePortNames, "names EndpointSlice ports after the Service's ports", func(ctx context.Context, net *check.Network) {
		net.Backends(ctx, "app", net.Node(0))
		several := net.Expose(ctx, check.Service("several", kit.Selecting("app"), check.WithPorts(
			check.Port("web", corev1.ProtocolTCP, 80, check.BackendPort), check.Port("metrics", corev1.ProtocolTCP, 90, 9090),
			check.Port("names", corev1.ProtocolUDP, 53, check.BackendPort))))
		single := check.Port("single", corev1.ProtocolTCP, 80, 0)
		single.TargetPort = intstr.FromString("tcp") // the container port's name deliberately differs from the Service port's name
		one := net.Expose(ctx, check.Service("one", kit.Selecting("app"), check.WithPorts(single)))
		nameless := net.Expose(ctx, check.Service("nameless", kit.Selecting("app"), check.WithPorts(check.Port("", corev1.ProtocolTCP, 80, check.BackendPort))))
		for _, c := range []struct {
			svc   *corev1.Service
			ports []string
		}{
			{several, []string{"web 8080/TCP", "metrics 9090/TCP", "names 8080/UDP"}}, {one, []string{"single 8080/TCP"}}, {nameless, []string{" 8080/TCP"}},
		} {
			kit.ExpectSlices(ctx, net, c.svc, "a Service is created", func(g Gomega, found []discoveryv1.EndpointSlice) {
				g.Expect(describeSlicePorts(found)).To(ConsistOf(c.ports), "ports of Service %s", c.svc.Name)
			})
		}
		net.Change(ctx, "one", `{"spec":{"ports":[{"name":"renamed","port":80,"targetPort":"tcp"}]}}`)
		kit.ExpectSlices(ctx, net, one, "a port is renamed", func(g Gomega, found []discoveryv1.EndpointSlice) {
			g.Expect(describeSlicePorts(found), check.As("ports of the EndpointSlices")).To(ConsistOf("renamed 8080/TCP"))
		})
	})

	check.It(spec.ProxySliceAppProtocol, "copies the appProtocol of Service ports to EndpointSlice ports", func(ctx context.Context, net *check.Network) {
		net.Backends(ctx, "app", net.Node(0))
		custom, plain := check.Port("custom", corev1.ProtocolTCP, 80, check.BackendPort), check.Port("plain", corev1.ProtocolTCP, 81, check.BackendPort)
		custom.AppProtocol = new("example.com/custom")
		svc := net.Expose(ctx, check.Service("app", check.WithPorts(custom, plain)))
		protocols := func(found []discoveryv1.EndpointSlice) map[string]string {
			all := map[string]string{}
			for _, s := range found {
				for _, p := range s.Ports {
					all[ptr.Deref(p.Name, "")] = ptr.Deref(p.AppProtocol, "none")
				}
			}
			return all
		}
		kit.ExpectSlices(ctx, net, svc, "a Service is created", func(g Gomega, found []discoveryv1.EndpointSlice) {
			g.Expect(protocols(found), check.As("appProtocol of each port of the EndpointSlices")).To(Equal(map[string]string{"custom": "example.com/custom", "plain": "none"}))
		})
		net.Change(ctx, svc.Name, `{"spec":{"ports":[{"name":"custom","port":80,"targetPort":8080,"appProtocol":"kubernetes.io/h2c"},
			{"name":"plain","port":81,"targetPort":8080}]}}`)
		kit.ExpectSlices(ctx, net, svc, "the appProtocol changes", func(g Gomega, found []discoveryv1.EndpointSlice) {
			g.Expect(protocols(found), check.As("appProtocol of each port of the EndpointSlices")).To(Equal(map[string]string{"custom": "kubernetes.io/h2c", "plain": "none"}))
		})
	})

	check.It(spec.ProxyTargetPortName, "resolves a named targetPort to each pod's own port number", func(ctx context.Context, net *check.Network) {
		pods := make([]candidate.Pod, 2)
		for i, number := range []int{check.BackendPort, 9090} {
			pods[i] = net.Start(ctx, candidate.Pod{
				Node: net.Node(i), Labels: map[string]string{"app": "app"}, Ports: []candidate.PodPort{{Name: "web", Protocol: corev1.ProtocolTCP, Number: number}},
			})
		}
		port := check.Port("http", corev1.ProtocolTCP, kit.ExposedPort, 0)
		port.TargetPort = intstr.FromString("web")
		svc := net.Expose(ctx, check.Service("app", check.WithPorts(port)))
		client := net.ClientPod(ctx, net.Node(0))
		net.Expect(ctx, "the Service is created", check.Case{From: client, To: check.ServiceAddress(svc, kit.ExposedPort), Want: check.AnsweredByEach(pods...)})
		for i, number := range []string{"http 8080/TCP", "http 9090/TCP"} {
			e, slice := kit.EndpointOf(kit.SlicesNaming(ctx, net, svc), pods[i])
			Expect(e, check.As("the entry of pod %s in the EndpointSlices", pods[i].Name).Expected("an endpoint").Observed("none")).NotTo(BeNil(), "pod %s is not an endpoint", pods[i].Name)
			Expect(describeSlicePorts([]discoveryv1.EndpointSlice{*slice})).To(ConsistOf(number), "EndpointSlice ports for pod %s", pods[i].Name)
		}
	})
})

var _ = ginkgo.Describe("a targetPort that is a name", func() {
	check.It(spec.ProxyTargetPortName, "resolves a named targetPort by protocol across a pod's containers, including sidecars", check.Needs(spec.PodObjects),
		func(ctx context.Context, net *check.Network) {
			pod := kit.ReadyPodObject(net.Name("pod"), map[string]string{"app": "two"}, net.Node(0), kit.FirstAddress(net.PrimaryFamily()).String())
			having := func(number int32, protocol corev1.Protocol) []corev1.ContainerPort {
				return []corev1.ContainerPort{{Name: "web", ContainerPort: number, Protocol: protocol}}
			}
			pod.Spec.Containers[0].Ports = having(8080, corev1.ProtocolTCP)
			pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{Name: "second", Image: "nothing", Ports: having(9090, corev1.ProtocolUDP)})
			always := corev1.ContainerRestartPolicyAlways
			pod.Spec.InitContainers = []corev1.Container{{Name: "sidecar", Image: "nothing", RestartPolicy: &always, Ports: []corev1.ContainerPort{{Name: "beside", ContainerPort: 7070}}}}
			ginkgo.DeferCleanup(func(ctx context.Context) { kit.RemovePodObject(ctx, net, pod.Name) })
			kit.CreatePodObject(ctx, net, pod)
			byName := func(name string, protocol corev1.Protocol, number int32, target string) corev1.ServicePort {
				p := check.Port(name, protocol, number, 0)
				p.TargetPort = intstr.FromString(target)
				return p
			}
			ports := []corev1.ServicePort{byName("tcp", corev1.ProtocolTCP, 80, "web"), byName("udp", corev1.ProtocolUDP, 80, "web")}
			want := []string{"tcp 8080/TCP", "udp 9090/UDP"}
			// Since 1.33, sidecar containers are GA and their named ports appear in EndpointSlices (kubernetes/kubernetes#128850).
			if net.OfVersion(">=1.33") {
				ports, want = append(ports, byName("side", corev1.ProtocolTCP, 81, "beside")), append(want, "side 7070/TCP")
			} else {
				check.Record("sidecar port", "not tested: requires Kubernetes 1.33 or later")
			}
			svc := net.Expose(ctx, check.Service("two", check.WithPorts(ports...)))
			kit.ExpectSlices(ctx, net, svc, "a Service is created whose pod has two containers", func(g Gomega, found []discoveryv1.EndpointSlice) {
				g.Expect(describeSlicePorts(found)).To(ConsistOf(want), "ports of the EndpointSlices")
			})
		})

	check.It(spec.ProxyTargetPortNameLacking, "routes a named targetPort only to the pods that define that port name", check.Long(), check.Backends(3), func(ctx context.Context, net *check.Network) {
		having := func(i int, ports map[string]int) candidate.Pod {
			ginkgo.GinkgoHelper()
			pod := candidate.Pod{PodName: candidate.PodName{Name: net.Name("pod")}, Node: net.Node(i), Labels: map[string]string{"app": "app"}}
			for _, name := range slices.Sorted(maps.Keys(ports)) {
				pod.Ports = append(pod.Ports, candidate.PodPort{Name: name, Protocol: corev1.ProtocolTCP, Number: ports[name]})
			}
			return net.Start(ctx, pod)
		}
		both, web := having(0, map[string]int{"web": 8080, "admin": 9090}), having(1, map[string]int{"web": 8081})
		other := having(2, map[string]int{"other": 8080}) // this pod listens on 8080 too, but under a different port name
		clients := kit.ClientPods(ctx, net)
		byName := func(name string, number int32) corev1.ServicePort {
			p := check.Port(name, corev1.ProtocolTCP, number, 0)
			p.TargetPort = intstr.FromString(name)
			return p
		}
		svc := net.Expose(ctx, check.Service("app", check.WithPorts(byName("web", 80), byName("admin", 81))))
		reached := func(what string, web, admin []candidate.Pod, all ...candidate.Pod) {
			ginkgo.GinkgoHelper()
			var cases []check.Case
			for _, c := range clients {
				cases = append(cases, check.Case{From: c, To: check.ServiceAddress(svc, 80), Want: kit.ExactlyBy(len(all), web...)},
					check.Case{From: c, To: check.ServiceAddress(svc, 81), Want: kit.ExactlyBy(len(all), admin...)})
			}
			net.Expect(ctx, what, cases...)
		}
		reached("a Service with two named target ports selects three pods: one defines both ports, one only the first, and one neither", []candidate.Pod{both, web}, []candidate.Pod{both}, both, web, other)
		admin := having(1, map[string]int{"admin": 9091})
		reached("a pod that defines only the second port is added", []candidate.Pod{both, web}, []candidate.Pod{both, admin}, both, web, other, admin)
		net.Remove(ctx, both)
		reached("the pod with both ports is removed", []candidate.Pod{web}, []candidate.Pod{admin}, web, other, admin)
	})
})

var _ = ginkgo.Describe("the endpoints of generated EndpointSlices", func() {
	check.It(spec.ProxySliceConditions, "sets the ready, serving and terminating conditions of an endpoint from its pod's state", func(ctx context.Context, net *check.Network) {
		pods := net.Backends(ctx, "app", net.Node(0), net.Node(0), net.Node(1), net.Node(1))
		svc := net.Expose(ctx, kit.Exposed("app"))
		conditions := func(what string, want ...string) {
			ginkgo.GinkgoHelper()
			kit.ExpectSlices(ctx, net, svc, what, func(g Gomega, found []discoveryv1.EndpointSlice) {
				for i := range pods {
					got := describeConditions(found, pods[i])
					if got != want[i] {
						net.PodsLive(ctx)
					}
					g.Expect(got).To(Equal(want[i]), "endpoint conditions of pod %s", pods[i].Name)
				}
			})
		}
		const running, failing = "ready true, serving true, terminating false", "ready false, serving false, terminating false"
		const draining, finished = "ready false, serving true, terminating true", "ready false, serving false, terminating true"
		conditions("the Service is created", running, running, running, running)
		net.SetReady(ctx, pods[1], false)
		conditions("a pod fails its readiness probe", running, failing, running, running)
		net.Terminate(ctx, pods[2])
		conditions("a pod is deleted and starts terminating", running, failing, draining, running)
		net.SetReady(ctx, pods[3], false)
		net.Terminate(ctx, pods[3])
		conditions("a pod that is not ready starts terminating", running, failing, draining, finished)
		net.SetReady(ctx, pods[1], true)
		conditions("a pod is ready again", running, running, draining, finished)
	})

	check.It(spec.ProxyPublishNotReadySlices, "marks the endpoints of unready pods as ready with publishNotReadyAddresses", func(ctx context.Context, net *check.Network) {
		pod := net.Start(ctx, candidate.Pod{Node: net.Node(0), Labels: map[string]string{"app": "app"}, Unready: true})
		published := net.Expose(ctx, kit.Exposed("published", kit.Selecting("app"), withPublishNotReadyAddresses()))
		plain := net.Expose(ctx, kit.Exposed("plain", kit.Selecting("app")))
		expectReadiness := func(svc *corev1.Service, what, condition string, ready, notReady []string) {
			ginkgo.GinkgoHelper()
			kit.ExpectSlices(ctx, net, svc, what, func(g Gomega, found []discoveryv1.EndpointSlice) {
				e, _ := kit.EndpointOf(found, pod)
				g.Expect(e, check.As("the pod's entry in the EndpointSlices of Service %s", svc.Name).Expected("an endpoint").Observed("none")).NotTo(BeNil(), "the pod is not an endpoint of Service %s", svc.Name)
				g.Expect(kit.ConditionValue(e.Conditions.Ready, true)).To(Equal(condition), "conditions.ready of the endpoint of Service %s", svc.Name)
			})
			kit.Converge(ctx, net, what+" (Endpoints object)", func(g Gomega) {
				addresses, others := kit.ObjectAddresses(kit.EndpointsObject(ctx, net, svc))
				g.Expect(addresses).To(Equal(ready), "addresses of the Endpoints object %s", svc.Name)
				g.Expect(others).To(Equal(notReady), "notReadyAddresses of the Endpoints object %s", svc.Name)
			})
		}
		address := kit.AddressesOf(net.PrimaryFamily(), pod)
		expectReadiness(published, "a Service with publishNotReadyAddresses is created", "true", address, nil)
		expectReadiness(plain, "a Service without publishNotReadyAddresses is created", "false", nil, address)
		net.Change(ctx, plain.Name, `{"spec":{"publishNotReadyAddresses":true}}`)
		expectReadiness(plain, "publishNotReadyAddresses is set", "true", address, nil)
		net.Change(ctx, published.Name, `{"spec":{"publishNotReadyAddresses":false}}`)
		expectReadiness(published, "publishNotReadyAddresses is unset", "false", nil, address)
	})
})

func withPublishNotReadyAddresses() check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.PublishNotReadyAddresses = true })
}

var _ = ginkgo.Describe("generated EndpointSlices", func() {
	check.It(spec.ProxySliceFamilies, "creates separate EndpointSlices for each IP family of a Service", check.DualStack(),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			first, second := net.PrimaryFamily(), net.OtherFamily()
			names := []string{"both", "reverse", "first", "second"}
			for i, families := range [][]corev1.IPFamily{{first, second}, {second, first}, {first}, {second}} {
				name := names[i]
				policy := corev1.IPFamilyPolicySingleStack
				if len(families) > 1 {
					policy = corev1.IPFamilyPolicyRequireDualStack
				}
				svc := net.Expose(ctx, kit.Exposed(name, kit.Selecting("app"), check.WithPolicy(policy), check.WithFamilies(families...)))
				kit.ExpectSlices(ctx, net, svc, fmt.Sprintf("a Service with ipFamilies %v is created", families), func(g Gomega, found []discoveryv1.EndpointSlice) {
					byType := map[discoveryv1.AddressType][]string{}
					for _, s := range found {
						byType[s.AddressType] = append(byType[s.AddressType], kit.AddressesIn([]discoveryv1.EndpointSlice{s})...)
					}
					g.Expect(byType).To(HaveLen(len(families)), "addressType values of the EndpointSlices of Service %s: %v", name, byType)
					for _, f := range families {
						g.Expect(byType[discoveryv1.AddressType(f)]).To(ConsistOf(kit.AddressesOf(f, pods...)), "addresses in the %s EndpointSlices of Service %s", f, name)
					}
				})
			}
		})

	check.It(spec.ProxySliceSize, "puts at most 100 endpoints in an EndpointSlice", func(ctx context.Context, net *check.Network) {
		pods := kit.PodObjects(ctx, net, "app", 101, net.Node(0), net.Node(1), net.Node(2))
		// A headless Service gets the same EndpointSlices, and puts no load on the proxies.
		svc := net.Expose(ctx, kit.Exposed("app", kit.Selecting("app"), check.Headless()))
		kit.ExpectSlices(ctx, net, svc, "a Service with 101 pods is created", func(g Gomega, found []discoveryv1.EndpointSlice) {
			g.Expect(kit.Compared(kit.AddressesIn(found), kit.AddressesOf(net.PrimaryFamily(), pods...), "endpoints in the EndpointSlices")).To(BeEmpty(), "endpoints")
			for _, s := range found {
				g.Expect(len(s.Endpoints)).To(BeNumerically("<=", 100), "number of endpoints in EndpointSlice %s", s.Name)
			}
		})
	})

	check.It(spec.ProxySliceLabels, "sets the service-name and managed-by labels and the owner reference on an EndpointSlice", func(ctx context.Context, net *check.Network) {
		pod := net.Backends(ctx, "app", net.Node(0))[0]
		svc := net.Expose(ctx, kit.Exposed("app"))
		kit.Converge(ctx, net, "the Service is created", func(g Gomega) {
			list, err := net.Client().DiscoveryV1().EndpointSlices(svc.Namespace).List(ctx, metav1.ListOptions{})
			check.Must(err)
			_, slice := kit.EndpointOf(list.Items, pod)
			g.Expect(slice, check.As("the EndpointSlice that lists the pod")).NotTo(BeNil(), "no EndpointSlice lists the pod")
			g.Expect(check.Field(slice, "metadata.labels")).To(HaveKeyWithValue(discoveryv1.LabelServiceName, svc.Name), "labels of the EndpointSlice")
			g.Expect(check.Field(slice, "metadata.labels")).To(HaveKeyWithValue(discoveryv1.LabelManagedBy, Not(BeEmpty())), "labels of the EndpointSlice")
			owners := []string{}
			for _, o := range slice.OwnerReferences {
				owners = append(owners, fmt.Sprintf("%s %s %s %s", o.APIVersion, o.Kind, o.Name, o.UID))
			}
			g.Expect(owners).To(ContainElement(fmt.Sprintf("v1 Service %s %s", svc.Name, svc.UID)), "ownerReferences of the EndpointSlice")
		})
	})
})
