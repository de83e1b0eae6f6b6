// Package sessions tests that session affinity lasts until its timeout, and no longer. It keeps many clients idle at once, each
// for a little less or more than its timeout, and compares the backends that they reach before and after. Start at Watch.Run.
//
// One client that moves within its timeout is a failure. A client whose session has expired may get the same backend by chance,
// so expiry fails only for a group of similar sessions of which none ever moves, once chance is ruled out.
package sessions

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// Budget is how long a watch may take. It is enough for a timeout of 180 seconds.
	Budget = 190 * time.Second
	// falseAlarm bounds the probability that a watch reports a session as stuck although it expires.
	falseAlarm = 1e-9
	// Tolerance allows for a proxy that counts whole seconds.
	Tolerance = time.Second
	// requiredHolds is how often a session should be seen to last, time permitting. One that ends early can get the same backend again.
	requiredHolds = 4
	// minRounds is the number of expiries that must move a client of a round-robin proxy, unless other clients connect in between.
	minRounds = 4
)

// Session is one client of one Service.
type Session struct {
	Timeout time.Duration
	// Choices is the number of backends that a new session can get. Sessions with the same Pool share one round-robin rotation.
	Choices int
	Pool    any
	// Groups are the sets of similar sessions that this one belongs to. Members of a group must have separate sessions.
	// The first group is the kind of traffic path, each of which is tested for both lasting and expiring.
	Groups []any

	// Backend is the pod that the client is pinned to, or "" if unknown.
	Backend string
	// MovedTo is the new backend if the client moved too early, after Idle. Stuck means that it never moved in Rounds periods of Idle.
	MovedTo string
	Stuck   bool
	Idle    time.Duration
	Rounds  int
	// Held counts the times that the client kept its backend within the timeout. Expired means that it moved after the timeout.
	Held    int
	Expired bool

	// began is a lower bound for the time of the session's first connection, and used is an upper bound for its last.
	began, used time.Duration
	due         time.Duration // time of the next connection; 0 once finished
	// sharedRounds is the value of Rounds when an already expired session of the same pool last connected.
	sharedRounds int
	// holding says that the next connection is within the timeout. A session is holdOnly or expireOnly if there is no time for both.
	holding, holdOnly, expireOnly bool
}

// holdAfter returns when to test that the session still lasts. It counts from the first connection, as later ones need not reset the
// timer.
func (s *Session) holdAfter() time.Duration {
	return min(s.Timeout*9/10, s.Timeout-3*time.Second, Budget)
}

func (s *Session) expireAfter() time.Duration {
	return s.Timeout + max(s.Timeout/20, min(s.Timeout, 3*Tolerance/2))
}

// Watch provides the clock and the connections for testing sessions.
type Watch struct {
	// Now returns the time elapsed since some point before the first session began.
	Now   func() time.Duration
	Sleep func(time.Duration)
	// Connect makes one connection for each session with these indexes, and returns the backend of each, or "" for no answer.
	Connect func(indexes []int) []string
	Random  *rand.Rand

	// leading has, for each pool, the backend of the client that last went first.
	leading map[any]string
}

// Run watches the sessions until each is decided or the Budget is spent.
func (w *Watch) Run(all []Session) {
	order := w.Random.Perm(len(all))
	w.leading = map[any]string{}
	first := w.connect(all, order)
	start, paths := w.Now(), map[any]int{}
	for _, i := range order {
		s := &all[i]
		s.Backend = first[i]
		s.used, s.holdOnly, s.expireOnly = start, s.expireAfter() > Budget, s.holdAfter() <= 0
		if !s.holdOnly && s.holdAfter()+s.expireAfter() > Budget {
			s.holdOnly = paths[s.Groups[0]]%4 == 0
			s.expireOnly = !s.holdOnly
			paths[s.Groups[0]]++
		}
		s.schedule(start+Budget, true)
	}
	groups := groupsOf(all)
	for due := w.awaitDue(all); len(due) > 0; due = w.awaitDue(all) {
		before := w.Now()
		backends := w.connect(all, due)
		after := w.Now()
		shared := map[any]bool{}
		for _, i := range due {
			all[i].schedule(start+Budget, all[i].record(backends[i], before, after))
			shared[all[i].Pool] = shared[all[i].Pool] || all[i].Expired
		}
		for i := range all {
			if s := &all[i]; shared[s.Pool] {
				s.sharedRounds = s.Rounds
			}
		}
		markStuck(all, groups)
	}
}

