package sessions

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// fakeProxy simulates a service proxy whose sessions last for their timeout multiplied by timeoutFactor.
type fakeProxy struct {
	timeoutFactor, lossRate float64
	fixedTimer, roundRobin  bool
	virtualClock            bool
	maxLatency              time.Duration
}

// watch runs a Watch against the fake proxy, and returns how many sessions held, expired, ended early and were stuck.
func (p fakeProxy) watch(seed uint64, timeout time.Duration, clients, backends int) (held, expired, early, stuck int) {
	random, now, turn := rand.New(rand.NewPCG(seed, 0)), time.Duration(0), 0
	all, pinned, since := make([]Session, clients), make([]string, clients), make([]time.Duration, clients)
	connect := func(i int) string {
		if pinned[i] == "" || now-since[i] > time.Duration(p.timeoutFactor*float64(timeout)) {
			turn++
			if !p.roundRobin {
				turn = random.IntN(backends)
			}
			pinned[i], since[i] = fmt.Sprint(turn%backends), now
		} else if !p.fixedTimer {
			since[i] = now
		}
		return pinned[i]
	}
	for i := range all {
		all[i] = Session{Timeout: timeout, Choices: backends, Groups: []any{"all"}}
	}
	w := Watch{Now: func() time.Duration { return now }, Sleep: func(d time.Duration) { now += d }, Random: random, Connect: func(due []int) []string {
		now += time.Duration(random.Int64N(int64(p.maxLatency) + 1))
		answers := make([]string, len(due))
		for i := range all { // clients arrive in a fixed order, whatever the order of the indexes
			if k := slices.Index(due, i); k >= 0 {
				answers[k] = connect(i)
				if random.Float64() < p.lossRate {
					answers[k] = ""
				}
			}
		}
		return answers
	}}
	w.AnyTimeout = p.virtualClock
	w.Run(all)
	for _, s := range all {
		for counter, counts := range map[*int]bool{&held: s.Held > 0, &expired: s.Expired, &early: s.MovedTo != "", &stuck: s.Stuck} {
			if counts {
				*counter++
			}
		}
	}
	return held, expired, early, stuck
}

var watchConfigs = []struct {
	timeout           time.Duration
	clients, backends int
}{{6 * time.Second, 2, 2}, {6 * time.Second, 6, 3}, {30 * time.Second, 24, 6}, {90 * time.Second, 24, 6}, {180 * time.Second, 24, 6}}

func TestCorrectProxiesPass(t *testing.T) {
	for _, p := range []fakeProxy{{timeoutFactor: 1}, {timeoutFactor: 1, fixedTimer: true}, {timeoutFactor: 1, roundRobin: true}, {timeoutFactor: 1, fixedTimer: true, lossRate: 0.1, maxLatency: 8 * time.Second}} {
		for seed := range uint64(1000) {
			shape := watchConfigs[seed%uint64(len(watchConfigs))]
			held, expired, early, stuck := p.watch(seed, shape.timeout, shape.clients, shape.backends)
			if early+stuck > 0 || p.maxLatency == 0 && (held == 0 || expired == 0) {
				t.Fatalf("%+v, %+v, seed %d: %d held, %d expired, %d early, %d stuck", p, shape, seed, held, expired, early, stuck)
			}
		}
	}
}

// Each of six nodes serves three clients round-robin from two backends. Once the third client has moved, it connects between the other two.
func TestRoundRobinPassesIfAnotherClientTakesTurnsInBetween(t *testing.T) {
	const timeout = 6 * time.Second
	for seed := range uint64(2000) {
		all, now := make([]Session, 18), time.Duration(0)
		var turns [6]int
		var pinned [18]string
		var since [18]time.Duration
		for i := range all {
			all[i] = Session{Timeout: timeout, Choices: 2, Pool: i / 3, Groups: []any{i%3 == 2}}
		}
		w := Watch{Now: func() time.Duration { return now }, Sleep: func(d time.Duration) { now += d }, Random: rand.New(rand.NewPCG(seed, 0))}
		w.Connect = func(due []int) (answers []string) {
			for _, i := range due {
				if pinned[i] == "" || now-since[i] > timeout {
					turns[i/3]++
					pinned[i] = fmt.Sprint(turns[i/3] % 2)
				}
				since[i], answers = now, append(answers, pinned[i])
			}
			return answers
		}
		for i := range all { // connect once beforehand, as the real checks do
			w.Connect([]int{i})
		}
		w.Run(all)
		if slices.ContainsFunc(all, func(s Session) bool { return s.Stuck }) {
			t.Fatalf("seed %d: %+v", seed, all)
		}
	}
}

func TestAVirtualClockTestsBothSidesOfALongTimeout(t *testing.T) {
	for seed := range uint64(100) {
		for _, p := range []fakeProxy{{timeoutFactor: 1}, {timeoutFactor: 1, roundRobin: true}, {timeoutFactor: 0.8}, {timeoutFactor: 1.2}} {
			p.virtualClock = true
			_, expired, early, stuck := p.watch(seed, 24*time.Hour, 12, 3)
			if (early > 0) != (p.timeoutFactor < 1) || (stuck > 0) != (p.timeoutFactor > 1) || p.timeoutFactor == 1 && expired == 0 {
				t.Fatalf("%+v, seed %d: %d expired, %d early, %d stuck", p, seed, expired, early, stuck)
			}
		}
	}
}

func TestWrongTimeoutsFailOnTheirSide(t *testing.T) {
	for _, shape := range watchConfigs {
		missed := 0
		for seed := range uint64(100) {
			if _, _, early, stuck := (fakeProxy{timeoutFactor: 1.5}).watch(seed, shape.timeout, shape.clients, shape.backends); stuck == 0 || early > 0 {
				t.Fatalf("a longer timeout, %+v, seed %d: %d early, %d stuck", shape, seed, early, stuck)
			}
			if _, _, early, _ := (fakeProxy{timeoutFactor: 0.4}).watch(seed, shape.timeout, shape.clients, shape.backends); early == 0 {
				missed++
			}
		}
		if missed > 3 {
			t.Errorf("a shorter timeout, %+v: missed %d of 100 times", shape, missed)
		}
	}
}
