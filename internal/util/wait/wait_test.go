package wait

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

const (
	limit    = 30 * time.Second
	interval = 20 * time.Millisecond
	never    = time.Duration(math.MaxInt64)
)

func newVirtualClock() *Virtual { return &Virtual{Advance: func(time.Duration) {}} }

// simulateWait waits for replicas that converge at the given times. Each sample queries a random replica, and takes up to 50 ms.
func simulateWait(random *rand.Rand, convergenceTimes ...time.Duration) (Result, time.Duration) {
	clock := newVirtualClock()
	sample := func(bool) bool {
		defer clock.Sleep(time.Duration(random.Int64N(int64(50 * time.Millisecond))))
		return clock.Elapsed() >= convergenceTimes[random.IntN(len(convergenceTimes))]
	}
	w := Wait{Limit: limit, Interval: interval, Replicas: 3, Confirm: func(samples int) bool {
		for ; samples > 0 && sample(false); samples-- {
			continue
		}
		return samples == 0
	}}
	r := w.Until(clock, sample)
	return r, clock.Elapsed()
}

func TestReplicasThatConvergeInTimeAlwaysPass(t *testing.T) {
	random, mostRelapses := rand.New(rand.NewPCG(1, 0)), 0
	for i := range 100_000 {
		last := limit // when the slowest replica converges; the time limit is the worst case
		if i%2 == 0 {
			last = time.Duration(random.Int64N(int64(limit)))
		}
		r, ended := simulateWait(random, 0, last/2, last)
		if !r.Met || ended < last {
			t.Fatalf("the last replica converged after %s, and the wait ended after %s with %+v", last, ended, r)
		}
		mostRelapses = max(mostRelapses, r.Relapses)
	}
	if mostRelapses < 20 {
		t.Errorf("the simulation alternated at most %d times", mostRelapses)
	}
}

func TestAReplicaThatStaysWrongNeverPasses(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 0))
	for i := range 100_000 {
		if r, ended := simulateWait(random, []time.Duration{never, 0, 0}[:2+i%2]...); r.Met || ended < limit {
			t.Fatalf("wait %d ended after %s with %+v", i, ended, r)
		}
	}
}

// No simulation can observe an error rate of 1e-9. To raise the rate, the test simulates ten replicas while the Wait assumes only three.
func TestTheRateOfFalsePassesIsAsCalculated(t *testing.T) {
	calculated := func(replicas float64, confirmations int) (rate float64) {
		for k := range confirmations {
			rate += math.Pow(1-1/replicas, float64((&Wait{Replicas: 3}).ConfirmationSize(k+1)))
		}
		return rate
	}
	if rate := calculated(3, 10_000); rate > ErrorRate {
		t.Errorf("one wrong replica of three passes with probability %g", rate)
	}
	const waits = 20_000
	random, passes, expected := rand.New(rand.NewPCG(3, 0)), 0.0, 0.0
	for range waits {
		r, _ := simulateWait(random, append(make([]time.Duration, 9), never)...)
		if r.Met {
			passes++
			r.Relapses++
		}
		expected += calculated(10, r.Relapses)
	}
	t.Logf("one wrong replica of ten passed %.0f of %d waits; calculated: %.0f", passes, waits, expected)
	if math.Abs(passes-expected) > 4*math.Sqrt(expected) {
		t.Fail()
	}
}

func TestDeadlines(t *testing.T) {
	for name, c := range map[string]struct {
		correctFrom, knownFrom, extension time.Duration
		met                               bool
		ends                              time.Duration
	}{
		"a failure takes the limit":                      {never, never, 0, false, limit},
		"a known failure takes a quarter":                {never, 0, 0, false, limit / 4},
		"another failure beside it gets the whole limit": {limit, never, 0, true, limit},
		"a state that comes too late fails":              {limit + 1, never, 0, false, limit},
		"an extension can save it":                       {limit + time.Second, never, time.Second, true, limit + time.Second},
		"an extension ends":                              {never, never, time.Second, false, limit + time.Second},
	} {
		clock, wasDecisive := newVirtualClock(), false
		w := Wait{Limit: limit, Interval: interval, Known: func() bool { return clock.Elapsed() >= c.knownFrom }, Extend: func(time.Duration) (more time.Duration) {
			more, c.extension = c.extension, 0
			return more
		}}
		r := w.Until(clock, func(decisive bool) bool { wasDecisive = decisive; return clock.Elapsed() >= c.correctFrom })
		if r.Met != c.met || clock.Elapsed() != c.ends || r.Limit != min(limit, c.ends) || !wasDecisive {
			t.Errorf("%s: ended after %s with %+v", name, clock.Elapsed(), r)
		}
	}
}

func TestPausesAreATenthOfTheTimeWaited(t *testing.T) {
	clock, pauses := &Virtual{}, 0
	clock.Advance = func(pause time.Duration) {
		pauses++
		if pause <= 0 || pause > max(10*interval, clock.Elapsed()/10) {
			t.Fatalf("paused for %s after %s", pause, clock.Elapsed())
		}
	}
	(&Wait{Limit: time.Hour, Interval: interval}).Until(clock, func(bool) bool { return false })
	if pauses > 120 {
		t.Errorf("polled %d times", pauses)
	}
}
