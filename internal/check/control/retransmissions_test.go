package control

import (
	"testing"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestAPacketThatWasDroppedAtFirstIsToldFromAMachineThatStalls(t *testing.T) {
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	at := func(second, repeated int) candidate.Outcome {
		o := candidate.Outcome{Result: candidate.Answered}
		o.Start, o.Duration, o.Repeated = noon.Add(time.Duration(second)*time.Second), time.Duration(repeated)*time.Second+time.Millisecond, repeated
		return o
	}
	slow := at(10, 0)
	slow.Duration = 2 * time.Second
	silent := candidate.Outcome{Result: candidate.Dropped}
	silent.Start, silent.Duration = noon.Add(10*time.Second), time.Second
	for name, c := range map[string]struct {
		outcomes, controls []candidate.Outcome
		dropped            int
	}{
		"nothing was repeated":            {[]candidate.Outcome{at(0, 0), at(10, 0)}, []candidate.Outcome{at(0, 0), at(10, 2)}, 0},
		"all is repeated":                 {[]candidate.Outcome{at(0, 0), at(10, 2)}, []candidate.Outcome{at(11, 2), at(0, 0)}, 0},
		"the control stood still as long": {[]candidate.Outcome{at(0, 0), at(10, 2)}, []candidate.Outcome{at(0, 0), slow}, 0},
		"the control is not answered":     {[]candidate.Outcome{at(0, 0), at(10, 2)}, []candidate.Outcome{at(0, 0), silent}, 0},
		"one packet is lost":              {[]candidate.Outcome{at(0, 0), at(10, 1)}, []candidate.Outcome{at(0, 0), at(10, 0)}, 0},
		"it drops for seconds":            {[]candidate.Outcome{at(0, 0), at(10, 2)}, []candidate.Outcome{at(0, 0), at(10, 0)}, 1},
		"it drops again and again":        {[]candidate.Outcome{at(0, 0), at(10, 1), at(20, 1)}, []candidate.Outcome{at(0, 0), at(10, 0)}, 2},
		"the machine stalled another day": {[]candidate.Outcome{at(0, 0), at(10, 2)}, []candidate.Outcome{at(0, 0), at(20, 2)}, 1},
	} {
		dropped := 0
		for i, o := range MarkLostSYNsDropped(c.outcomes, c.controls) {
			switch o.Result {
			case candidate.Dropped:
				dropped++
			case c.outcomes[i].Result:
			default:
				t.Errorf("%s: %s became %s", name, c.outcomes[i].Result, o.Result)
			}
		}
		if dropped != c.dropped {
			t.Errorf("%s: %d of %d were dropped, want %d", name, dropped, len(c.outcomes), c.dropped)
		}
	}
}
