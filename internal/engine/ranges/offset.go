package ranges

import (
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/trials"
)

// minBandSize is the smallest size that the band offset formulas give the lower (static) band.
const minBandSize = 16

// bandSample estimates the band offset (the size of the static band) of a range that is too large to fill, from
// a sample of dynamic allocations. Cluster IPs and node ports are given as positions, which count from 0 at the
// first usable value. They are floats, because the positions in an IPv6 CIDR do not fit an int.
type bandSample struct {
	rangeName string
	size      float64   // the number of usable values
	offset    float64   // the band offset according to the formula
	allocated []float64 // the dynamically allocated positions; the first ones were requested by a single client, in order
	taken     []float64 // the positions that unrelated Services held at the start or the end of the sample
}

func newAddressSample(cidr netip.Prefix, allocated, taken []netip.Addr) *bandSample {
	b := check.BandsOf(cidr)
	first := new(big.Int).SetBytes(b.First.AsSlice())
	positions := func(addrs []netip.Addr) []float64 {
		all := make([]float64, len(addrs))
		for i, addr := range addrs {
			n := new(big.Int).SetBytes(addr.AsSlice())
			all[i], _ = n.Sub(n, first).Float64()
		}
		return all
	}
	size, _ := b.Usable.Float64()
	return &bandSample{"Service CIDR " + cidr.String(), size, float64(b.Offset), positions(allocated), positions(taken)}
}

func newPortSample(what string, first, last int, allocated, taken []int) *bandSample {
	positions := func(ports []int) []float64 {
		all := make([]float64, len(ports))
		for i, port := range ports {
			all[i] = float64(port - first)
		}
		return all
	}
	return &bandSample{what, float64(last - first + 1), float64(check.NodePortBand(first, last)), positions(allocated), positions(taken)}
}

// maxOffset returns an upper bound on the band offset: the lowest allocated position, which must lie above the static band.
func (s *bandSample) maxOffset() float64 { return slices.Min(s.allocated) }

// maxSkippedRun returns how many free values at the start of the dynamic band a uniform sample may skip. A longer gap has at most the given probability.
func (s *bandSample) maxSkippedRun(probability float64) float64 {
	return math.Floor(trials.ShareMissed(len(s.allocated), probability) * (s.size - s.offset))
}

// countFreeBelowLowest counts the free values from the given position up to the lowest allocated position.
func (s *bandSample) countFreeBelowLowest(from float64) float64 {
	lowest := s.maxOffset()
	free := lowest - from
	for _, p := range s.taken {
		if p >= from && p < lowest {
			free--
		}
	}
	return free
}

// minOffset returns a lower bound on the band offset. If allocation is uniform, the bound is wrong with at most the given probability.
func (s *bandSample) minOffset(probability float64) float64 {
	bound := s.maxOffset() - s.maxSkippedRun(probability)
	for _, p := range slices.Backward(slices.Sorted(slices.Values(s.taken))) {
		if p >= bound-1 && p < s.maxOffset() {
			bound--
		}
	}
	return max(0, bound)
}

// looksUniform reports whether the sample has no fixed order and reaches every quarter of the dynamic band. An allocator
// need not be random, and only a random one is certain to allocate near the start of the band.
func (s *bandSample) looksUniform() bool {
	var reached [4]bool
	for _, p := range s.allocated {
		if p >= s.offset {
			reached[min(3, int(4*(p-s.offset)/(s.size-s.offset)))] = true
		}
	}
	head := slices.Clone(s.allocated[:check.OrderedBy()])
	ascending := slices.IsSorted(head)
	slices.Reverse(head)
	return !slices.Contains(reached[:], false) && !ascending && !slices.IsSorted(head)
}

// recordBounds adds the bounds to the evidence, and returns a summary of them.
func (s *bandSample) recordBounds() string {
	const name = "band offset"
	if !s.looksUniform() {
		check.Record(name, "the formula gives %.0f for the %s; %d allocations show at most %.0f, and no lower bound because they are not uniformly random",
			s.offset, s.rangeName, len(s.allocated), s.maxOffset())
		return fmt.Sprintf("a sample shows that the offset of the %s is at most %.0f; it should be %.0f", s.rangeName, s.maxOffset(), s.offset)
	}
	check.Record(name, "the formula gives %.0f for the %s; %d allocations show at most %.0f, and at least %.0f with 99%% confidence (at least %.0f with an error probability of %g)",
		s.offset, s.rangeName, len(s.allocated), s.maxOffset(), s.minOffset(0.01), s.minOffset(check.FalseAlarm), check.FalseAlarm)
	return fmt.Sprintf("a sample shows that the offset of the %s is between %.0f and %.0f; it should be %.0f", s.rangeName, s.minOffset(check.FalseAlarm), s.maxOffset(), s.offset)
}

// staticBandRequirements returns the requirements to fail if the sample has values of the static band. Its parameters are the
// requirements on the order of the bands, the size of the static band, and the minimum of that size. A sample that never leaves
// the static band, or keeps returning to one value there, shows a wrong order but nothing about the size.
func (s *bandSample) staticBandRequirements(order, size spec.ID, minimum ...spec.ID) []spec.ID {
	switch lowest := s.maxOffset(); {
	case slices.Max(s.allocated) < s.offset, s.repeatsLowestValue():
		return []spec.ID{order}
	case lowest >= minBandSize && lowest < s.offset:
		return []spec.ID{order, size}
	}
	return append([]spec.ID{order, size}, minimum...)
}

// repeatsLowestValue reports whether the sample contains just one value of the static band, and contains it too often for chance.
// That means that the server keeps reusing this value, not that its dynamic band starts there.
func (s *bandSample) repeatsLowestValue() bool {
	lowest := s.maxOffset()
	fromLowest := func(positions []float64) []float64 {
		return slices.DeleteFunc(slices.Clone(positions), func(p float64) bool { return p < lowest || p >= s.offset })
	}
	static, free := fromLowest(s.allocated), s.offset-lowest-float64(len(fromLowest(s.taken)))
	return free > 1 && slices.Max(static) == lowest && math.Pow(1/free, float64(len(static)-1)) <= check.FalseAlarm
}

// expectReachesStaticBand asserts that the lowest value of a uniform sample is not far above the static band. A large gap means
// that the server's static band is larger than the formula gives.
func (s *bandSample) expectReachesStaticBand() {
	ginkgo.GinkgoHelper()
	if !s.looksUniform() {
		return
	}
	// Allow for a few skipped values that the concurrent clients were holding at the time.
	allowed := s.maxSkippedRun(check.FalseAlarm) + sampleClientCount
	Expect(s.countFreeBelowLowest(s.offset), check.As("the size of the lower band of the %s", s.rangeName).After("took a sample of %d dynamic allocations", len(s.allocated)).Expected("%.0f", s.offset).Observed("about %.0f: the sample skipped the first %.0f free values of the upper band", s.maxOffset(), s.countFreeBelowLowest(s.offset))).To(BeNumerically("<=", allowed),
		"free values at the start of the upper band of the %s that %d random allocations all skipped: the band offset should be %.0f, but appears to be about %.0f",
		s.rangeName, len(s.allocated), s.offset, s.maxOffset())
}
