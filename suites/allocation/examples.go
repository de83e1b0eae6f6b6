package allocation

import (
	"context"
	"net/netip"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
)

// workedExample is one of the three examples in the allocation document, reduced to what a few requests can verify.
type workedExample struct {
	ranges.Numbers
	start     spec.ID   // requires that the static band starts at firstAddress
	end       spec.ID   // requires that the static band ends at LowerEnd; empty if a few requests cannot verify that
	rangeEnds []spec.ID // are decided by requesting the last address and the address after it
}

const firstAddress = "10.96.0.1"

var workedExamples = []workedExample{
	{numbersOf("10.96.0.0/24"), spec.AllocExample24StaticStart, spec.AllocExample24StaticEnd, ids{spec.AllocExample24RangeEnd}},
	{numbersOf("10.96.0.0/20"), spec.AllocExample20StaticStart, spec.AllocExample20StaticEnd, ids{spec.AllocExample20RangeEnd, spec.AllocExample20Size}},
	{numbersOf("10.96.0.0/16"), spec.AllocExample16StaticStart, "", ids{spec.AllocExample16RangeEnd, spec.AllocExample16Size}},
}

var _ = ginkgo.Describe("worked examples", func() {
	for i := range workedExamples {
		e := &workedExamples[i]
		title := "treats " + firstAddress + " to " + e.LowerEnd + " as the static band of " + e.CIDR + ", which ends at " + e.Last
		if e.end == "" {
			title = "treats " + firstAddress + " as the first and " + e.Last + " as the last usable address of " + e.CIDR
		}
		args := []any{check.PreferExclusive(), check.Also(e.boundaries()...), check.OnServiceCIDR(e.CIDR)}
		if e.start == spec.AllocExample20StaticStart { // the /20 adds little to the examples of the /24 and the /16
			args = append(args, ranges.DeepensFormula)
		}
		check.It(e.start, title, append(args, e.expectBoundaries)...)
	}
	check.It(spec.AllocBandOffsetMaximum, "allocates a sample of 10.96.0.0/16 above 10.96.1.0, partly from what an uncapped static band would cover", check.PreferExclusive(),
		check.OnServiceCIDR("10.96.0.0/16"),
		func(ctx context.Context, cp *check.ControlPlane) {
			ranges.ExpectAboveLowerBand(ctx, cp, netip.MustParseAddr("10.96.1.0"))
		})
})

// boundaries returns the requirements, other than start, that the check of this example decides.
func (e *workedExample) boundaries() []spec.ID {
	if e.end == "" {
		return e.rangeEnds
	}
	return append([]spec.ID{e.end}, e.rangeEnds...)
}

// expectBoundaries asserts that the last address and those on both sides of the band edge can be requested, that a dynamic address
// lies above the edge, that Service "kubernetes" has the first address, and that the addresses just outside are rejected.
func (e *workedExample) expectBoundaries(ctx context.Context, cp *check.ControlPlane) {
	end, last, start := netip.MustParseAddr(e.LowerEnd), netip.MustParseAddr(e.Last), netip.MustParseAddr(firstAddress)
	check.Deciding(func() {
		expectAllocatable(ctx, cp, last) // comes first, because a dynamic Service could take this address
		expectIPRejected(ctx, cp, last.Next())
	}, e.rangeEnds...)
	if e.end != "" {
		check.Deciding(func() {
			expectAllocatable(ctx, cp, end)
			expectAllocatable(ctx, cp, end.Next())
			a := cp.Create(ctx, check.Service("dynamic"))
			if !end.Less(ranges.ClusterIP(a)) {
				ranges.RoomIn(ctx, cp, cp.CIDR()).Need() // others may have filled the dynamic band
			}
			Expect(end.Less(ranges.ClusterIP(a)), check.As("spec.clusterIP").Got(a).Expected("an address above %s, where the lower band of %s ends", end, cp.CIDR()).Observed("%s", ranges.ClusterIP(a))).To(BeTrue(), "a dynamically allocated cluster IP is above the lower band: %s", a)
		}, e.end)
	}
	check.Deciding(func() {
		own, err := cp.Client().CoreV1().Services(metav1.NamespaceDefault).Get(ctx, "kubernetes", metav1.GetOptions{})
		check.Must(err)
		Expect(check.Field(own, "spec.clusterIP")).To(Equal(firstAddress))
		check.Probing(spec.AllocDuplicateRefused, func() { expectIPInUseRejected(ctx, cp, firstAddress) })
		expectIPRejected(ctx, cp, start.Prev())
	}, e.start)
}
