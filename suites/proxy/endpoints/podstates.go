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
)

func updatePodStatus(ctx context.Context, net *check.Network, namespace, name string, change func(*corev1.PodStatus)) {
	ginkgo.GinkgoHelper()
	pods := net.Client().CoreV1().Pods(namespace)
	check.Must(retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		object, err := pods.Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		change(&object.Status)
		_, err = pods.UpdateStatus(ctx, object, metav1.UpdateOptions{})
		return err
	}))
}

// terminalPhaseSetter returns a function that sets a pod's phase to Failed or Succeeded. The pod's IP and Ready condition stay unchanged.
func terminalPhaseSetter(phase corev1.PodPhase) func(*corev1.PodStatus) {
	return func(s *corev1.PodStatus) {
		s.Phase = phase
		if phase == corev1.PodFailed {
			s.Reason = "Evicted"
		}
	}
}

// expectTerminatedPodsRemoved asserts that pods in phase Failed or Succeeded are not endpoints of any Service, even of one created later.
// If staysReady is true, those pods keep their Ready condition.
func expectTerminatedPodsRemoved(ctx context.Context, net *check.Network, staysReady bool) {
	ginkgo.GinkgoHelper()
	pods := kit.OwnBackends(ctx, net, map[string]string{"app": "app"}, net.Node(0), net.Node(1), net.Node(2))
	clients := kit.ClientPods(ctx, net)
	plain := net.Expose(ctx, kit.Exposed("plain", kit.Selecting("app")))
	services := []*corev1.Service{
		plain, net.Expose(ctx, kit.Exposed("published", kit.Selecting("app"), withPublishNotReadyAddresses())), net.Expose(ctx, kit.Exposed("headless", kit.Selecting("app"), check.Headless())),
	}
	list := func(what string, left ...candidate.Pod) {
		ginkgo.GinkgoHelper()
		for _, svc := range services {
			kit.ExpectListed(ctx, net, svc, what, left...)
			kit.Converge(ctx, net, what+" (Endpoints object)", func(g Gomega) {
				g.Expect(kit.AddressesOfObject(ctx, net, svc)).To(ConsistOf(kit.AddressesOf(net.PrimaryFamily(), left...)), "addresses of the Endpoints object %s", svc.Name)
			})
		}
	}
	end := func(pod candidate.Pod, phase corev1.PodPhase) {
		ginkgo.GinkgoHelper()
		updatePodStatus(ctx, net, pod.Namespace, pod.Name, func(s *corev1.PodStatus) {
			terminalPhaseSetter(phase)(s)
			for i := range s.Conditions {
				if s.Conditions[i].Type == corev1.PodReady && !staysReady {
					s.Conditions[i].Status = corev1.ConditionFalse
				}
			}
		})
	}
	list("the Services are created", pods...)
	end(pods[0], corev1.PodFailed)
	list("a pod is evicted", pods[1:]...)
	end(pods[1], corev1.PodSucceeded)
	list("a pod runs to completion", pods[2])
	services = append(services, net.Expose(ctx, kit.Exposed("later", kit.Selecting("app"))))
	list("a Service is created after pods have terminated", pods[2])
	net.Expect(ctx, "two of three pods have terminated", kit.ClusterIPCalls(plain, kit.OnlyBy(3, pods[2]), clients...)...)
}

var _ = ginkgo.Describe("a pod that has ended", func() {
	check.It(spec.ProxyEndedPodNoEndpoint, "removes Failed and Succeeded pods from endpoints, even with publishNotReadyAddresses", check.Needs(spec.PodObjects), check.Long(),
		func(ctx context.Context, net *check.Network) { expectTerminatedPodsRemoved(ctx, net, false) })

	check.It(spec.ProxyEndedPodNoEndpoint, "removes Failed and Succeeded pods from endpoints even if their Ready condition stays true", check.Needs(spec.PodObjects), check.Long(),
		func(ctx context.Context, net *check.Network) { expectTerminatedPodsRemoved(ctx, net, true) })
})

