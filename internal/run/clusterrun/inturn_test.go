package clusterrun

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/schedule"
)

// fakeClusters provides the create, test and remove callbacks of runClusters, with integers in place of clusters.
type fakeClusters struct {
	mu                      sync.Mutex
	liveCount, maxLiveCount int
	testedClusters          []int
	failedIndexes           []int
	createdCount            int
	onTest                  func(i int)
	failingIndex            int // index of the cluster whose creation fails
}

func (s *fakeClusters) create(ctx context.Context, i int) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	if i == s.failingIndex {
		return 0, errors.New("no room")
	}
	s.createdCount++
	s.liveCount++
	s.maxLiveCount = max(s.maxLiveCount, s.liveCount)
	return i, nil
}

func (s *fakeClusters) testCluster(_ context.Context, i, thing int, err error, _ *serialPhase) {
	if s.onTest != nil {
		s.onTest(i)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.failedIndexes = append(s.failedIndexes, i)
		return
	}
	s.testedClusters = append(s.testedClusters, thing)
}

func (s *fakeClusters) remove(ctx context.Context, _ int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() == nil {
		s.liveCount--
	}
}

func TestInTurnJudgesAllInOrderAndLeavesNone(t *testing.T) {
	for _, alive := range []int{1, 2, 3} {
		s := &fakeClusters{failingIndex: 2}
		runClusters(t.Context(), make([]schedule.Unit, 5), schedule.Machine{Clusters: alive, Cores: 1}, s.create, s.testCluster, s.remove)
		if !slices.Equal(s.testedClusters, []int{0, 1, 3, 4}) || !slices.Equal(s.failedIndexes, []int{2}) {
			t.Errorf("judged %v, failed %v", s.testedClusters, s.failedIndexes)
		}
		if s.liveCount != 0 || s.maxLiveCount > alive {
			t.Errorf("%d are left, there were %d at a time, want at most %d", s.liveCount, s.maxLiveCount, alive)
		}
	}
}

func TestInTurnCreatesTheNextWhileOneIsJudged(t *testing.T) {
	s := &fakeClusters{failingIndex: -1}
	second := make(chan struct{})
	create := func(ctx context.Context, i int) (int, error) {
		if i == 1 {
			close(second)
		}
		return s.create(ctx, i)
	}
	s.onTest = func(i int) {
		if i == 0 {
			<-second // this would hang unless the next cluster is created concurrently
		}
	}
	runClusters(t.Context(), make([]schedule.Unit, 2), schedule.Machine{Clusters: 2, Cores: 2}, create, s.testCluster, s.remove)
	slices.Sort(s.testedClusters)
	if !slices.Equal(s.testedClusters, []int{0, 1}) {
		t.Errorf("judged %v", s.testedClusters)
	}
}

func TestInTurnRemovesWhatThereIsWhenInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s := &fakeClusters{failingIndex: -1, onTest: func(i int) {
		if i == 1 {
			cancel()
		}
	}}
	runClusters(ctx, make([]schedule.Unit, 4), schedule.Machine{Clusters: 2, Cores: 1}, s.create, s.testCluster, s.remove)
	if s.liveCount != 0 || s.createdCount == 4 {
		t.Errorf("%d are left of %d", s.liveCount, s.createdCount)
	}
	if len(s.testedClusters)+len(s.failedIndexes) != 4 {
		t.Errorf("judged %v, failed %v: each must be told of", s.testedClusters, s.failedIndexes)
	}
}

func TestInTurnJudgesTheNextWhileOneIsRemoved(t *testing.T) {
	second := make(chan struct{})
	s := &fakeClusters{failingIndex: -1, onTest: func(i int) {
		if i == 1 {
			close(second)
		}
	}}
	runClusters(t.Context(), make([]schedule.Unit, 2), schedule.Machine{Clusters: 2, Cores: 1}, s.create, s.testCluster, func(ctx context.Context, i int) {
		<-second // this would hang if testing waited for the removal
		s.remove(ctx, i)
	})
	if s.liveCount != 0 {
		t.Errorf("%d are left", s.liveCount)
	}
}

// schedule.Machine.Time must predict how long runClusters takes.
func TestInTurnTakesTheTimeThatThePlanExpects(t *testing.T) {
	var units []schedule.Unit
	for i, seconds := range []int{1000, 500, 50, 50, 50} {
		units = append(units, schedule.Unit{CarriesTraffic: true, Items: []durations.Item{{Declaration: &harness.Declaration{Traffic: i == 0}, Time: time.Duration(seconds) * time.Second}}})
	}
	creation := durations.Creation(1)
	for m, want := range map[schedule.Machine]time.Duration{
		{Clusters: 1, Cores: 16}: 1650*time.Second + 5*creation, // one after the other
		{Clusters: 2, Cores: 2}:  1500*time.Second + 2*creation, // the traffic unit runs alone, then the short units run beside the long one
		{Clusters: 2, Cores: 4}:  1000*time.Second + creation,   // all other units run concurrently with the traffic unit
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			runClusters(t.Context(), units, m, func(_ context.Context, i int) (int, error) { return i, nil },
				func(_ context.Context, i, _ int, _ error, _ *serialPhase) { time.Sleep(units[i].Time()) }, func(context.Context, int) {})
			if got := time.Since(start); got != want || m.Time(units) != want {
				t.Errorf("%+v: took %s and planned %s, want %s", m, got, m.Time(units), want)
			}
		})
	}
}

func TestTheNextClusterStartsOnceChecksRunOneAtATime(t *testing.T) {
	units := []schedule.Unit{{CarriesTraffic: true}, {}}
	for i, name := range []string{"a", "b", "c", "d", "e"} {
		units[0].Items = append(units[0].Items, durations.Item{Declaration: &harness.Declaration{Name: name, Traffic: true}, Serial: i > 2})
	}
	for clusters, want := range map[int]time.Duration{2: 2 * time.Minute, 1: 5 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			runClusters(t.Context(), units, schedule.Machine{Cores: 2, Clusters: clusters}, func(context.Context, int) (time.Duration, error) { return time.Since(start), nil },
				func(_ context.Context, i int, created time.Duration, _ error, phase *serialPhase) {
					if i == 1 && created != want {
						t.Errorf("with %d clusters at a time, the second is created after %s, want %s", clusters, created, want)
					}
					for _, item := range units[i].Items {
						time.Sleep(time.Minute)
						phase.markFinished(item.Key())
					}
				}, func(context.Context, time.Duration) {})
		})
	}
}
