package clusterrun

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/schedule"
)

// turns provides fake callbacks for inTurn, with integers in place of clusters.
type turns struct {
	mu          sync.Mutex
	alive, most int
	tested      []int
	failed      []int
	created     int
	onJudge     func(i int)
	fails       int // index of the cluster whose creation fails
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

func (s *turns) testCluster(_ context.Context, i, thing int, err error, _ *tail) {
	if s.onJudge != nil {
		s.onJudge(i)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.failed = append(s.failed, i)
		return
	}
	s.tested = append(s.tested, thing)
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
		inTurn(t.Context(), make([]schedule.Unit, 5), schedule.Machine{Clusters: alive, Cores: 1}, s.create, s.testCluster, s.remove)
		if !slices.Equal(s.tested, []int{0, 1, 3, 4}) || !slices.Equal(s.failed, []int{2}) {
			t.Errorf("judged %v, failed %v", s.tested, s.failed)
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
			<-second // this would hang unless the next cluster is created concurrently
		}
	}
	inTurn(t.Context(), make([]schedule.Unit, 2), schedule.Machine{Clusters: 2, Cores: 2}, create, s.testCluster, s.remove)
	if slices.Sort(s.tested); !slices.Equal(s.tested, []int{0, 1}) {
		t.Errorf("judged %v", s.tested)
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
	inTurn(ctx, make([]schedule.Unit, 4), schedule.Machine{Clusters: 2, Cores: 1}, s.create, s.testCluster, s.remove)
	if s.alive != 0 || s.created == 4 {
		t.Errorf("%d are left of %d", s.alive, s.created)
	}
	if len(s.tested)+len(s.failed) != 4 {
		t.Errorf("judged %v, failed %v: each must be told of", s.tested, s.failed)
	}
}

func TestInTurnJudgesTheNextWhileOneIsRemoved(t *testing.T) {
	second := make(chan struct{})
	s := &turns{fails: -1, onJudge: func(i int) {
		if i == 1 {
			close(second)
		}
	}}
	inTurn(t.Context(), make([]schedule.Unit, 2), schedule.Machine{Clusters: 2, Cores: 1}, s.create, s.testCluster, func(ctx context.Context, i int) {
		<-second // this would hang if testing waited for the removal
		s.remove(ctx, i)
	})
	if s.alive != 0 {
		t.Errorf("%d are left", s.alive)
	}
}

// The scheduler's model of a machine must match what inTurn does.
func TestInTurnTakesTheTimeThatThePlanExpects(t *testing.T) {
	var units []schedule.Unit
	for i, seconds := range []int{1000, 500, 50, 50, 50} {
		units = append(units, schedule.Unit{CarriesTraffic: true, Items: []durations.Item{{Declaration: &check.Declaration{Traffic: i == 0}, Time: time.Duration(seconds) * time.Second}}})
	}
	creation := durations.Creation(1)
	for m, want := range map[schedule.Machine]time.Duration{
		{Clusters: 1, Cores: 16}: 1650*time.Second + 5*creation, // one after the other
		{Clusters: 2, Cores: 2}:  1500*time.Second + 2*creation, // traffic alone, then the short ones beside the long one
		{Clusters: 2, Cores: 4}:  1000*time.Second + creation,   // all others concurrently with traffic
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			inTurn(t.Context(), units, m, func(_ context.Context, i int) (int, error) { return i, nil },
				func(_ context.Context, i, _ int, _ error, _ *tail) { time.Sleep(units[i].Time()) }, func(context.Context, int) {})
			if got := time.Since(start); got != want || m.Time(units) != want {
				t.Errorf("%+v: took %s and planned %s, want %s", m, got, m.Time(units), want)
			}
		})
	}
}

func TestTheNextClusterStartsOnceChecksRunOneAtATime(t *testing.T) {
	units := []schedule.Unit{{CarriesTraffic: true}, {}}
	for i, name := range []string{"a", "b", "c", "d", "e"} {
		units[0].Items = append(units[0].Items, durations.Item{Declaration: &check.Declaration{Name: name, Traffic: true}, Serial: i > 2})
	}
	for clusters, want := range map[int]time.Duration{2: 2 * time.Minute, 1: 5 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			inTurn(t.Context(), units, schedule.Machine{Cores: 2, Clusters: clusters}, func(context.Context, int) (time.Duration, error) { return time.Since(start), nil },
				func(_ context.Context, i int, created time.Duration, _ error, tail *tail) {
					if i == 1 && created != want {
						t.Errorf("with %d clusters at a time, the second is created after %s, want %s", clusters, created, want)
					}
					for _, item := range units[i].Items {
						time.Sleep(time.Minute)
						tail.finished(item.Key())
					}
				}, func(context.Context, time.Duration) {})
		})
	}
}
