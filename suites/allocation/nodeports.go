package allocation

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
)

// Each node port range begins with a band for explicitly requested ports (KEP-3668): 16 ports in the small range, and 86 in the default range.
const (
	smallPortRange   = "30000-30063"
	defaultPortRange = "30000-32767"
)

// maxLeakedPorts is how many ports of the small range may be allocated without belonging to a Service. kube-apiserver is known to leak
// a few under load, which must not fail the exhaustion checks. A larger number indicates a different bug.
const maxLeakedPorts = 8

// exhaustSmallPortRange creates Services until the small node port range is exhausted, and returns the node ports that they got.
func exhaustSmallPortRange(ctx context.Context, cp *check.ControlPlane) (taken []int) {
	ginkgo.GinkgoHelper()
	// Request only a few ports per Service, because a create that is rejected halfway may leak the ports that it has already allocated.
	for n := maxLeakedPorts / 2; n > 0 && len(taken) < 64; {
		a := cp.Create(ctx, check.Service(cp.Name("all"), ranges.WithNodePorts(n)))
		if a.Accepted() {
			taken = append(taken, ranges.NodePorts(a.Service)...)
		} else {
			n /= 2
		}
	}
	if len(taken) == 0 {
		check.Abort("no node port could be allocated from the node port range")
	}
	return taken
}

// countLeakedPorts returns how many of the given ports are missing from the allocated ports (the last argument). It returns 0 if a leak
// cannot be the cause, because more than maxLeakedPorts are missing, or because a missing port can still be requested.
func countLeakedPorts(ctx context.Context, cp *check.ControlPlane, ports, got []int) int {
	ginkgo.GinkgoHelper()
	missing := slices.DeleteFunc(slices.Clone(ports), func(p int) bool { return slices.Contains(got, p) })
	if len(missing) > maxLeakedPorts || slices.ContainsFunc(missing, func(p int) bool {
		return cp.Create(ctx, check.Service(cp.Name("missing"), requestingNodePort(p))).Accepted()
	}) {
		return 0
	}
	if len(missing) > 0 {
		check.Record("leaked node ports (not used by any Service, but cannot be allocated)", "%v", missing)
	}
	return len(missing)
}

// withoutLeakedPorts returns the expected ports (the first slice). If any leaked, it keeps only those that were really allocated (the second slice).
func withoutLeakedPorts(ports, got []int, leaked int) []int {
	if leaked == 0 {
		return ports
	}
	return slices.DeleteFunc(slices.Clone(ports), func(p int) bool { return !slices.Contains(got, p) })
}

