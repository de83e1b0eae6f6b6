package allocation

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
)

var _ = ginkgo.Describe("the default node port range", func() {
	check.It(spec.AllocNodePortBandOffset, "allocates the 86 lowest ports of the default node port range last, then rejects only Services that need a node port", check.NodePorts(defaultPortRange),
		check.Aside(spec.AllocNodePortLowerBandAfterUpper, spec.AllocNodePortExhaustedRefused, spec.AllocNodePortExhaustedOthersUnaffected, spec.AllocNodePortRefusedCreateLeaksNothing),
		check.Long(), check.Timeout(ranges.SlowFillTimeout), testExhaustedDefaultPortRange)
})

// portsPerService is the number of node ports with which 18 Services exactly fill the upper band of the default range.
const portsPerService = 149

// testExhaustedDefaultPortRange fills the default node port range once, and runs all tests that need an exhausted range. It works on
// an ordinary cluster, where other Services may hold ports, and where leaked ports may be released at any time.
func testExhaustedDefaultPortRange(ctx context.Context, cp *check.ControlPlane) {
	used := cp.NodePortsInUse(ctx)
	free := func(ports []int) []int { return slices.DeleteFunc(ports, func(p int) bool { return used[int32(p)] }) }
	lower, upper := free(consecutivePorts(30000, 86)), free(consecutivePorts(30086, 2768-86))
	serviceWithPorts := func(n int) *corev1.Service {
		return check.Service(cp.Name("fill"), check.Unserved(), ranges.WithNodePorts(n))
	}

	var ports []int
	for part := range slices.Chunk(upper, portsPerService) {
		ports = append(ports, ranges.NodePorts(cp.Arrange(ctx, serviceWithPorts(len(part))))...)
	}
	expectUpperBandFilled(ctx, cp, ports, upper)

	// Fill the lower band with single-port Services. The last create is rejected, and with several ports it could leak some of them.
	var last, late *corev1.Service
	var refusal check.Response
	for range len(lower) + 1 {
		late = serviceWithPorts(1)
		refusal = cp.Create(ctx, late)
		if !refusal.Accepted() {
			break
		}
		last, ports = refusal.Service, append(ports, ranges.NodePorts(refusal.Service)...)
	}
	check.Deciding(func() {
		Expect(last, check.As("a create after the upper band of the node port range was used up").Got(refusal).Expected("a node port of the lower band").Observed("%s", refusal)).NotTo(BeNil(), "a node port is allocated after the upper band is exhausted: %s", refusal)
		for _, port := range lower {
			if slices.Contains(ports, port) || refusal.Accepted() {
				continue
			}
			a := cp.Create(ctx, check.Service("skipped", check.Unserved(), requestingNodePort(port)))
			if a.Accepted() { // the port was free, so dynamic allocation must find it; a rejection would mean that the port has leaked
				Expect(cp.Delete(ctx, "skipped")).To(check.BeAccepted())
				Expect(cp.Create(ctx, serviceWithPorts(1))).To(check.BeAccepted(), "node port %d is free", port)
			}
		}
	}, spec.AllocNodePortLowerBandAfterUpper)
	check.Deciding(func() {
		Expect(refusal).To(check.BeExhausted())
		Expect(check.StatusCode(cp.Get(ctx, late.Name))).To(Equal(404), "the status code of a GET for the rejected Service")
	}, spec.AllocNodePortExhaustedRefused)
	check.Deciding(func() {
		Expect(cp.Create(ctx, check.Service("plain", check.Unserved()))).To(check.BeAccepted())
	}, spec.AllocNodePortExhaustedOthersUnaffected)

	allocateAgain := func(what string) {
		ginkgo.GinkgoHelper()
		check.Converge(ctx, what, dynamicReuseTimeout, func(g Gomega) {
			a := cp.Create(ctx, serviceWithPorts(1))
			g.Expect(a).To(check.BeAccepted())
			last = a.Service
		})
	}
	check.Deciding(func() {
		Expect(cp.Delete(ctx, last.Name)).To(check.BeAccepted())
		allocateAgain("reuse of the only free node port")
		Expect(cp.Delete(ctx, last.Name)).To(check.BeAccepted())
	}, spec.AllocNodePortExhaustedRefused)
	check.Shown(spec.AllocNodePortBandOffset) // record this requirement as passed now, in case the block below fails
	check.Deciding(func() {
		Expect(cp.Create(ctx, serviceWithPorts(portsPerService))).To(check.BeExhausted())
		allocateAgain("allocation of the only free node port after a create that needed more")
	}, spec.AllocNodePortRefusedCreateLeaksNothing)
}

// expectUpperBandFilled asserts that the dynamically allocated ports are distinct and in the upper band. It tolerates lower-band ports if none
// of the remaining upper-band ports can be requested, because failed requests may have leaked those. Other checks test for leaks.
func expectUpperBandFilled(ctx context.Context, cp *check.ControlPlane, ports, upper []int) {
	ginkgo.GinkgoHelper()
	sorted := slices.Sorted(slices.Values(ports))
	Expect(slices.Compact(slices.Clone(sorted)), check.As("distinct node ports").After(ranges.AfterPorts, len(ports)).Expected("%d", len(ports)).Observed("%d", len(slices.Compact(slices.Clone(sorted))))).To(HaveLen(len(ports)), "distinct node ports allocated")
	other := slices.DeleteFunc(sorted, func(port int) bool { return slices.Contains(upper, port) })
	var free []int
	for _, port := range upper {
		if len(other) > 0 && !slices.Contains(ports, port) && cp.Create(ctx, check.Service(cp.Name("named"), check.Unserved(), requestingNodePort(port))).Accepted() {
			free = append(free, port)
		}
	}
	Expect(free, check.As("free node ports in the upper band when %v of the lower band were allocated", other).After(ranges.AfterPorts, len(ports))).To(BeEmpty(), "node ports in the upper band that were still free when %v were allocated", other)
}