// unusablePodStates are states in which a pod cannot serve. Each is tested with a Service that also selects two working pods.
var unusablePodStates = []struct {
	name string
	// mutate puts the Pod into this state. The Pod starts out running and ready, with a node and an IP.
	mutate func(object *corev1.Pod)
	// sharesIP means that the Pod has the IP of a working pod.
	sharesIP bool
	// mayBeListedReady means that the Pod may be listed as a ready endpoint, although nothing answers at its IP.
	mayBeListedReady bool
}{
	{name: "unscheduled", mutate: func(p *corev1.Pod) { p.Spec.NodeName, p.Status = "", corev1.PodStatus{Phase: corev1.PodPending} }},
	{name: "without-address", mutate: func(p *corev1.Pod) { p.Status.PodIP, p.Status.PodIPs = "", nil }},
	{name: "unknown", mutate: func(p *corev1.Pod) {
		p.Status.Phase, p.Status.Reason, p.Status.Conditions[0].Status = corev1.PodUnknown, "NodeLost", corev1.ConditionUnknown
	}},
	{name: "without-conditions", mutate: func(p *corev1.Pod) { p.Status.Conditions = nil }},
	{name: "on-no-node", mayBeListedReady: true, mutate: func(p *corev1.Pod) { p.Spec.NodeName = "conformance-gone" }},
	{name: "twin", sharesIP: true, mutate: func(p *corev1.Pod) { p.Status.Conditions[0].Status = corev1.ConditionFalse }},
	{name: "ended-twin", sharesIP: true, mutate: func(p *corev1.Pod) { terminalPhaseSetter(corev1.PodSucceeded)(&p.Status) }},
}

var _ = ginkgo.Describe("a pod that cannot serve", func() {
	check.It(spec.ProxyOddPodHarmless, "keeps ready pods as endpoints when the Service also selects pods that cannot serve", check.Needs(spec.PodObjects), check.Long(),
		func(ctx context.Context, net *check.Network) {
			labels := map[string]string{}
			for _, o := range unusablePodStates {
				labels[o.name] = "yes"
			}
			pods := kit.OwnBackends(ctx, net, labels, net.Node(0), net.Node(1))
			client := net.ClientPod(ctx, net.Node(2))
			unused := kit.FirstAddress(net.PrimaryFamily())
			services := make([]*corev1.Service, len(unusablePodStates))
			check.Concurrently(len(unusablePodStates), func(i int) {
				o := unusablePodStates[i]
				address := unused.String()
				if o.sharesIP {
					address = kit.AddressesOf(net.PrimaryFamily(), pods[0])[0]
				}
				object := kit.ReadyPodObject(net.Name("odd"), map[string]string{o.name: "yes"}, pods[0].Node, address)
				o.mutate(object)
				kit.CreatePodObject(ctx, net, object)
				ginkgo.DeferCleanup(func(ctx context.Context) { kit.RemovePodObject(ctx, net, object.Name) })
				services[i] = net.Expose(ctx, kit.Exposed(o.name, check.With(func(s *corev1.Service) { s.Spec.Selector = map[string]string{o.name: "yes"} })))
			})
			listed := func(what string) {
				ginkgo.GinkgoHelper()
				var cases []check.Case
				for i, svc := range services {
					if svc == nil { // the goroutine that should have created it has failed
						check.Abort("a Service could not be created")
					}
					kit.ExpectSlices(ctx, net, svc, what, func(g Gomega, found []discoveryv1.EndpointSlice) {
						for _, p := range pods {
							g.Expect(readyConditions(found, kit.AddressesOf(net.PrimaryFamily(), p)[0])).To(ContainElement("true"), "conditions.ready of pod %s in the EndpointSlices of Service %s", p.Name, svc.Name)
						}
					})
					// Send no traffic if the unusable pod may be listed as ready, because nothing answers at its IP. Also send none if it shares
					// an IP with a working pod, because another check covers duplicate endpoints.
					if !unusablePodStates[i].sharesIP && !unusablePodStates[i].mayBeListedReady {
						cases = append(cases, kit.ClusterIPCalls(svc, kit.ExactlyBy(len(pods), pods...), client)...)
					}
				}
				net.Expect(ctx, what, cases...)
			}
			listed(fmt.Sprintf("%d Services each select two serving pods and one pod that cannot serve", len(services)))
			pods = append(pods, kit.OwnBackends(ctx, net, labels, net.Node(2))...)
			listed("each of the Services gets another pod")
		})
})

// readyConditions returns conditions.ready of each endpoint that has the address.
func readyConditions(found []discoveryv1.EndpointSlice, address string) []string {
	values := []string{}
	for _, s := range found {
		for _, e := range s.Endpoints {
			if slices.Contains(e.Addresses, address) {
				values = append(values, kit.ConditionValue(e.Conditions.Ready, true))
			}
		}
	}
	return values
}
