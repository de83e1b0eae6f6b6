//go:build linux

package traffic

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestTimeoutsOverlapOnlyIfSomeIndependentRequestsAreAnswered(t *testing.T) {
	const requests, timeout = 40, time.Second
	for name, c := range map[string]struct {
		probe        candidate.Probe
		answersEvery int
		want         time.Duration
	}{
		"half are lost":  {candidate.Probe{}, 2, 3*timeout + 16*timeout/overlapFactor + timeout},
		"all are lost":   {candidate.Probe{}, 0, requests * timeout},
		"one connection": {candidate.Probe{Connection: "kept"}, 2, requests / 2 * timeout},
		"one port":       {candidate.Probe{SourcePort: 1234}, 2, requests / 2 * timeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			c.probe.Timeout = timeout
			series, outcomes, start := requestSeries{probe: &c.probe}, make([]candidate.Outcome, requests), time.Now()
			for i := range outcomes {
				series.run(&outcomes[i], func() {
					outcomes[i].Result = candidate.Answered
					if c.answersEvery == 0 || i%c.answersEvery != 0 {
						time.Sleep(timeout)
						outcomes[i].Result = candidate.Dropped
					}
				})
			}
			series.pending.Wait()
			if took := time.Since(start); took != c.want || outcomes[requests-1].Result != candidate.Dropped {
				t.Errorf("%s: took %s, want %s; the last request is %s", name, took, c.want, outcomes[requests-1].Result)
			}
		})
	}
}

func TestALargeSampleIsSentInOrderAndThenConcurrently(t *testing.T) {
	const rounds, latency = 50, 100 * time.Millisecond
	const requests = candidate.OrderedRequests + rounds*sampleWindow
	for name, c := range map[string]struct {
		probe candidate.Probe
		want  time.Duration
	}{
		"new connections": {candidate.Probe{}, (candidate.OrderedRequests + rounds) * latency},
		"one connection":  {candidate.Probe{Connection: "kept"}, requests * latency},
		"one port":        {candidate.Probe{SourcePort: 1234}, requests * latency},
	} {
		synctest.Test(t, func(t *testing.T) {
			series, outcomes, start := requestSeries{probe: &c.probe}, make([]candidate.Outcome, requests), time.Now()
			for i := range outcomes {
				series.run(&outcomes[i], func() {
					outcomes[i].Start = time.Now()
					time.Sleep(latency)
					outcomes[i].Result = candidate.Answered
				})
			}
			series.pending.Wait()
			if took := time.Since(start); took != c.want {
				t.Errorf("%s: took %s, want %s", name, took, c.want)
			}
			for i, o := range outcomes {
				if o.Result != candidate.Answered || i < candidate.OrderedRequests && o.Start.Sub(start) != time.Duration(i)*latency {
					t.Fatalf("%s: request %d is %s, and started after %s", name, i, o.Result, o.Start.Sub(start))
				}
			}
		})
	}
}
