package durations

import (
	"fmt"
	"testing"
	"time"

	"github.com/service-conformance/conformance/internal/result"
)

func TestChecksThatStillRunDoNotSlowTheEstimate(t *testing.T) {
	var running Running
	start := time.Now()
	for i := range 8 {
		running.Start(fmt.Sprint(i), time.Minute, start)
	}
	spent := 3 * time.Minute
	if got := TimeLeft(30*time.Minute, 0, spent, start.Add(spent), &running); got != 27*time.Minute {
		t.Errorf("got %s, want 27m0s", got)
	}
	for i := range 8 {
		running.Stop(fmt.Sprint(i), start.Add(spent))
	}
	// The eight checks took three minutes, but were expected to take one minute in total.
	if got := TimeLeft(12*time.Minute, time.Minute, spent, start.Add(spent), &running); got.Round(time.Minute) != 22*time.Minute {
		t.Errorf("got %s, want 22m", got)
	}
}

func TestTheEstimateOfAShortRunFollowsItsPace(t *testing.T) {
	// Half of the work took four times as long as recorded.
	if got := TimeLeft(time.Minute, time.Minute, 4*time.Minute, time.Now()); got < 3*time.Minute || got > 4*time.Minute {
		t.Errorf("got %s, want three to four minutes", got)
	}
}

func TestTheEstimateFallsWhileACheckRunsAloneAndRisesOnceItIsLate(t *testing.T) {
	var running Running
	start := time.Now()
	for i := range 8 {
		running.Start(fmt.Sprint(i), 5*time.Minute, start)
	}
	for i := range 7 {
		running.Stop(fmt.Sprint(i), start)
	}
	for _, c := range []struct{ spent, want time.Duration }{
		{time.Minute, 59 * time.Minute},
		{5 * time.Minute, 55 * time.Minute},
		{7 * time.Minute, 66 * time.Minute}, // the check is overdue, so the remaining 55 minutes are scaled by 12/10
	} {
		if got := TimeLeft(time.Hour, 0, c.spent, start.Add(c.spent), &running); got.Round(time.Second) != c.want {
			t.Errorf("after %s: got %s, want %s", c.spent, got, c.want)
		}
	}
}

func TestTheEstimateFallsWithTheCountOfASlowCheck(t *testing.T) {
	var running Running
	start := time.Now()
	running.Start("fill", 4*time.Minute, start)
	for second := range 13 * 60 {
		spent := time.Duration(second) * time.Second
		running.Step("fill", result.Step{Done: 5 * second, Total: 5 * 13 * 60}, start.Add(spent))
		got, want := TimeLeft(24*time.Minute, 0, spent, start.Add(spent), &running), 33*time.Minute-spent
		if second >= minReportsForRate && got.Round(time.Second) != want {
			t.Fatalf("after %s: got %s, want %s", spent, got, want)
		}
	}
}

func TestTheEstimateIncludesALastLongWait(t *testing.T) {
	var running Running
	start := time.Now()
	running.Start("idle", 30*time.Second, start)
	running.Step("idle", result.Step{Wait: 200 * time.Second}, start)
	if got := TimeLeft(30*time.Second, 0, time.Minute, start.Add(time.Minute), &running); got != 140*time.Second {
		t.Errorf("got %s, want 2m20s", got)
	}
}

func TestTheTimeLeftOfASearchIgnoresItsChangingText(t *testing.T) {
	start, running := time.Now(), &Running{}
	running.Start("search", time.Second, start)
	for second := 1; second <= 60; second++ {
		running.Step("search", result.Step{Done: second, Total: 1800, Unit: fmt.Sprintf("s, %d histories", second)}, start.Add(time.Duration(second)*time.Second))
	}
	if left := TimeLeft(time.Second, 0, time.Minute, start.Add(time.Minute), running).Round(time.Minute); left != 29*time.Minute {
		t.Errorf("%s left, want 29 minutes", left)
	}
}
