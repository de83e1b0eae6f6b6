// Package sessions tests that session affinity lasts until its timeout, and no longer. It keeps many clients idle at once, each
// for a little less or more than its timeout, and compares the backends that they reach before and after. Start at Watch.Run.
//
// A single client that changes backends within its timeout is a failure. A client whose session has expired may get the same backend by chance, so a
// failure to expire is reported only if no client in a group of similar sessions ever moves, and that is too unlikely to be chance.
package sessions

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// Budget is how long Watch.Run may take. It is enough for a timeout of 180 seconds.
	Budget = 190 * time.Second
	// virtualBudget is the Budget of a session on a virtual clock, in multiples of its timeout. A timeout of six seconds gets as many on any clock.
	virtualBudget = 32
	// maxFalseAlarmProbability bounds the probability that Watch.Run reports a session as Stuck although it does expire.
	maxFalseAlarmProbability = 1e-9
	// Tolerance is the timing error to allow, because a proxy may count only whole seconds.
	Tolerance = time.Second
	// requiredSameBackendCount is how many times, if time permits, a client must keep its backend within the timeout. Once could be chance.
	requiredSameBackendCount = 4
	// minExpiryRounds is how many times a session must expire before a round-robin proxy is sure to move its client, if no other client connects meanwhile.
	minExpiryRounds = 4
)

// Session is one client of one Service.
type Session struct {
	Timeout time.Duration
	// Choices is the number of backends that a new session can get. Sessions with the same Pool share one round-robin rotation.
	Choices int
	Pool    any
	// Groups holds a key for each trait of the session, such as its IP family. Run pools the results of the sessions that have a key, to show sooner that none of
	// them expires. So the caller must not give one key to sessions that a proxy may treat as one. The first key is the kind of traffic path: if there is time to
	// test only that a session lasts or that it expires, Run divides the sessions of each kind between the two tests.
	Groups []any

	// Backend is the pod that the client is pinned to, or "" if unknown.
	Backend string
	// MovedTo is the new backend if the client moved too early, after being idle for Idle. Stuck means that the client kept its backend after Rounds timeouts.
	MovedTo string
	Stuck   bool
	Idle    time.Duration
	Rounds  int
	// Held counts the times that the client kept its backend within the timeout. Expired means that it moved after the timeout.
	Held    int
	Expired bool

	budget time.Duration // how long the session may be watched
	// beganAt is a lower bound for the time of the session's first connection, and lastUsedAt is an upper bound for the time of its last.
	beganAt, lastUsedAt time.Duration
	dueAt               time.Duration // time of the next connection; 0 once finished
	// roundsWhenExpiredPeerConnected is the value of Rounds when an Expired client of the same Pool last connected, which may have advanced the shared round robin.
	roundsWhenExpiredPeerConnected int
	// expectHold means that the next connection is within the timeout, so it must reach the same backend.
	// If time is too short to test both that the session holds and that it expires, holdOnly or expireOnly selects one of the two.
	expectHold, holdOnly, expireOnly bool
}

// holdTestDelay returns when to test that the client keeps its backend, counted from the first connection, because a proxy need not reset its timer.
func (s *Session) holdTestDelay() time.Duration {
	return min(s.Timeout*9/10, s.Timeout-3*time.Second, s.budget)
}

func (s *Session) expiryTestDelay() time.Duration {
	return s.Timeout + max(s.Timeout/20, min(s.Timeout, 3*Tolerance/2))
}

// Watch provides the clock and the connections for testing sessions.
type Watch struct {
	// Now returns the time elapsed since some point before the first session began.
	Now   func() time.Duration
	Sleep func(time.Duration)
	// Connect makes one connection for each session listed in indexes, and returns the backend of each, or "" for no answer.
	Connect func(indexes []int) []string
	Random  *rand.Rand
	// Limit, if it is set and shorter than Budget, takes its place. The connections that would come later are not made.
	Limit time.Duration
	// AnyTimeout lets long timeouts expire too, however far beyond Budget. It needs a virtual clock.
	AnyTimeout bool

	// previousFirstBackend maps each Session.Pool to the backend of the client that connected first in the previous round.
	previousFirstBackend map[any]string
}

