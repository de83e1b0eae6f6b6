package ranges

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

func TestTheBoundsOfASampleContainTheOffset(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, c := range []struct{ size, formula, actual int }{{254, 16, 16}, {254, 16, 64}, {4094, 256, 256}, {65534, 256, 256}, {65534, 256, 1024}, {1<<20 - 2, 256, 256}} {
		for range 20 {
			s := bandSample{size: float64(c.size), offset: float64(c.formula), taken: []float64{0, 9, float64(c.actual)}}
			for range min(maxSampleSize, check.TrialsUntil(s.offset/s.size)) {
				s.allocated = append(s.allocated, float64(c.actual+1+random.IntN(c.size-c.actual-1)))
			}
			if least, most := s.minOffset(check.FalseAlarm), s.maxOffset(); least > float64(c.actual) || most < float64(c.actual) {
				t.Fatalf("%+v: bounds %v to %v", c, least, most)
			}
			if skips := s.countFreeBelowLowest(s.offset) > s.maxSkippedRun(check.FalseAlarm)+sampleClientCount; skips != (c.actual > c.formula) {
				t.Fatalf("%+v: the band counts as too large: %t", c, skips)
			}
		}
	}
}

func TestARecycledValueSaysNothingAboutTheOffset(t *testing.T) {
	for name, c := range map[string]struct {
		static, taken []float64
		aboutOffset   bool
	}{
		"none":                       {nil, nil, true},
		"one value, often":           {slices.Repeat([]float64{161}, 50), nil, false},
		"one value, twice":           {[]float64{161, 161}, nil, true},
		"two values":                 {slices.Repeat([]float64{161, 200}, 50), nil, true},
		"the last value of the band": {slices.Repeat([]float64{255}, 50), nil, true},
		"the last free value":        {slices.Repeat([]float64{254}, 50), []float64{255}, true},
	} {
		s := bandSample{size: 65534, offset: 256, allocated: slices.Concat(c.static, []float64{3000}), taken: c.taken}
		about := s.staticBandRequirements(spec.AllocUpperBandFirst, spec.AllocBandOffsetFormula)
		if about[0] != spec.AllocUpperBandFirst || slices.Contains(about, spec.AllocBandOffsetFormula) != c.aboutOffset {
			t.Errorf("%s: the sample decides %v", name, about)
		}
	}
}
