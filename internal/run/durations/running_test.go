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
		running.Start(fmt.Sprint(i), start)
	}
	spent := 3 * time.Minute
	if got := TimeLeft(30*time.Minute, 0, spent, running.Spent(start.Add(spent))); got != 27*time.Minute {
		t.Errorf("got %s, want 27m0s", got)
	}
	for i := range 8 {
		running.Stop(fmt.Sprint(i))
	}
	// They were expected to take a minute.
	if got := TimeLeft(12*time.Minute, time.Minute, spent, running.Spent(start.Add(spent))); got.Round(time.Second) != 16*time.Minute {
		t.Errorf("got %s, want 16m0s", got)
	}
}
