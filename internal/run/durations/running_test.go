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
	// They were expected to take half a minute.
	if got := TimeLeft(10*time.Minute, 30*time.Second, spent, running.Spent(start.Add(spent))); got != 20*time.Minute {
		t.Errorf("got %s, want 20m0s", got)
	}
}
