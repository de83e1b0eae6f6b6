package durations

import (
	"fmt"
	"testing"
	"time"
)

func TestChecksThatStillRunDoNotSlowTheEstimate(t *testing.T) {
	var running Running
	start := time.Now()
	for i := range 8 {
		running.Start(fmt.Sprint(i), time.Minute, start)
	}
	spent := 3 * time.Minute
	if got := TimeLeft(30*time.Minute, 0, spent, running.Done(start.Add(spent))); got != 27*time.Minute {
		t.Errorf("got %s, want 27m0s", got)
	}
	for i := range 8 {
		running.Stop(fmt.Sprint(i), start.Add(spent))
	}
	// They were expected to take a minute.
	if got := TimeLeft(12*time.Minute, time.Minute, spent, running.Done(start.Add(spent))); got.Round(time.Second) != 16*time.Minute {
		t.Errorf("got %s, want 16m0s", got)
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
		{7 * time.Minute, 66 * time.Minute}, // at a pace of 12/10
	} {
		if got := TimeLeft(time.Hour, 0, c.spent, running.Done(start.Add(c.spent))); got.Round(time.Second) != c.want {
			t.Errorf("after %s: got %s, want %s", c.spent, got, c.want)
		}
	}
}