// Run tests the sessions, and records the results in each Session, until every session has a result or Budget has elapsed.
func (w *Watch) Run(all []Session) {
	order := w.Random.Perm(len(all))
	w.previousFirstBackend = map[any]string{}
	first := w.connect(all, order)
	start, paths := w.Now(), map[any]int{}
	endOf := func(s *Session) time.Duration { return start + min(s.budget, cmp.Or(w.Limit, s.budget)) }
	for _, i := range order {
		s := &all[i]
		s.Backend, s.budget = first[i], Budget
		if w.AnyTimeout {
			s.budget = max(Budget, virtualBudget*s.Timeout)
		}
		s.lastUsedAt, s.holdOnly, s.expireOnly = start, s.expiryTestDelay() > s.budget, s.holdTestDelay() <= 0
		if !s.holdOnly && s.holdTestDelay()+s.expiryTestDelay() > s.budget {
			s.holdOnly = paths[s.Groups[0]]%4 == 0
			s.expireOnly = !s.holdOnly
			paths[s.Groups[0]]++
		}
		s.scheduleNextConnection(endOf(s), true)
	}
	groups := groupsOf(all)
	for due := w.awaitDueSessions(all); len(due) > 0; due = w.awaitDueSessions(all) {
		before := w.Now()
		backends := w.connect(all, due)
		after := w.Now()
		shared := map[any]bool{}
		for _, i := range due {
			all[i].scheduleNextConnection(endOf(&all[i]), all[i].recordConnection(backends[i], before, after))
			shared[all[i].Pool] = shared[all[i].Pool] || all[i].Expired
		}
		for i := range all {
			if s := &all[i]; shared[s.Pool] {
				s.roundsWhenExpiredPeerConnected = s.Rounds
			}
		}
		markStuckSessions(all, groups)
	}
}

// awaitDueSessions sleeps until some sessions are due, and returns them in random order.
func (w *Watch) awaitDueSessions(all []Session) (due []int) {
	next := time.Duration(math.MaxInt64)
	for i := range all {
		if all[i].dueAt > 0 {
			next = min(next, all[i].dueAt)
		}
	}
	if next == math.MaxInt64 {
		return nil
	}
	w.Sleep(max(0, next-w.Now()))
	now := max(next, w.Now())
	return slices.DeleteFunc(w.Random.Perm(len(all)), func(i int) bool { return all[i].dueAt == 0 || all[i].dueAt > now })
}

// connect connects the due sessions, and returns their backends, keyed by session index. A round-robin proxy would give each client its old backend
// again if all clients returned in the same order, which would look like affinity. To prevent that, one client of each pool connects first, and
// is chosen so that its backend differs from that of the previous round's first client.
func (w *Watch) connect(all []Session, due []int) map[int]string {
	var first, rest []int
	led, backends := map[any]bool{}, map[int]string{}
	for _, i := range due {
		if s := &all[i]; !s.expectHold && !led[s.Pool] && (s.Backend == "" || s.Backend != w.previousFirstBackend[s.Pool]) {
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
		w.previousFirstBackend[all[i].Pool] = backends[i]
	}
	return backends
}

// recordConnection applies the result of a connection made between the two given times, and reports whether it began a new session.
func (s *Session) recordConnection(backend string, before, after time.Duration) (isNewSession bool) {
	switch {
	case backend == "" || s.Backend == "":
	case !s.expectHold:
		s.Idle, s.Expired = s.expiryTestDelay(), s.Expired || backend != s.Backend
		s.Rounds++
	case after-s.beganAt > s.Timeout-Tolerance: // ignore this connection: it was too close to the timeout to prove anything
	case backend == s.Backend:
		s.Held++
	default:
		s.Idle, s.MovedTo = after-s.lastUsedAt, backend
		return false
	}
	// A session that has outlived its timeout may end at any time, so only a session that has changed backends is certainly new.
	isNewSession = !s.expectHold && backend != "" && s.Backend != "" && backend != s.Backend
	s.Backend, s.beganAt, s.lastUsedAt = backend, before, after
	return isNewSession
}

// scheduleNextConnection sets the time of the session's next connection, if a useful connection fits before the given end time.
func (s *Session) scheduleNextConnection(end time.Duration, isNewSession bool) {
	hold, expiry := s.beganAt+s.holdTestDelay(), s.lastUsedAt+s.expiryTestDelay()
	mustHold := !s.expireOnly && s.Held < requiredSameBackendCount && (s.Held == 0 || s.Rounds < 2*requiredSameBackendCount)
	s.dueAt, s.expectHold = 0, false
	switch {
	case s.MovedTo != "":
	case isNewSession && mustHold && hold > s.lastUsedAt && hold <= end:
		s.dueAt, s.expectHold = hold, true
	case !s.holdOnly && expiry <= end && (!s.Expired || mustHold && expiry+s.holdTestDelay() <= end):
		s.dueAt = expiry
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

// markStuckSessions sets Stuck on the sessions of each group whose clients have kept their backends after the timeout too often for it to be chance.
func markStuckSessions(all []Session, groups [][]int) {
	limit := maxFalseAlarmProbability / float64(len(groups))
	for _, members := range groups {
		if slices.ContainsFunc(members, func(i int) bool {
			s := &all[i]
			return s.Expired || s.dueAt > 0 && s.Rounds-s.roundsWhenExpiredPeerConnected < minExpiryRounds
		}) {
			continue
		}
		chance := 1.0
		for _, i := range members {
			chance *= math.Pow(float64(all[i].Choices), -float64(all[i].Rounds))
		}
		for _, i := range members {
			if s := &all[i]; chance < limit && s.Rounds > 0 {
				s.Stuck, s.dueAt = true, 0
			}
		}
	}
}
