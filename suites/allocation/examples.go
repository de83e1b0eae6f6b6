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

// workedExample is one of the three examples of the allocation document, as far as a few requests show it.
type workedExample struct {
	ranges.Numbers
	start     spec.ID   // the static band starts at firstAddress
	end       spec.ID   // the static band ends at LowerEnd; empty where a few addresses do not decide it
	rangeEnds []spec.ID // what a request for the last address, and for the one after it, decides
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
		if e.start == spec.AllocExample20StaticStart { // it lies between the other two
			args = append(args, ranges.DeepensFormula)
		}
		check.It(e.start, title, append(args, e.haveBoundaries)...)
	}
	check.It(spec.AllocBandOffsetMaximum, "allocates a sample of 10.96.0.0/16 above 10.96.1.0, partly from what an uncapped static band would cover", check.PreferExclusive(),
		check.OnServiceCIDR("10.96.0.0/16"),
		func(ctx context.Context, cp *check.ControlPlane) {
			ranges.ExpectAboveLowerBand(ctx, cp, netip.MustParseAddr("10.96.1.0"))
		})
})

// boundaries are the requirements beside the start that naming a few addresses decides.
func (e *workedExample) boundaries() []spec.ID {
	if e.end == "" {
		return e.rangeEnds
	}
	return append([]spec.ID{e.end}, e.rangeEnds...)
}

// haveBoundaries: the last address can be named, but not the one after it. Both addresses at the end of the static band can be
// named, and a dynamic one lies above it. The Service "kubernetes" has the first address, and the one before it is none of the range.
func (e *workedExample) haveBoundaries(ctx context.Context, cp *check.ControlPlane) {
	end, last, start := netip.MustParseAddr(e.LowerEnd), netip.MustParseAddr(e.Last), netip.MustParseAddr(firstAddress)
	check.Deciding(func() {
		beAllocatable(ctx, cp, last) // before there is a dynamic Service, which could have it
		refuseAddress(ctx, cp, last.Next())
	}, e.rangeEnds...)
	if e.end != "" {
		check.Deciding(func() {
			beAllocatable(ctx, cp, end)
			beAllocatable(ctx, cp, end.Next())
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
		check.Probing(spec.AllocDuplicateRefused, func() { refuseTaken(ctx, cp, firstAddress) })
		refuseAddress(ctx, cp, start.Prev())
	}, e.start)
}
