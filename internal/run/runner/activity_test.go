package runner

import (
	"testing"
	"time"

	"github.com/service-conformance/conformance/internal/result"
)

func TestTheLineMovesWithinACheck(t *testing.T) {
	now := time.Now()
	fill := &Activity{Started: now.Add(time.Second)}
	line := ProgressLine{Done: 20, Total: 532, Known: 3, Left: 21 * time.Minute, Running: map[string]*Activity{"old": {Started: now}, "fill": fill}}
	for _, c := range []struct {
		step result.Step
		want string
	}{
		{result.Step{Done: 1200, Total: 4094, Unit: "addresses"}, "0s, about 21 min left; 1,200 of 4,094 addresses: fill"},
		{result.Step{Wait: 30 * time.Second}, "0s, about 21 min left; 1,200 of 4,094 addresses: fill"}, // the wait is already over
		{result.Step{Done: 4094, Total: 4094}, "3 known to deviate, 0s, about 21 min left; running for 120 s: o…"},
		{result.Step{Wait: 200 * time.Second}, "3 known to deviate, 0s, about 21 min left; waited 40 of 200 s: …"},
	} {
		fill.Note(c.step, now)
		now = now.Add(40 * time.Second)
		if got := line.Text(now, 79); got != "20/532 checks, "+c.want {
			t.Errorf("after %+v: %q", c.step, got)
		}
	}
}
