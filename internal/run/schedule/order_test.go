package schedule

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/run/durations"
)

// simulateOrder simulates the items in order with their recorded durations. It returns the total time and the number of API server starts.
func simulateOrder(items []durations.Item, workerCount, spareCount int) (took time.Duration, starts int) {
	workers, spares, servers := make([]time.Duration, workerCount), make([]time.Duration, spareCount), map[string]time.Duration{}
	for _, item := range items {
		start, nodes := workers[0], min(item.OwnNodes(), spareCount)
		if nodes > 0 {
			start = max(start, spares[nodes-1])
		}
		if free, known := servers[item.Server]; item.Server != "" {
			if item.Exclusive {
				start = max(start, free)
			}
			servers[item.Server] = max(free, start+item.Alone)
			if !known || start > free+time.Minute {
				starts++
			}
		}
		workers[0] = start + item.Alone
		copy(spares, slices.Repeat(workers[:1], nodes))
		slices.Sort(workers)
		slices.Sort(spares)
	}
	return slices.Max(workers), starts
}

func TestTheOrderKeepsWorkersBusyAndStartsEachServerOnce(t *testing.T) {
	for i, workers := range []int{8, 4} {
		u := Ordered(defaultUnits(t))[i]
		spares := u.Options().Spares
		items := slices.DeleteFunc(slices.Clone(u.Items), func(i durations.Item) bool { return i.Serial })
		var work time.Duration
		servers := map[string]bool{"": true}
		for _, item := range items {
			work, servers[item.Server] = work+item.Alone, true
		}
		for seed := range int64(3) {
			priorities := durations.Order{Workers: workers, SpareNodes: spares, Seed: seed}.Priorities(u.Items)
			slices.SortFunc(items, func(a, b durations.Item) int { return priorities[b.Key()] - priorities[a.Key()] })
			took, starts := simulateOrder(items, workers, spares)
			if best := work / time.Duration(workers); took > best*11/10 || starts >= len(servers) {
				t.Errorf("%s, seed %d: %s for %s of work, and %d starts of %d servers", u.ServiceCIDR(), seed, took, best, starts, len(servers)-1)
			}
		}
	}
}

func TestALongWatchStartsWithTheFirstPassOnlyIfItWouldEndLast(t *testing.T) {
	item := func(name string, alone time.Duration) durations.Item {
		return durations.Item{Declaration: &harness.Declaration{Name: name, Traffic: true}, Alone: alone}
	}
	for others, wantFirst := range map[int]bool{100: true, 1000: false} {
		items := []durations.Item{item("first", time.Second), item("watch", 200*time.Second)}
		for i := range others {
			items = append(items, item(strconv.Itoa(i), 20*time.Second))
		}
		priorities := durations.Order{Workers: 8, FirstPass: []string{"first"}}.Priorities(items)
		if got := priorities["watch"] > priorities["first"]; got != wantFirst {
			t.Errorf("beside %d other checks, the watch starts first: %t", others, got)
		}
	}
}

func TestAClusterWithoutTrafficIsSizedForTheCoresThatTrafficLeaves(t *testing.T) {
	units := Ordered(defaultUnits(t))
	for m, want := range map[Machine]int{{Cores: 4, Clusters: 4}: 1, {Cores: 16, Clusters: 2}: 6, {Cores: 4, Clusters: 1}: 4} {
		if got := m.Share(units, 1); got != want {
			t.Errorf("%+v: %d cores, want %d", m, got, want)
		}
	}
}

func TestSpareNodesFollowTheDemand(t *testing.T) {
	for focus, want := range map[string]int{"*": 2, "proxy-sync-*": 3, "proxy-sync-configurable": 2} {
		if got := Ordered(defaultUnits(t, focus))[0].Options().Spares; got != want {
			t.Errorf("%s: %d spare nodes, want %d", focus, got, want)
		}
	}
}