// awaitDue sleeps until some sessions are due, and returns them in random order.
func (w *Watch) awaitDue(all []Session) (due []int) {
	next := time.Duration(math.MaxInt64)
	for i := range all {
		if all[i].due > 0 {
			next = min(next, all[i].due)
		}
	}
	if next == math.MaxInt64 {
		return nil
	}
	w.Sleep(max(0, next-w.Now()))
	now := max(next, w.Now())
	return slices.DeleteFunc(w.Random.Perm(len(all)), func(i int) bool { return all[i].due == 0 || all[i].due > now })
}

// connect connects the due sessions, and returns their backends by index. Round robin gives each client the same backend again if all
// return in full rotations and in the same order. To prevent that, one client of each pool goes first, chosen so that its backend
// differs from that of the previous first client.
func (w *Watch) connect(all []Session, due []int) map[int]string {
	var first, rest []int
	led, backends := map[any]bool{}, map[int]string{}
	for _, i := range due {
		if s := &all[i]; !s.holding && !led[s.Pool] && (s.Backend == "" || s.Backend != w.leading[s.Pool]) {
			first, led[s.Pool] = append(first, i), true
		} else {
			rest = append(rest, i)
		}
	}
	for _, some := range [][]int{first, rest} {
		for k, backend := range w.Connect(some) {
			backends[some[k]] = backend
		}
	}
	for _, i := range first {
		w.leading[all[i].Pool] = backends[i]
	}
	return backends
}

// record applies the result of a connection made between before and after, and reports whether it began a new session.
func (s *Session) record(backend string, before, after time.Duration) (fresh bool) {
	switch {
	case backend == "" || s.Backend == "":
	case !s.holding:
		s.Idle, s.Expired = s.expireAfter(), s.Expired || backend != s.Backend
		s.Rounds++
	case after-s.began > s.Timeout-Tolerance: // too late to prove anything
	case backend == s.Backend:
		s.Held++
	default:
		s.Idle, s.MovedTo = after-s.used, backend
		return false
	}
	// A session that has outlived its timeout may end at any time, so only one that has moved is certainly new.
	fresh = !s.holding && backend != "" && s.Backend != "" && backend != s.Backend
	s.Backend, s.began, s.used = backend, before, after
	return fresh
}

// schedule sets the next connection, if there is more to learn before the end.
func (s *Session) schedule(end time.Duration, fresh bool) {
	hold, expiry := s.began+s.holdAfter(), s.used+s.expireAfter()
	mustHold := !s.expireOnly && s.Held < requiredHolds && (s.Held == 0 || s.Rounds < 2*requiredHolds)
	s.due, s.holding = 0, false
	switch {
	case s.MovedTo != "":
	case fresh && mustHold && hold > s.used && hold <= end:
		s.due, s.holding = hold, true
	case !s.holdOnly && expiry <= end && (!s.Expired || mustHold && expiry+s.holdAfter() <= end):
		s.due = expiry
	}
}

func groupsOf(all []Session) (groups [][]int) {
	index := map[any]int{}
	for i := range all {
		groups = append(groups, []int{i})
		for _, key := range all[i].Groups {
			if _, known := index[key]; !known {
				index[key], groups = len(groups), append(groups, nil)
			}
			groups[index[key]] = append(groups[index[key]], i)
		}
	}
	return groups
}

// markStuck finishes the groups that have kept their backends too often for chance.
func markStuck(all []Session, groups [][]int) {
	limit := falseAlarm / float64(len(groups))
	for _, members := range groups {
		if slices.ContainsFunc(members, func(i int) bool {
			s := &all[i]
			return s.Expired || s.due > 0 && s.Rounds-s.sharedRounds < minRounds
		}) {
			continue
		}
		chance := 1.0
		for _, i := range members {
			chance *= math.Pow(float64(all[i].Choices), -float64(all[i].Rounds))
		}
		for _, i := range members {
			if s := &all[i]; chance < limit && s.Rounds > 0 {
				s.Stuck, s.due = true, 0
			}
		}
	}
}
