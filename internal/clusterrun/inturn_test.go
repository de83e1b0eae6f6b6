package clusterrun

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// turns is what inTurn works on: clusters that are numbers.
type turns struct {
	mu          sync.Mutex
	alive, most int
	judged      []int
	failed      []int
	created     int
	onJudge     func(i int)
	fails       int // this one cannot be created
}

func (s *turns) create(ctx context.Context, i int) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	if i == s.fails {
		return 0, errors.New("no room")
	}
	s.created++
	s.alive++
	s.most = max(s.most, s.alive)
	return i, nil
}

func (s *turns) judge(_ context.Context, i, thing int, err error) {
	if s.onJudge != nil {
		s.onJudge(i)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.failed = append(s.failed, i)
		return
	}
	s.judged = append(s.judged, thing)
}

func (s *turns) remove(ctx context.Context, _ int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() == nil {
		s.alive--
	}
}

func TestInTurnJudgesAllInOrderAndLeavesNone(t *testing.T) {
	for _, alive := range []int{1, 2, 3} {
		s := &turns{fails: 2}
		inTurn(t.Context(), newSchedule(make([]work, 5), alive, 1), s.create, s.judge, s.remove)
		if !slices.Equal(s.judged, []int{0, 1, 3, 4}) || !slices.Equal(s.failed, []int{2}) {
			t.Errorf("judged %v, failed %v", s.judged, s.failed)
		}
		if s.alive != 0 || s.most > alive {
			t.Errorf("%d are left, there were %d at a time, want at most %d", s.alive, s.most, alive)
		}
	}
}

func TestInTurnCreatesTheNextWhileOneIsJudged(t *testing.T) {
	s := &turns{fails: -1}
	second := make(chan struct{})
	create := func(ctx context.Context, i int) (int, error) {
		if i == 1 {
			close(second)
		}
		return s.create(ctx, i)
	}
	s.onJudge = func(i int) {
		if i == 0 {
			<-second // this would wait for ever if the next one came later
		}
	}
	inTurn(t.Context(), newSchedule(make([]work, 2), 2, 1), create, s.judge, s.remove)
	if !slices.Equal(s.judged, []int{0, 1}) {
		t.Errorf("judged %v", s.judged)
	}
}

func TestInTurnRemovesWhatThereIsWhenInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s := &turns{fails: -1, onJudge: func(i int) {
		if i == 1 {
			cancel()
		}
	}}
	inTurn(ctx, newSchedule(make([]work, 4), 2, 1), s.create, s.judge, s.remove)
	if s.alive != 0 || s.created == 4 {
		t.Errorf("%d are left of %d", s.alive, s.created)
	}
	if len(s.judged)+len(s.failed) != 4 {
		t.Errorf("judged %v, failed %v: each must be told of", s.judged, s.failed)
	}
}

func TestInTurnJudgesTheNextWhileOneIsRemoved(t *testing.T) {
	second := make(chan struct{})
	s := &turns{fails: -1, onJudge: func(i int) {
		if i == 1 {
			close(second)
		}
	}}
	inTurn(t.Context(), newSchedule(make([]work, 2), 2, 1), s.create, s.judge, func(ctx context.Context, i int) {
		<-second // this would wait for ever if judging waited for the removal
		s.remove(ctx, i)
	})
	if s.alive != 0 {
		t.Errorf("%d are left", s.alive)
	}
}

// TestScheduleOverlapsWhatTheCoresAllow has the shape of the default matrix: a long cluster, three short ones, and the
// longest one with traffic. Creating one takes 10 s of virtual time.
func TestScheduleOverlapsWhatTheCoresAllow(t *testing.T) {
	planned := []work{{seconds: 500}, {seconds: 50}, {seconds: 50}, {seconds: 50}, {seconds: 1000, traffic: true}}
	for _, c := range []struct{ alive, cores, want int }{
		{1, 16, 1700}, // one after the other
		{2, 1, 1660},  // only creation overlaps
		{2, 2, 1510},  // the short ones beside the long one, and traffic alone
		{2, 4, 1010},  // all others beside traffic
	} {
		if got := simulate(t, planned, slices.Repeat([]int{10}, len(planned)), c.alive, c.cores); got != c.want {
			t.Errorf("%d clusters at once on %d cores: %d s, want %d", c.alive, c.cores, got, c.want)
		}
	}
}

// TestSimulateThePublishedRun prints, with -v, the simulated times in docs/test-on-kind.md. The durations are from
// run.log in the bundle of reports/kind/v1.37.1/iptables, which shows the end of a cluster's tests to within 30 s.
func TestSimulateThePublishedRun(t *testing.T) {
	creation := []int{26, 45, 35, 38, 53}
	planned := []work{{seconds: 470}, {seconds: 180}, {seconds: 600}, {seconds: 30}, {seconds: 1125, traffic: true}}
	previous := simulate(t, planned, creation, 1, 1)
	for _, c := range []struct{ alive, cores int }{{2, 1}, {2, 2}, {2, 4}, {5, 16}} {
		got := simulate(t, planned, creation, c.alive, c.cores)
		t.Logf("simulation with --kind-parallel %d on %d cores: %d s", c.alive, c.cores, got)
		if got >= previous {
			t.Errorf("no faster than the %d s of a smaller machine", previous)
		}
		previous = got
	}
}

// simulate replays the seconds that clusters take to create and to test through the scheduler, in virtual time.
func simulate(t *testing.T, planned []work, creation []int, alive, cores int) (seconds int) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		inTurn(t.Context(), newSchedule(planned, alive, cores), func(_ context.Context, i int) (int, error) {
			time.Sleep(time.Duration(creation[i]) * time.Second)
			return i, nil
		}, func(_ context.Context, i, _ int, _ error) {
			time.Sleep(time.Duration(planned[i].seconds) * time.Second)
		}, func(context.Context, int) {})
		seconds = int(time.Since(start).Seconds())
	})
	return seconds
}
