package endpoints

import (
	"context"
	"fmt"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// These time limits come from Kubernetes' conformance tests (test/e2e/network/endpointslice.go and service_latency.go).
const (
	garbageCollectionTimeout = 90 * time.Second
	maxMedianLatency         = 20 * time.Second
	maxTailLatency           = 50 * time.Second
)

var _ = ginkgo.Describe("the lifecycle of generated EndpointSlices", func() {
	check.It(spec.ProxySliceWithoutPods, "creates an empty EndpointSlice for a Service whose selector matches no pods", func(ctx context.Context, net *check.Network) {
		svc := net.Expose(ctx, check.Service("empty", kit.Selecting("nothing")))
		kit.ExpectSlices(ctx, net, svc, "the Service is created", func(g Gomega, found []discoveryv1.EndpointSlice) {
			g.Expect(found).NotTo(BeEmpty(), "EndpointSlices of Service %s", svc.Name)
			g.Expect(kit.AddressesIn(found)).To(BeEmpty(), "endpoints of Service %s", svc.Name)
		})
	})

	check.It(spec.ProxySliceDeletedWithService, "deletes the EndpointSlices and the Endpoints object of a deleted Service, and no others", check.Timeout(5*time.Minute),
		func(ctx context.Context, net *check.Network) {
			pods := kit.PodObjects(ctx, net, "app", 1, net.Node(0))
			empty := net.Expose(ctx, check.Service("empty", kit.Selecting("nothing")))
			deleted, kept := net.Expose(ctx, check.Service("deleted", kit.Selecting("app"))), net.Expose(ctx, check.Service("kept", kit.Selecting("app")))
			kit.ExpectListed(ctx, net, deleted, "a Service is created", pods...)
			kit.ExpectListed(ctx, net, kept, "another Service is created", pods...)
			net.Unexpose(ctx, empty.Name)
			net.Unexpose(ctx, deleted.Name)
			net.Converge(ctx, "a Service with a pod and one without are deleted", garbageCollectionTimeout, func(g Gomega) {
				for _, svc := range []*corev1.Service{empty, deleted} {
					g.Expect(kit.SlicesNaming(ctx, net, svc)).To(BeEmpty(), "EndpointSlices of Service %s", svc.Name)
					_, err := net.Client().CoreV1().Endpoints(svc.Namespace).Get(ctx, svc.Name, metav1.GetOptions{})
					if !apierrors.IsNotFound(err) {
						check.Must(err)
					}
					g.Expect(err, check.As("the Endpoints object of Service %s", svc.Name).Expected("none").Observed("it still exists")).To(HaveOccurred(), "the Endpoints object of Service %s still exists", svc.Name)
				}
			})
			kit.ExpectListed(ctx, net, kept, "other Services are deleted", pods...)
		})

	check.It(spec.ProxySliceCreationLatency, "publishes the endpoints of 30 new Services within 50 seconds, and of half of them within 20", check.Timeout(5*time.Minute),
		func(ctx context.Context, net *check.Network) {
			const many = 30
			net.NeedAddresses(ctx, many)
			pod := kit.PodObjects(ctx, net, "app", 1, net.Node(0))[0]
			names := make([]string, many)
			kit.ByWriters(many, func(i int) {
				names[i] = net.Expose(ctx, check.Service(fmt.Sprint("burst-", i), kit.Selecting("app"))).Name
			})
			waiting := func() (without []string) {
				list, err := net.Client().DiscoveryV1().EndpointSlices(net.Namespace()).List(ctx, metav1.ListOptions{})
				check.Must(err)
				of := map[string][]discoveryv1.EndpointSlice{}
				for _, s := range list.Items {
					name := s.Labels[discoveryv1.LabelServiceName]
					of[name] = append(of[name], s)
				}
				for _, name := range names {
					if e, _ := kit.EndpointOf(of[name], pod); e == nil {
						without = append(without, name)
					}
				}
				return without
			}
			start := time.Now()
			net.Converge(ctx, "half of the new Services get their endpoint", maxMedianLatency, func(g Gomega) {
				g.Expect(len(waiting())).To(BeNumerically("<=", many/2), "Services without the endpoint, of %d", many)
			})
			net.Converge(ctx, "the others get their endpoint", maxTailLatency-min(maxMedianLatency, time.Since(start).Truncate(time.Second)), func(g Gomega) {
				g.Expect(waiting()).To(BeEmpty(), "Services without the endpoint")
			})
		})
})
