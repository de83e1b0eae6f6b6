// Package sessions times session affinity from both sides. It lets many clients be idle at once, each for a little less or a
// little more than its timeout, and compares the backends that they reach before and after.
//
// One client that moves within its timeout is a failure. A client whose session has expired may get the same backend by chance, so
// expiry fails only for a group of similar sessions of which none ever moves, once chance is ruled out.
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
	// holds is how often a session is seen to last, if there is time. One that ends too early can get the same backend again.
	holds = 4
	// minRounds of expiry are enough to move the clients of a round-robin proxy, if no others take turns in between.
	minRounds = 4
)

// Session is one client of one Service.
type Session struct {
	Timeout time.Duration
	// Choices is the number of backends that a new session can get, and Pool is equal for sessions that take turns among them.
	Choices int
	Pool    any
	// Groups are the ones that it belongs to, besides its own. Members of a group must have separate sessions.
	// The first is its kind of path, of which each is watched from both sides.
	Groups []any

	// Backend is the one that it is pinned to, or "" if that is not known.
	Backend string
	// MovedTo is set if it reached another backend after only Idle. Stuck is set if it never did, after Rounds periods of Idle.
	MovedTo string
	Stuck   bool
	Idle    time.Duration
	Rounds  int
	// Held is how often it kept its backend within the timeout, and Expired says that it got another one afterwards.
	Held    int
	Expired bool

	// began is not after the first connection of the session, and used is not before its last one.
	began, used time.Duration
	due         time.Duration // 0 once it is finished
	// sharedRounds is what Rounds was when a session of its pool that has already expired last connected.
	sharedRounds int
	// holding says that the next connection is within the timeout. A session is holdOnly or expireOnly if there is no time for both.
	holding, holdOnly, expireOnly bool
}

// holdAfter is measured from the first connection, because later ones need not reset the timer.
func (s *Session) holdAfter() time.Duration {
	return min(s.Timeout*9/10, s.Timeout-3*time.Second, Budget)
}

func (s *Session) expireAfter() time.Duration {
	return s.Timeout + max(s.Timeout/20, min(s.Timeout, 3*Tolerance/2))
}

// Watch is the environment of the sessions.
type Watch struct {
	// Now is the time since before any session began.
	Now   func() time.Duration
	Sleep func(time.Duration)
	// Connect has the sessions with these indexes connect once, and returns the backend of each, or "" for no answer.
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
		if s.used, s.holdOnly, s.expireOnly = start, s.expireAfter() > Budget, s.holdAfter() <= 0; !s.holdOnly && s.holdAfter()+s.expireAfter() > Budget {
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

// connect returns the backends of some sessions, by index. Round robin gives each client its backend again if they return in
// full turns and in the same order. So one client of each pool goes first, and it is one that has another backend than the last to go first.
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

// record takes note of a connection that was made between two times, and reports whether it began a new session.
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
	mustHold := !s.expireOnly && s.Held < holds && (s.Held == 0 || s.Rounds < 2*holds)
	s.due, s.holding = 0, false
	switch {
	case s.MovedTo != "":
	case fresh && mustHold && hold > s.used && hold <= end:
		s.due, s.holding = hold, true
	case !s.holdOnly && expiry <= end && (!s.Expired || mustHold && expiry+s.holdAfter() <= end):
		s.due = expiry
	}
}

// groupsOf returns the indexes of the members of each group.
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
