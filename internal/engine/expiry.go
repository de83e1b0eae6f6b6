package engine

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/check/progress"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
	"github.com/service-conformance/conformance/internal/model/sessions"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// NewTimingStage returns a scenario runner that also tests the session affinity timeout of every probed Service.
func NewTimingStage(net *check.Network) *Stage {
	kit.SettableTimeout(net)
	st := NewStage(net)
	st.testsSessionTimeouts = true
	return st
}

// awaitAndTestTimeouts is like awaitTrials, but also fails the probes whose affinity session expires too early or never.
func (st *Stage) awaitAndTestTimeouts(ctx context.Context, what string, trials []probeTrial) []check.Observation {
	ginkgo.GinkgoHelper()
	if st.usesSingleBatch && slices.ContainsFunc(trials, func(t probeTrial) bool { return !t.isControl }) {
		// Wait for the proxies before probing: polling this many probes is costly, and a session begun before an update may keep its old timeout.
		st.awaitProxySync(ctx, st.controlFamilies)
		if slices.ContainsFunc(trials, func(t probeTrial) bool { return t.session != nil || t.expected.Session.Lasts }) {
			// The first sync shows only that the proxies have begun to apply the change. Wait for a second one, because a session that starts
			// before a proxy re-creates its Service would be lost, and no probe can tell when that has happened.
			st.awaitProxySync(ctx, st.controlFamilies)
		}
		if !st.testsSessionTimeouts {
			st.makeFirstConnections(ctx, trials)
		}
	}
	start := st.net.Now()
	seen := st.awaitTrials(ctx, what, trials)
	var watched []int
	var all []sessions.Session
	for i := range trials {
		if t := &trials[i]; t.session != nil && seen[i].Failure == "" && len(seen[i].Outcomes) > 0 {
			watched, all = append(watched, i), append(all, *t.session)
		}
	}
	if len(all) == 0 {
		return seen
	}
	st.unrelatedTraffic.endBatch() // stop probing unrelated open connections, because they need not survive the idle periods
	w := sessions.Watch{Now: func() time.Duration { return st.net.Now().Sub(start) }, Sleep: func(d time.Duration) { st.net.Pass(ctx, d) }, Random: st.net.Rand(), Limit: st.sessionWatchLimit}
	w.AnyTimeout = st.search != nil && st.net.Simulated()
	w.Connect = func(due []int) (backends []string) {
		progress.Count(int(min(w.Now(), sessions.Budget).Seconds()), int(sessions.Budget.Seconds()), "s of watching sessions")
		var probes []candidate.Probe
		for _, k := range due {
			t := &trials[watched[k]]
			probes = append(probes, candidate.Probe{From: t.From, To: t.To, Protocol: t.Protocol, Unconnected: t.Unconnected, Timeout: 3 * time.Second, Repeats: 2})
		}
		for _, outcomes := range st.net.Send(ctx, probes...) {
			backends = append(backends, outcomes[0].Pod.Name)
		}
		return backends
	}
	w.Run(all)
	failed, held, expired := false, map[time.Duration]int{}, map[time.Duration]int{}
	var doubtful []int // indexes of the probes to repeat, to rule out that their path has no affinity at all or has stopped answering
	var again []probeTrial
	for k, s := range all {
		i := watched[k]
		held[s.Timeout] += s.Held
		if s.Expired {
			expired[s.Timeout]++
		}
		if s.MovedTo != "" || s.Stuck {
			failed = true
			st.recordTimeoutFailure(&trials[i], &s, &seen[i])
		}
		if s.MovedTo != "" || s.Backend == "" {
			doubtful, again = append(doubtful, i), append(again, trials[i])
			again[len(again)-1].Shots = check.TrialsUntil(0.5)
		}
	}
	for k, o := range st.awaitTrials(ctx, "the clients were idle", again) {
		if o.Failure != "" {
			seen[doubtful[k]], failed = o, true
		}
	}
	for _, timeout := range slices.Sorted(maps.Keys(held)) {
		check.Record(fmt.Sprintf("timeout of %.0f s", timeout.Seconds()), "%d connections within it kept their pod, and %d clients moved after it", held[timeout], expired[timeout])
		if st.testsSessionTimeouts && st.search == nil && !failed && (held[timeout] == 0 || expired[timeout] == 0 && timeout < sessions.Budget) && !slices.ContainsFunc(seen, hasFailed) {
			check.TooSlow("too few clients reconnected in time to test a session affinity timeout of %s", timeout)
		}
	}
	return seen
}

func hasFailed(o check.Observation) bool { return o.Failure != "" }

// sessionOf returns the affinity session to watch for probe p of Service v, or nil if the session's timeout is not tested.
func (st *Stage) sessionOf(m *batchMember, v *scenario.Service, p scenario.Probe, out *oracle.Outcome) *sessions.Session {
	if !out.Expires && !st.testsSessionTimeouts || out.FewestChoices() < 2 {
		return nil
	}
	timeout := cmp.Or(v.AffinityTimeout, corev1.DefaultClientIPServiceAffinitySeconds)
	s := &sessions.Session{Timeout: time.Duration(timeout) * time.Second, Choices: out.FewestChoices(), Pool: [4]any{m, p.Node, p.Port, p.Family}}
	if st.testsSessionTimeouts {
		fromHost, protocol := p.From == scenario.FromHost, v.Ports[p.Port].Protocol
		for i, trait := range []any{[3]any{p.To, fromHost, v.Type == ""}, [2]any{p.To, fromHost}, nil, v.Type, p.To, [2]any{p.To, p.At}, p.Port, p.Family, protocol} {
			s.Groups = append(s.Groups, [3]any{timeout, i, trait}, [3]any{m, i, trait})
		}
	}
	return s
}