var _ = ginkgo.Describe("node-port allocation", func() {
	check.It(spec.AllocNodePortUpperBandFirst, "allocates all node ports of the upper band, then of the lower band, then rejects further Services", check.NodePorts(smallPortRange),
		check.Also(spec.AllocNodePortLowerBandAfterUpper, spec.AllocNodePortBandOffset, spec.AllocNodePortExhaustedRefused),
		func(ctx context.Context, cp *check.ControlPlane) {
			upper := slices.Sorted(slices.Values(ranges.NodePorts(cp.Arrange(ctx, check.Service("upper", ranges.WithNodePorts(48))))))
			leaked := countLeakedPorts(ctx, cp, consecutivePorts(30016, 48), upper) // each leaked port is replaced by a port of the lower band
			check.Deciding(func() {
				Expect(upper[leaked:], check.As("the first 48 node ports allocated from 30000-30063").Expected("all in the upper band, 30016-30063")).To(Equal(withoutLeakedPorts(consecutivePorts(30016, 48), upper, leaked)), "the first 48 allocated node ports")
			}, spec.AllocNodePortUpperBandFirst, spec.AllocNodePortBandOffset)
			check.Deciding(func() {
				a := cp.Create(ctx, check.Service("lower", ranges.WithNodePorts(16-leaked)))
				Expect(a).To(check.BeAccepted())
				lower := slices.Concat(upper[:leaked], ranges.NodePorts(a.Service))
				Expect(slices.Sorted(slices.Values(lower)), check.As("the next 16 node ports allocated from 30000-30063").Expected("all in the lower band, 30000-30015")).To(Equal(consecutivePorts(30000, 16)), "the next 16 allocated node ports")
			}, spec.AllocNodePortLowerBandAfterUpper)
			check.Deciding(func() { Expect(cp.Create(ctx, check.Service("late", ranges.WithNodePorts(1)))).To(check.BeExhausted()) }, spec.AllocNodePortExhaustedRefused)
		})

	check.It(spec.AllocNodePortRandom, "allocates node ports in neither ascending nor descending order", check.NodePorts(smallPortRange),
		func(ctx context.Context, cp *check.ControlPlane) {
			ports := ranges.NodePorts(cp.Arrange(ctx, check.Service("a", ranges.WithNodePorts(check.OrderedBy()))))
			Expect(slices.IsSorted(ports), ranges.InOrder("node ports", "ascending", ports)).To(BeFalse(), "node ports were allocated in ascending order: %v", ports)
			slices.Reverse(ports)
			Expect(slices.IsSorted(ports), ranges.InOrder("node ports", "descending (listed last to first)", ports)).To(BeFalse(), "node ports were allocated in descending order (listed last to first): %v", ports)
		})

	check.It(spec.AllocNodePortBandOffset, "allocates none of the 86 lowest ports of the default node port range in a dynamic sample", check.NodePorts(defaultPortRange), check.Deepens(),
		func(ctx context.Context, cp *check.ControlPlane) {
			n := check.TrialsUntil(86.0 / 2768)
			ports := ranges.NodePorts(cp.Arrange(ctx, check.Service("sample", ranges.WithNodePorts(n))))
			Expect(slices.Min(ports), check.As("the lowest node port").After(ranges.AfterPorts, n).Expected("at least 30086, where the upper band of 30000-32767 starts")).To(BeNumerically(">=", 30086), "the lowest of %d dynamically allocated node ports", n)
		})

	check.It(spec.AllocNodePortBandOffset, "limits the lower band of a range of 8192 node ports to 128", check.NodePorts("30000-38191"), ranges.ExpectCappedNodePortBand)

	check.It(spec.AllocNodePortBandOffset, "allocates every port of a 16-port node port range, which is too small for bands", check.NodePorts("30000-30015"),
		func(ctx context.Context, cp *check.ControlPlane) {
			ports := ranges.NodePorts(cp.Arrange(ctx, check.Service("all", ranges.WithNodePorts(16))))
			Expect(slices.Sorted(slices.Values(ports)), check.As("node ports allocated from 30000-30015")).To(Equal(consecutivePorts(30000, 16)))
		})

	check.It(spec.AllocNodePortStaticAnyBand, "assigns a requested nodePort at either end of either band and does not allocate it again", check.NodePorts(smallPortRange),
		func(ctx context.Context, cp *check.ControlPlane) {
			for _, port := range []int{30000, 30015, 30016, 30063} {
				a := cp.Create(ctx, check.Service(cp.Name("static"), requestingNodePort(port)))
				Expect(a).To(check.BeAccepted())
				Expect(ranges.NodePorts(a.Service), check.As("the node ports").Got(a)).To(Equal([]int{port}))
			}
			Expect(exhaustSmallPortRange(ctx, cp), check.As("dynamically allocated node ports").After("requested node ports 30000, 30015, 30016 and 30063, then used up the range")).NotTo(ContainElement(BeElementOf(30000, 30015, 30016, 30063)), "dynamically allocated node ports must not include the explicitly requested ones")
		})

	check.It(spec.AllocNodePortExhaustedRefused, "rejects a NodePort Service while node ports are exhausted and accepts it once one is free", check.NodePorts(smallPortRange),
		func(ctx context.Context, cp *check.ControlPlane) {
			last := cp.Arrange(ctx, check.Service("last", ranges.WithNodePorts(1)))
			exhaustSmallPortRange(ctx, cp)
			Expect(cp.Create(ctx, check.Service("late", ranges.WithNodePorts(1)))).To(check.BeExhausted())
			Expect(check.StatusCode(cp.Get(ctx, "late"))).To(Equal(404), "the status code of a GET for the rejected Service")
			Expect(cp.Delete(ctx, "last")).To(check.BeAccepted())
			check.Converge(ctx, "reuse of the only free node port", dynamicReuseTimeout, func(g Gomega) {
				a := cp.Create(ctx, check.Service("late", ranges.WithNodePorts(1)))
				g.Expect(a).To(check.BeAccepted())
				g.Expect(ranges.NodePorts(a.Service), check.As("the node ports").Got(a)).To(Equal(ranges.NodePorts(last)))
			})
		})

	check.It(spec.AllocNodePortExhaustedOthersUnaffected, "creates Services that need no node port when the node port range is exhausted", check.NodePorts(smallPortRange),
		func(ctx context.Context, cp *check.ControlPlane) {
			exhaustSmallPortRange(ctx, cp)
			Expect(cp.Create(ctx, check.Service("plain"))).To(check.BeAccepted())
			no := false
			Expect(cp.Create(ctx, check.Service("balanced", check.OfType(corev1.ServiceTypeLoadBalancer), check.With(func(s *corev1.Service) {
				s.Spec.AllocateLoadBalancerNodePorts = &no
			})))).To(check.BeAccepted())
		})

	check.It(spec.AllocNodePortRefusedCreateLeaksNothing, "releases the cluster IP and node ports of a create that fails for lack of free node ports", check.NodePorts(smallPortRange),
		func(ctx context.Context, cp *check.ControlPlane) {
			ip := freeClusterIP(ctx, cp)
			Expect(cp.Create(ctx, check.Service("greedy", ranges.WithNodePorts(65), check.WithClusterIP(ip)))).To(check.BeExhausted())
			a := cp.Create(ctx, check.Service("modest", ranges.WithNodePorts(64), check.WithClusterIP(ip)))
			// A rejection may be due to ports that leaked before this check began. So repeat the test with two ports that are known to be free:
			// a create that needs three ports must fail, and must leave those two free.
			if !a.Accepted() {
				two := cp.Arrange(ctx, check.Service("two", ranges.WithNodePorts(2)))
				exhaustSmallPortRange(ctx, cp)
				Expect(cp.Delete(ctx, two.Name)).To(check.BeAccepted())
				Expect(cp.Create(ctx, check.Service("three", ranges.WithNodePorts(3), check.WithClusterIP(ip)))).To(check.BeExhausted())
				check.Converge(ctx, "reuse of two node ports", dynamicReuseTimeout, func(g Gomega) {
					a = cp.Create(ctx, check.Service("modest", ranges.WithNodePorts(2), check.WithClusterIP(ip)))
					g.Expect(a).To(check.BeAccepted())
				})
			}
			Expect(a).To(check.BeAccepted())
		})

	check.It(spec.AllocNodePortDeleteReleases, "releases a node port for reuse when its Service is deleted", check.NodePorts(smallPortRange),
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := createWithFreeNodePort(ctx, cp)
			port := ranges.NodePorts(svc)[0]
			Expect(cp.Create(ctx, check.Service("duplicate", requestingNodePort(port)))).To(check.BeRefusedNodePort())
			Expect(cp.Delete(ctx, svc.Name)).To(check.BeAccepted())
			check.Converge(ctx, fmt.Sprintf("reuse of node port %d", port), staticReuseTimeout, func(g Gomega) {
				g.Expect(cp.Create(ctx, check.Service("again", requestingNodePort(port)))).To(check.BeAccepted())
			})
		})

	check.It(spec.AllocNodePortConcurrentStatic, "assigns a nodePort that 32 clients request concurrently to exactly one of them", check.NodePorts(smallPortRange),
		func(ctx context.Context, cp *check.ControlPlane) {
			expectOneAccepted(createConcurrently(ctx, cp, func(int) *corev1.Service { return check.Service(cp.Name("racer"), requestingNodePort(30031)) }), check.BeRefusedNodePort())
		})

	check.It(spec.AllocNodePortConcurrentDynamic, "allocates distinct node ports to 32 Services created concurrently",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.NeedNodePorts(ctx, concurrentClientCount)
			responses := make([]check.Response, concurrentClientCount)
			check.Concurrently(concurrentClientCount, func(i int) { responses[i] = cp.Create(ctx, check.Service(cp.Name("racer"), ranges.WithNodePorts(1))) })
			first, last := cp.NodePorts()
			var seen []int
			for _, a := range responses {
				Expect(a).To(check.BeAccepted())
				port := ranges.NodePorts(a.Service)[0]
				Expect(port, check.As("spec.ports[0].nodePort").Got(a)).To(And(BeNumerically(">=", first), BeNumerically("<=", last)))
				Expect(seen, ranges.HeldTwice("node port", port, "an earlier Service", a.Service.Name)).NotTo(ContainElement(port), "node ports already allocated")
				seen = append(seen, port)
			}
		})
})

func requestingNodePort(port int) check.ServiceOption {
	return check.With(func(s *corev1.Service) {
		s.Spec.Type = corev1.ServiceTypeNodePort
		s.Spec.Ports[0].NodePort = int32(min(port, math.MaxInt32))
	})
}

func consecutivePorts(first, n int) []int {
	ports := make([]int, n)
	for i := range ports {
		ports[i] = first + i
	}
	return ports
}

func createWithFreeNodePort(ctx context.Context, cp *check.ControlPlane) *corev1.Service {
	ginkgo.GinkgoHelper()
	first, last := cp.NodePorts()
	var a check.Response
	for range nodePortAttempts {
		port := last - cp.Rand().IntN((last-first)/2+1) // pick from the upper half of the range, which is in the dynamic band
		a = cp.Create(ctx, check.Service(cp.Name("chosen"), requestingNodePort(port)))
		if a.Accepted() {
			return a.Service
		}
	}
	check.As("requests for %d random node ports in %d-%d", nodePortAttempts, first, last).Expected("those that are free to be accepted").Got(a).
		Fail(fmt.Sprintf("requests for %d randomly chosen node ports in %d-%d were all rejected; last response: %s", nodePortAttempts, first, last, a))
	return nil
}
