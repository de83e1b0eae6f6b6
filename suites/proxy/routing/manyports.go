package routing

import (
	"context"
	"fmt"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// manyPortsCount is chosen to exceed 100, which the EndpointSlice documentation once gave as the maximum number of ports.
const manyPortsCount = 120

// withManyPorts gives a Service n ports from 1000 upward. They alternate between TCP and UDP, and cycle through targetPorts.
func withManyPorts(n int, targetPorts []int) check.ServiceOption {
	ports := make([]corev1.ServicePort, n)
	for i := range ports {
		ports[i] = check.Port(fmt.Sprintf("p%d", i), kit.InTurn(i), int32(1000+i), targetPorts[i%len(targetPorts)])
	}
	return check.WithPorts(ports...)
}

var _ = ginkgo.Describe("a Service of many ports", func() {
	check.It(spec.ProxyManyPorts, "serves every port of a Service with 120 ports, unless the API server rejects it", check.Long(), func(ctx context.Context, net *check.Network) {
		var targetPorts []int
		for i := range 7 {
			targetPorts = append(targetPorts, check.BackendPort+i)
		}
		pod := kit.Listening(ctx, net, "app", targetPorts, net.Node(0))[0]
		clients := kit.ClientPods(ctx, net)
		served := func(what string, svc *corev1.Service) {
			ginkgo.GinkgoHelper()
			var cases []check.Case
			for i, p := range svc.Spec.Ports {
				want := check.AllOf(check.AnsweredBy(pod), check.OnPort(int(p.TargetPort.IntVal)))
				cases = append(cases, check.Case{From: clients[i%len(clients)], To: check.ServiceAddress(svc, p.Port), Protocol: p.Protocol, Want: want})
			}
			net.Expect(ctx, what, cases...)
		}
		few := net.Expose(ctx, check.Service("few", kit.Selecting("app"), withManyPorts(3, targetPorts)))
		served("a Service with 3 ports is created", few)
		made := net.Create(ctx, check.Service("many", kit.Selecting("app"), withManyPorts(manyPortsCount, targetPorts)))
		if made.Accepted() {
			served(fmt.Sprintf("a Service with %d ports is created", manyPortsCount), made.Service)
		}
		more := check.Service(few.Name, withManyPorts(manyPortsCount, targetPorts))
		grown := net.Get(ctx, few.Name)
		Expect(grown).To(check.BeAccepted())
		grown.Service.Spec.Ports = more.Spec.Ports
		updated := net.Update(ctx, grown.Service)
		if updated.Accepted() {
			served(fmt.Sprintf("the Service is updated to %d ports", manyPortsCount), updated.Service)
		} else {
			served("an update that adds ports is rejected", few)
		}
	})
})

// endpointsObjectCapacity is the number of addresses above which the controller truncates an Endpoints object.
const endpointsObjectCapacity = 1000

var _ = ginkgo.Describe("the Endpoints object of a Service with more than 1000 pods", func() {
	check.It(spec.ProxyEndpointsObjectTruncated, "truncates and annotates an Endpoints object above 1,000 addresses and restores it below that", check.Needs(spec.PodObjects), check.Slow(),
		func(ctx context.Context, net *check.Network) {
			pods := kit.PodObjects(ctx, net, "app", endpointsObjectCapacity+2, net.Node(0), net.Node(1), net.Node(2))
			svc := net.Expose(ctx, kit.Exposed("app", kit.Selecting("app"), check.Headless()))
			holds := func(what string, n int, truncated bool) {
				ginkgo.GinkgoHelper()
				kit.Converge(ctx, net, what, func(g Gomega) {
					g.Expect(kit.AddressesOfObject(ctx, net, svc)).To(HaveLen(n), "addresses of the Endpoints object")
					object, err := net.Client().CoreV1().Endpoints(svc.Namespace).Get(ctx, svc.Name, metav1.GetOptions{})
					check.Must(err)
					g.Expect(object.Annotations[corev1.EndpointsOverCapacity] == "truncated", check.As("whether the Endpoints object %s has the annotation %s: truncated", svc.Name, corev1.EndpointsOverCapacity)).To(Equal(truncated), "whether the annotation %s is set to truncated: %v", corev1.EndpointsOverCapacity, object.Annotations)
				})
				kit.ExpectListed(ctx, net, svc, what, pods...)
			}
			remove := func(n int) {
				ginkgo.GinkgoHelper()
				for range n {
					kit.RemovePodObject(ctx, net, pods[len(pods)-1].Name)
					pods = pods[:len(pods)-1]
				}
			}
			holds("a Service with 1002 pods is created", endpointsObjectCapacity, true)
			remove(1)
			holds("one of 1002 pods is deleted", endpointsObjectCapacity, true)
			remove(2)
			holds("999 of 1002 pods are left", endpointsObjectCapacity-1, false)
		})
})
