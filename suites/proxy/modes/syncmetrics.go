package modes

import (
	"context"
	"fmt"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// countLocalPolicyPortsElsewhere counts the ports of Services in other namespaces with a Local traffic policy. The keys are "internal" and "external".
func countLocalPolicyPortsElsewhere(ctx context.Context, net *check.Network) map[string]float64 {
	ginkgo.GinkgoHelper()
	all, err := net.Client().CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	check.Must(err)
	ports := map[string]float64{}
	for _, s := range all.Items {
		if s.Namespace == net.Namespace() {
			continue
		}
		if s.Spec.InternalTrafficPolicy != nil && *s.Spec.InternalTrafficPolicy == corev1.ServiceInternalTrafficPolicyLocal {
			ports["internal"] += float64(len(s.Spec.Ports))
		}
		if s.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal {
			ports["external"] += float64(len(s.Spec.Ports))
		}
	}
	return ports
}

// timestampPrecision is the precision of the API timestamps from which proxies learn when endpoints changed.
const timestampPrecision = time.Second

var _ = ginkgo.Describe("the metrics of syncs", func() {
	check.It(spec.ProxySyncDurationMetric, "records each sync and its duration in seconds in the sync duration metric", check.Long(),
		func(ctx context.Context, net *check.Network) {
			const changes = 5
			node, family := net.Node(0), net.PrimaryFamily()
			begun, begunHere := scrapeMetrics(ctx, net, node), time.Now()
			s := createSwitchableServiceAndWait(ctx, net, "app", node)
			// The Service is served by now, so every sync that is counted from here on began after its creation.
			before := scrapeMetrics(ctx, net, node)
			s.measureSyncIntervals(ctx, node, changes-1, check.ConvergenceBound)
			var after *metricsSnapshot
			var syncs float64
			check.Converge(ctx, "the last of several syncs is counted", check.ConvergenceBound, func(g Gomega) {
				after = scrapeMetrics(ctx, net, node)
				syncs = after.sumForFamily(family, syncDurationMetric+"_count", nil) - before.sumForFamily(family, syncDurationMetric+"_count", nil)
				g.Expect(syncs).To(BeNumerically(">=", changes), "syncs counted during %d changes, each made after the previous one took effect", changes)
			})
			took := max(timeSpannedByScrapes(begun, after), time.Since(begunHere)) // the implementation's clock may be simulated, so allow for real time too
			sum := after.sumForFamily(family, syncDurationMetric+"_sum", nil) - before.sumForFamily(family, syncDurationMetric+"_sum", nil)
			check.Record("syncs by the proxy on "+node, "%v in %s, with a total duration of %v s", syncs, took, sum)
			Expect(sum).To(BeNumerically(">", 0), "total duration of %v syncs, in seconds", syncs)
			Expect(sum).To(BeNumerically("<=", took.Seconds()), "total duration of %v consecutive syncs of one IP family, in seconds", syncs)
		})

	check.It(spec.ProxyNoLocalEndpointsMetric, "reports the number of Services with a Local traffic policy and no local endpoints in a metric",
		func(ctx context.Context, net *check.Network) {
			node, family := net.Node(2), net.PrimaryFamily()
			far, near := net.Backends(ctx, "far", net.Node(0))[0], net.Backends(ctx, "near", node)[0]
			kinds := map[string][]check.ServiceOption{"internal": {kit.InternalLocal}, "external": {kit.OnNodePorts(), kit.ExternalLocal}}
			counts := map[string]int{"internal": 7, "external": 4}
			made := map[*corev1.Service]*discoveryv1.EndpointSlice{}
			for kind, options := range kinds {
				for i := range counts[kind] {
					svc := net.Expose(ctx, check.Service(fmt.Sprintf("%s-%d", kind, i), append(options, kit.WithoutSelector())...))
					made[svc] = net.CreateSlice(ctx, net.Slice(svc, far))
				}
			}
			gauges := func() map[string]float64 {
				ginkgo.GinkgoHelper()
				net.Pass(ctx, pollInterval)
				m := scrapeMetrics(ctx, net, node)
				now := map[string]float64{}
				for kind := range kinds {
					now[kind] = m.sumForFamily(family, noLocalEndpointsMetric, map[string]string{"traffic_policy": kind})
				}
				return now
			}
			// The gauge may also count Services of concurrent checks, so the upper bound allows for those.
			check.Converge(ctx, "Services have no endpoint on the node", check.ConvergenceBound, func(g Gomega) {
				others, now := countLocalPolicyPortsElsewhere(ctx, net), gauges()
				for kind, n := range counts {
					g.Expect(now[kind]).To(BeNumerically(">=", n), "%s (%s), compared with the number of Services without a local endpoint", noLocalEndpointsMetric, kind)
					g.Expect(now[kind]).To(BeNumerically("<=", float64(n)+others[kind]), "%s (%s), compared with the number of Services with a Local policy", noLocalEndpointsMetric, kind)
				}
			})
			for svc, slice := range made {
				slice.Endpoints = net.Slice(svc, far, near).Endpoints
				net.UpdateSlice(ctx, slice)
			}
			check.Converge(ctx, "the Services get an endpoint on the node", check.ConvergenceBound, func(g Gomega) {
				others, now := countLocalPolicyPortsElsewhere(ctx, net), gauges()
				for kind := range counts {
					g.Expect(now[kind]).To(BeNumerically("<=", others[kind]), "%s (%s), compared with the number of unrelated Services with a Local policy", noLocalEndpointsMetric, kind)
				}
			})
		})

	check.It(spec.ProxyProgrammingDurationMetric, "records endpoint changes and their latency in seconds in the network programming metric",
		check.Needs(spec.ProxyConfiguration, spec.EndpointControllers),
		func(ctx context.Context, net *check.Network) {
			family := net.PrimaryFamily()
			begun, begunHere := scrapeMetrics(ctx, net, net.Node(0)), time.Now()
			node := net.AddNode(ctx, candidate.ProxyConfiguration{})
			net.Pass(ctx, timestampPrecision) // the metric ignores changes from before the proxy started, and their timestamps are rounded down to seconds
			pods := net.Backends(ctx, "app", net.Node(0))
			svc := net.Expose(ctx, kit.Exposed("app"))
			call := func() check.Case {
				return check.Case{From: check.Host(node.Name), To: check.ServiceAddress(svc, kit.ExposedPort), Want: check.AnsweredByEach(pods...)}
			}
			net.Expect(ctx, "the Service is created", call())
			before := scrapeMetrics(ctx, net, node.Name)
			// Name the pod, or net.Start may reuse a running one. A reused pod may have become ready before this proxy started, and kube-proxy
			// leaves such changes out of the metric (EndpointSliceUpdate in pkg/proxy/endpointschangetracker.go).
			pods = append(pods, net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: "added"}, Node: net.Node(1), Labels: map[string]string{"app": "app"}}))
			net.Expect(ctx, "an endpoint is added", call())
			var after *metricsSnapshot
			var count float64
			check.Converge(ctx, "an endpoint change is counted", check.ConvergenceBound, func(g Gomega) {
				after = scrapeMetrics(ctx, net, node.Name)
				count = after.sumForFamily(family, programmingDurationMetric+"_count", nil)
				g.Expect(count).To(BeNumerically(">", before.sumForFamily(family, programmingDurationMetric+"_count", nil)),
					"endpoint changes programmed on %s", node.Name)
			})
			mean, longest := after.sumForFamily(family, programmingDurationMetric+"_sum", nil)/count, max(timeSpannedByScrapes(begun, after), time.Since(begunHere))+timestampPrecision
			check.Record("endpoint changes programmed", "%v, with a mean latency of %v s", count, mean)
			Expect(mean).To(And(BeNumerically(">", 0), BeNumerically("<=", longest.Seconds())),
				"mean programming latency in seconds; the node is %s old", longest)
		})
})
