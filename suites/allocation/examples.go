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

// documentedExample is one of the three example CIDRs of the Kubernetes page "Service ClusterIP allocation", with the requirements to test.
type documentedExample struct {
	ranges.Numbers
	bandStartRequirement spec.ID   // the requirement that the static band starts at firstUsableIP
	bandEndRequirement   spec.ID   // the requirement that the static band ends at LowerEnd; empty if that takes too many requests to verify
	cidrEndRequirements  []spec.ID // the requirements that are tested by requesting the CIDR's last address and the next address
}

const firstUsableIP = "10.96.0.1"

var documentedExamples = []documentedExample{
	{documentedSizesOf("10.96.0.0/24"), spec.AllocExample24StaticStart, spec.AllocExample24StaticEnd, specIDs{spec.AllocExample24RangeEnd}},
	{documentedSizesOf("10.96.0.0/20"), spec.AllocExample20StaticStart, spec.AllocExample20StaticEnd, specIDs{spec.AllocExample20RangeEnd, spec.AllocExample20Size}},
	{documentedSizesOf("10.96.0.0/16"), spec.AllocExample16StaticStart, "", specIDs{spec.AllocExample16RangeEnd, spec.AllocExample16Size}},
}

var _ = ginkgo.Describe("worked examples", func() {
	for i := range documentedExamples {
		e := &documentedExamples[i]
		title := "treats " + firstUsableIP + " to " + e.LowerEnd + " as the static band of " + e.CIDR + ", which ends at " + e.Last
		if e.bandEndRequirement == "" {
			title = "treats " + firstUsableIP + " as the first and " + e.Last + " as the last usable address of " + e.CIDR
		}
		args := []any{check.PreferExclusive(), check.Also(e.otherRequirements()...), check.OnServiceCIDR(e.CIDR)}
		if e.bandStartRequirement == spec.AllocExample20StaticStart { // let quick runs skip the /20, because the /24 and /16 test nearly the same
			args = append(args, ranges.DeepensFormula)
		}
		check.It(e.bandStartRequirement, title, append(args, e.expectBoundaries)...)
	}
	check.It(spec.AllocBandOffsetMaximum, "allocates a sample of 10.96.0.0/16 above 10.96.1.0, partly from what an uncapped static band would cover", check.PreferExclusive(),
		check.OnServiceCIDR("10.96.0.0/16"),
		func(ctx context.Context, cp *check.ControlPlane) {
			ranges.ExpectAboveLowerBand(ctx, cp, netip.MustParseAddr("10.96.1.0"))
		})
})

// otherRequirements returns the requirements that the check of this example tests besides bandStartRequirement.
func (e *documentedExample) otherRequirements() []spec.ID {
	if e.bandEndRequirement == "" {
		return e.cidrEndRequirements
	}
	return append([]spec.ID{e.bandEndRequirement}, e.cidrEndRequirements...)
}

// expectBoundaries tests the limits of the example's CIDR. The CIDR's last address and both addresses at the band edge can be requested,
// dynamic allocation uses the upper band, Service "kubernetes" has the first address, and the addresses just outside are rejected.
func (e *documentedExample) expectBoundaries(ctx context.Context, cp *check.ControlPlane) {
	end, last, start := netip.MustParseAddr(e.LowerEnd), netip.MustParseAddr(e.Last), netip.MustParseAddr(firstUsableIP)
	check.Deciding(func() {
		expectIPAllocatable(ctx, cp, last) // request the last address now, before a dynamic allocation below can take it
		expectIPRejected(ctx, cp, last.Next())
	}, e.cidrEndRequirements...)
	if e.bandEndRequirement != "" {
		check.Deciding(func() {
			expectIPAllocatable(ctx, cp, end)
			expectIPAllocatable(ctx, cp, end.Next())
			a := cp.Create(ctx, check.Service("dynamic"))
			if !end.Less(ranges.ClusterIP(a)) {
				ranges.RoomIn(ctx, cp, cp.CIDR()).Need() // ends the check as not tested if other Services have nearly filled the upper band
			}
			Expect(end.Less(ranges.ClusterIP(a)), check.As("spec.clusterIP").Got(a).Expected("an address above %s, where the lower band of %s ends", end, cp.CIDR()).Observed("%s", ranges.ClusterIP(a))).To(BeTrue(), "a dynamically allocated cluster IP is above the lower band: %s", a)
		}, e.bandEndRequirement)
	}
	check.Deciding(func() {
		own, err := cp.Client().CoreV1().Services(metav1.NamespaceDefault).Get(ctx, "kubernetes", metav1.GetOptions{})
		check.Must(err)
		Expect(check.Field(own, "spec.clusterIP")).To(Equal(firstUsableIP))
		check.Probing(spec.AllocDuplicateRefused, func() { expectIPInUseRejected(ctx, cp, firstUsableIP) })
		expectIPRejected(ctx, cp, start.Prev())
	}, e.bandStartRequirement)
}
