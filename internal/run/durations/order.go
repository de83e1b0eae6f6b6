package durations

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
)

// Order decides in which order the workers of one cluster start its checks. A worker that waits for a spare node or an API
// server does nothing else, and an API server that is needed again much later has to be started again.
type Order struct {
	Workers, SpareNodes int
	// Seed breaks ties, by shuffling the source files of the checks.
	Seed int64
	// ExpectedToFail are names of checks. Those that send traffic wait until their deadline.
	ExpectedToFail []string
	// FirstPass names the checks that start before all others, the best first.
	FirstPass []string
}

// longWait is the duration above which a check always starts early.
const longWait = 150 * time.Second

// queue is the checks that take turns on an extra API server or on the spare nodes, or else a single check.
type queue struct {
	items   []Item
	free    []time.Duration // when each server or node becomes free, in order
	left    time.Duration   // shortest possible time until its last check ends
	urgency int
	begun   bool
}

// Priorities returns the start priority of each item by its key, for check.Setup.Priorities.
func (o Order) Priorities(items []Item) map[string]int {
	priorities := map[string]int{}
	for _, first := range []bool{true, false} {
		o.simulate(o.queues(slices.DeleteFunc(slices.Clone(items), func(i Item) bool { return slices.Contains(o.FirstPass, i.Name) != first })), priorities)
	}
	for _, item := range items {
		if item.Serial {
			priorities[item.Key()] = -1 - len(items)
		}
	}
	return priorities
}

// simulate runs one pass, and gives its checks the next priorities.
func (o Order) simulate(queues []*queue, priorities map[string]int) {
	workers := make([]time.Duration, max(1, o.Workers))
	var work time.Duration
	for _, q := range queues {
		for _, item := range q.items {
			work += item.Alone
		}
	}
	for len(queues) > 0 {
		// A queue is critical if it could outlast the rest. The margin is for fast machines, where waits do not get shorter.
		now, critical := workers[0], min(work/time.Duration(3*len(workers)), longWait)
		q := slices.MinFunc(queues, func(a, b *queue) int {
			return cmp.Or(cmp.Compare(a.start(now), b.start(now)), boolToInt(b.begun)-boolToInt(a.begun),
				cmp.Compare(max(b.left, critical), max(a.left, critical)), b.urgency-a.urgency)
		})
		item := q.items[0]
		priorities[item.Key()] = -1 - len(priorities) // the checks that are skipped anyway come first
		workers[0], work = q.start(now)+item.Alone, work-item.Alone
		for k := range q.holds(item) {
			q.free[k] = workers[0]
		}
		slices.Sort(workers)
		slices.Sort(q.free)
		q.items, q.left, q.begun = q.items[1:], q.left-q.load(item), true
		queues = slices.DeleteFunc(queues, func(q *queue) bool { return len(q.items) == 0 })
	}
}

func (o Order) queues(items []Item) (all []*queue) {
	place := func(i Item) uint32 {
		file, _, _ := strings.Cut(i.Location, ":")
		return crc32.ChecksumIEEE(fmt.Append(nil, o.Seed, file))
	}
	byName := map[string]*queue{}
	for _, item := range slices.SortedStableFunc(slices.Values(items), func(a, b Item) int { return cmp.Compare(place(a), place(b)) }) {
		if item.Serial {
			continue
		}
		long, _ := item.Scheduling()
		name, size := cmp.Or(item.Server, item.Key()), 1
		if item.OwnNodes() > 0 && o.SpareNodes > 0 {
			name, size = "spare nodes", o.SpareNodes
		}
		q := byName[name]
		if q == nil {
			q = &queue{free: make([]time.Duration, size)}
			byName[name], all = q, append(all, q)
		}
		q.items, q.left = append(q.items, item), q.left+q.load(item)
		q.urgency = max(q.urgency, 2*boolToInt(item.First)+boolToInt(long || item.Traffic && slices.Contains(o.ExpectedToFail, item.Name)))
		if rank := slices.Index(o.FirstPass, item.Name); rank >= 0 {
			q.urgency = max(q.urgency, len(o.FirstPass)-rank)
		}
	}
	for _, q := range all { // a server that a check has restarted is not used again
		slices.SortStableFunc(q.items, func(a, b Item) int {
			return cmp.Or(boolToInt(a.restarts())-boolToInt(b.restarts()), b.OwnNodes()-a.OwnNodes(), cmp.Compare(b.Alone, a.Alone))
		})
	}
	return all
}

// holds returns how many of the queue's servers or nodes a check occupies.
func (q *queue) holds(i Item) int {
	_, exclusive := i.Scheduling()
	return min(max(i.OwnNodes(), boolToInt(exclusive)), len(q.free))
}

// load is what a check adds to the time of the queue.
func (q *queue) load(i Item) time.Duration {
	return i.Alone * time.Duration(max(1, q.holds(i))) / time.Duration(len(q.free))
}

// start returns when the next check can start.
func (q *queue) start(now time.Duration) time.Duration {
	return max(now, q.free[max(1, q.holds(q.items[0]))-1])
}

func (i Item) restarts() bool {
	_, needs := i.Conditions()
	return slices.Contains(needs, spec.RestartControlPlane)
}

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}