// recordTimeoutFailure rewrites o to report that session s expired too early, or did not expire.
func (tb *testbed) recordTimeoutFailure(t *probeTrial, s *sessions.Session, o *check.Observation) {
	c, idle := &o.Case, s.Idle.Round(100*time.Millisecond)
	c.Met, c.Waited, c.Observed.Results = false, 0, nil
	if s.Stuck {
		c.Facts = tb.net.FactsOf(t.Case, bug.AffinityKept)
		o.Failure = fmt.Sprintf("the client (%s) made %d connections to %s/%s, and none that moved to another pod after being idle for %s with an affinity timeout of %.0fs",
			t.From, s.Rounds, t.To, t.Protocol, idle, s.Timeout.Seconds())
		c.Expected.Text = fmt.Sprintf("another backend at least once, after the client was idle for %s", idle)
		c.Observed.Text = fmt.Sprintf("%s after each of %d idle periods", s.Backend, s.Rounds)
		if len(s.Groups) > 0 {
			c.Observed.Text += ", and no similar client moved either"
		}
		return
	}
	c.Facts = tb.net.FactsOf(t.Case, bug.AffinityLost)
	o.Failure = fmt.Sprintf("the client (%s) of %s/%s lost its pod within %s, with an affinity timeout of %.0fs", t.From, t.To, t.Protocol, idle, s.Timeout.Seconds())
	c.Expected.Text, c.Observed.Text = fmt.Sprintf("still answered by %s, after the client was idle for %s", s.Backend, idle), s.MovedTo
}

// retestWithoutAffinity reruns each "session did not expire" finding without affinity. If the traffic is still unbalanced, the
// real bug is in load balancing, and the finding of the rerun replaces the original. The loop stops at the first finding that
// cannot be replaced, since the timeout requirement then fails anyway.
func (d *diagnosis) retestWithoutAffinity(ctx context.Context, all []finding) []finding {
	ginkgo.GinkgoHelper()
	kept := func(f finding) bool { return f.reportedCase.Facts.Observed == bug.AffinityKept }
	for i := slices.IndexFunc(all, kept); i >= 0; i = slices.IndexFunc(all, kept) {
		stuck, plain := all[i], withoutAffinity(all[i].scenario)
		found := d.runWithPortRetries(ctx, []scenario.Scenario{plain}, true)
		if len(found) != 1 || found[0].isControl || found[0].reportedCase.Facts.Observed != bug.Unbalanced {
			break
		}
		if found[0].requirementLevel() < stuck.requirementLevel() { // replacing a failed MUST with a SHOULD would let the run pass
			break
		}
		// Keep the original finding if a plain Service fails too, because the proxy may then be pinning clients on every Service.
		if skippedProbes := d.tally.skippedProbes; len(d.runWithPortRetries(ctx, []scenario.Scenario{toPlainClusterIPScenario(plain)}, true)) > 0 || d.tally.skippedProbes > skippedProbes {
			break
		}
		all = append(slices.DeleteFunc(all, func(f finding) bool {
			return kept(f) && f.scenarioObjects == stuck.scenarioObjects && lastProbe(f.scenario).To == lastProbe(stuck.scenario).To
		}), found[0])
	}
	return all
}

// withoutAffinity returns a copy of s in which each probe reaches every backend that it may use.
func withoutAffinity(s scenario.Scenario) scenario.Scenario {
	plain := scenario.Clone(s)
	for _, state := range plain.States {
		for k := range state.Services {
			state.Services[k].Affinity, state.Services[k].AffinityTimeout = false, 0
			state.Services[k].Distribution = "" // with topology hints, an uneven spread would break only a SHOULD
		}
		for k := range state.Probes {
			state.Probes[k].Brief = false
		}
	}
	return plain
}

// toPlainClusterIPScenario returns a scenario with a plain ClusterIP Service that has the final ports and endpoints of s, probed from a pod.
func toPlainClusterIPScenario(s scenario.Scenario) scenario.Scenario {
	last, p := scenario.Clone(s).States[len(s.States)-1], lastProbe(s)
	v := last.Service(p.Service)
	for i := range v.Ports {
		v.Ports[i].NodePort, v.Ports[i].SameAsNodePort = 0, false
	}
	last.Epilogue, last.IdleSeconds = false, 0
	last.Services = []scenario.Service{{ID: v.ID, Families: v.Families, Ports: v.Ports, Selector: v.Selector, Mirrored: v.Mirrored}}
	last.Probes = []scenario.Probe{{From: scenario.FromPod, To: scenario.ToClusterIP, Service: v.ID, Port: p.Port, Family: p.Family}}
	return scenario.Scenario{States: []scenario.State{last}}
}
