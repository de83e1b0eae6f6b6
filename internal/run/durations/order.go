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

// Order computes the order in which one cluster's workers start their checks. The order matters because a worker is idle while it waits for an API
// server or a spare node (one that a check reserves for itself), and because an extra API server that stays unused for long has to be started again.
type Order struct {
	Workers, SpareNodes int
	// Seed breaks ties: checks of equal priority are grouped by source file, and Seed shuffles the order of the files.
	Seed int64
	// ExpectedToFail names the checks with known deviations. If they send traffic, they are slow, because they wait for a timeout.
	ExpectedToFail []string
	// FirstPass names the checks that start before the others.
	FirstPass []string
}

// longCheckDuration is the duration above which a check is always scheduled early.
const longCheckDuration = 150 * time.Second

// checkQueue holds the checks that compete for one extra API server, or for the nodes that checks can reserve. Any other check has a queue to itself.
type checkQueue struct {
	items      []Item
	freeAt     []time.Duration // when each server or node becomes free, in ascending order
	timeLeft   time.Duration   // shortest possible time until the queue's last check ends
	urgency    int
	hasStarted bool
}

// Priorities maps the key of each item to its start priority, for check.Setup.Priorities.
func (o Order) Priorities(items []Item) map[string]int {
	priorities := map[string]int{}
	var work time.Duration
	for _, item := range items {
		work += item.Alone
	}
	// A check that watches sessions for minutes needs little CPU. In a short run it would end last, unless it starts with the first pass.
	startsFirst := func(i Item) bool {
		return slices.Contains(o.FirstPass, i.Name) || i.Traffic && i.Alone > max(longCheckDuration, work/time.Duration(3*max(1, o.Workers)))
	}
	for _, first := range []bool{true, false} {
		o.simulate(o.groupIntoQueues(slices.DeleteFunc(slices.Clone(items), func(i Item) bool { return startsFirst(i) != first })), priorities)
	}
	for _, item := range items {
		if item.Serial {
			priorities[item.Key()] = -1 - len(items)
		}
	}
	return priorities
}

// simulate simulates the workers running the queues. It adds each check to priorities, with a lower priority than all checks that started earlier.
func (o Order) simulate(queues []*checkQueue, priorities map[string]int) {
	workers := make([]time.Duration, max(1, o.Workers))
	var work time.Duration
	for _, q := range queues {
		for _, item := range q.items {
			work += item.Alone
		}
	}
	for len(queues) > 0 {
		// Start long queues early, or they would finish last. A queue is long if it exceeds longCheckDuration or a third of each worker's remaining
		// work. The share is low because a fast machine speeds up the other work, but not the timeouts that these checks wait for.
		now, longQueueTime := workers[0], min(work/time.Duration(3*len(workers)), longCheckDuration)
		q := slices.MinFunc(queues, func(a, b *checkQueue) int {
			return cmp.Or(cmp.Compare(a.nextStartTime(now), b.nextStartTime(now)), boolToInt(b.hasStarted)-boolToInt(a.hasStarted),
				cmp.Compare(max(b.timeLeft, longQueueTime), max(a.timeLeft, longQueueTime)), b.urgency-a.urgency)
		})
		item := q.items[0]
		priorities[item.Key()] = -1 - len(priorities) // negative, so that skipped checks, which have priority 0, come first
		workers[0], work = q.nextStartTime(now)+item.Alone, work-item.Alone
		for k := range q.resourcesNeeded(item) {
			q.freeAt[k] = workers[0]
		}
		slices.Sort(workers)
		slices.Sort(q.freeAt)
		q.items, q.timeLeft, q.hasStarted = q.items[1:], q.timeLeft-q.addedTime(item), true
		queues = slices.DeleteFunc(queues, func(q *checkQueue) bool { return len(q.items) == 0 })
	}
}

func (o Order) groupIntoQueues(items []Item) (all []*checkQueue) {
	place := func(i Item) uint32 {
		file, _, _ := strings.Cut(i.Location, ":")
		return crc32.ChecksumIEEE(fmt.Append(nil, o.Seed, file))
	}
	byName := map[string]*checkQueue{}
	for _, item := range slices.SortedStableFunc(slices.Values(items), func(a, b Item) int { return cmp.Compare(place(a), place(b)) }) {
		if item.Serial {
			continue
		}
		long := item.Long
		name, size := cmp.Or(item.Server, item.Key()), 1
		if item.OwnNodes() > 0 && o.SpareNodes > 0 {
			name, size = "spare nodes", o.SpareNodes
		}
		q := byName[name]
		if q == nil {
			q = &checkQueue{freeAt: make([]time.Duration, size)}
			byName[name], all = q, append(all, q)
		}
		q.items, q.timeLeft = append(q.items, item), q.timeLeft+q.addedTime(item)
		q.urgency = max(q.urgency, 2*boolToInt(item.First)+boolToInt(long || item.Traffic && slices.Contains(o.ExpectedToFail, item.Name)))
	}
	for _, q := range all { // checks that restart the API server go last, because a restarted server is not reused
		slices.SortStableFunc(q.items, func(a, b Item) int {
			return cmp.Or(boolToInt(a.restartsControlPlane())-boolToInt(b.restartsControlPlane()), b.OwnNodes()-a.OwnNodes(), cmp.Compare(b.Alone, a.Alone))
		})
	}
	return all
}

// resourcesNeeded returns how many of the queue's servers or nodes a check occupies.
func (q *checkQueue) resourcesNeeded(i Item) int {
	exclusive := i.Exclusive
	return min(max(i.OwnNodes(), boolToInt(exclusive)), len(q.freeAt))
}

// addedTime returns how much a check adds to the time that the queue needs.
func (q *checkQueue) addedTime(i Item) time.Duration {
	return i.Alone * time.Duration(max(1, q.resourcesNeeded(i))) / time.Duration(len(q.freeAt))
}

func (q *checkQueue) nextStartTime(now time.Duration) time.Duration {
	return max(now, q.freeAt[max(1, q.resourcesNeeded(q.items[0]))-1])
}

func (i Item) restartsControlPlane() bool {
	_, needs := i.Conditions()
	return slices.Contains(needs, spec.RestartControlPlane)
}

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}
