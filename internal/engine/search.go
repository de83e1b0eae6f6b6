package engine

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/searching"
	"github.com/service-conformance/conformance/internal/model/novelty"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Searching is the option for a check that calls Stage.Search.
func Searching(name string) check.Option {
	return func(d *check.Declaration) {
		for _, option := range []check.Option{Diagnosing, DiagnosingHistories, check.Backends(5), searching.Option(name, validateHistory)} {
			option(d)
		}
	}
}

func validateHistory(data []byte) error {
	s, err := scenario.Parse(data)
	for _, state := range s.States {
		if state.Node != (scenario.Node{}) || state.Pods != [scenario.AllPods]scenario.PodState{} || state.IdleSeconds != 0 || len(state.Questions) > 0 ||
			slices.ContainsFunc(state.Services, func(v scenario.Service) bool { return v.Provisioned || !v.HasClusterIP() }) {
			return errors.New("a history of a search has only Services with a cluster IP, EndpointSlices and probes")
		}
	}
	if err == nil && len(s.States[len(s.States)-1].Probes) == 0 {
		return errors.New("the last state has no probe")
	}
	return err
}

// minSessionWatch is how long a round watches sessions at least, even if the search has less time left. That suffices for a timeout of six seconds.
const minSessionWatch = 20 * time.Second

// Search runs random histories side by side, round after round. A Stage from NewTimingStage searches for bugs of affinity timeouts.
func (st *Stage) Search(ctx context.Context) {
	ginkgo.GinkgoHelper()
	st.search = searching.Begin(st.net.ControlPlane)
	st.cluster.TestsClosedHealthPorts = !st.testsSessionTimeouts // the fixed plan leaves them to the checks of proxy-health-check-port-closes
	st.prepareHistories(ctx, st.maxBatchSize())
	st.prepareEnvironment(ctx, []scenario.Scenario{st.withAllBackends()})
	if st.supports(spec.ProxyDualStackAddresses) {
		st.controlFamilies = "46"
	}
	source := st.World().NewSearch(st.search.Random, &st.search.Seen)
	withheld := 0
	idle := false // whether new histories ran, but none got a result
	st.search.Run(func(data []byte) bool { return st.replay(ctx, data) }, func() {
		var batch []scenario.Scenario
		for external := 0; external < st.maxBatchSize() && len(batch) < st.roundSize(); {
			var s scenario.Scenario
			var seen novelty.Seen
			if st.net.Guarded() {
				seen = st.search.Seen.Clone()
			}
			if !st.testsSessionTimeouts {
				s = source.Traffic()
			} else if timed, ok := source.Timeouts(); ok {
				s = timed
			} else {
				check.LeaveUnjudged("a cluster with two schedulable nodes", "no client has several endpoints to choose from")
			}
			switch {
			case st.isWithheld(s):
				st.search.Seen = seen // what is not sent is not covered
				withheld++
			case usesExternalAddresses(s):
				batch, external = slices.Insert(batch, 0, s), external+1 // only consecutive scenarios are sure to get different addresses
			default:
				batch = append(batch, s)
			}
		}
		// Waiting for the proxies shows more about sessions, but the Service that it creates can hide a missed update. So only two rounds in three wait.
		st.usesSingleBatch = st.search.Random.IntN(3) > 0 || st.testsSessionTimeouts
		if !st.net.Simulated() {
			st.sessionWatchLimit = max(minSessionWatch, st.search.TimeLeft())
		}
		idle = !st.runRound(ctx, batch, true) && st.tally.passedProbes == 0
	})
	check.Record("probes", "%d held at the end of a history, and %d could not be sent", st.tally.passedProbes, st.tally.skippedProbes)
	if withheld > 0 {
		check.Record("withheld", "%d histories that could affect other workloads; --allow-disruptive sends them", withheld)
	}
	if idle {
		check.LeaveUnjudged(check.ByImplementation, "no history ran to its end")
	}
}

// isWithheld reports whether a history has an object that the run may not store on this cluster.
func (st *Stage) isWithheld(s scenario.Scenario) (withheld bool) {
	if !st.net.Guarded() {
		return false
	}
	env := st.env
	env.FreeNodePort, env.FreeClusterIPs = nil, nil // a rehearsal reserves nothing
	env.Place(st.usedSlotCount, s).Rehearse(s, func(object metav1.Object, _ bool) {
		withheld = withheld || st.search.Withholds(object.(runtime.Object))
	}, func(string) {}, func(int) {})
	return withheld
}

// roundSize is the number of histories in a round. A real cluster gets more of those that wait for sessions, because the waits take most of its time.
func (st *Stage) roundSize() int {
	if st.testsSessionTimeouts && !st.net.Simulated() {
		return 3 * coverage.GroupSize
	}
	return coverage.GroupSize
}

func usesExternalAddresses(s scenario.Scenario) bool {
	return slices.ContainsFunc(s.States, func(state scenario.State) bool {
		return slices.ContainsFunc(state.Services, func(v scenario.Service) bool { return len(v.External)+len(v.Ingress) > 0 })
	})
}

// withAllBackends returns a scenario that needs every backend and port that a history can use.
func (st *Stage) withAllBackends() scenario.Scenario {
	l := scenario.Slice{Ports: []scenario.SlicePort{{Number: scenario.SecondBackendPort}}, Endpoints: []scenario.Endpoint{{Pod: scenario.Backends - 1}}}
	state := scenario.State{Slices: []scenario.Slice{l}}
	if st.supports(coverage.HostBackends) {
		state.Services = []scenario.Service{{Selector: scenario.HostNetwork}}
	}
	return scenario.Scenario{States: []scenario.State{state}}
}

// replayRounds is how often a replay runs its batch of copies, unless it fails sooner. A bug may depend on timing, or on the backend that a client gets.
const replayRounds = 4

// replay runs copies of a saved history, and reports whether its last probes could be sent.
func (st *Stage) replay(ctx context.Context, data []byte) bool {
	ginkgo.GinkgoHelper()
	s, err := scenario.Parse(data)
	check.Must(err)
	needs := map[string]spec.ID{spec.FeatureDualStack: spec.ProxyDualStackAddresses, spec.FeatureSourceRanges: spec.ProxyLoadBalancerSourceRanges}
	if slices.ContainsFunc(featuresOf(s), func(f string) bool { return !st.net.Claims(f) || needs[f] != "" && !st.supports(needs[f]) }) ||
		usesExternalAddresses(s) && len(st.env.Externals) == 0 ||
		!st.supports(coverage.HostBackends) && slices.ContainsFunc(s.States, func(state scenario.State) bool {
			return slices.ContainsFunc(state.Services, func(v scenario.Service) bool { return state.InHostNetwork(&v) })
		}) || st.isWithheld(s) {
		return false
	}
	if st.net.InUse() { // no Service may request an address that was just released
		for _, state := range s.States {
			if len(s.States) > 1 && (state.Contends() || slices.ContainsFunc(state.Services, func(v scenario.Service) bool {
				return slices.ContainsFunc(v.Ports, func(p scenario.Port) bool { return p.NodePort != 0 })
			})) {
				return false
			}
		}
	}
	passed := st.tally.passedProbes + st.tally.passedEpilogueProbes
	for round := 0; round < replayRounds && (round == 0 || !st.testsSessionTimeouts); round++ {
		st.usesSingleBatch = round%2 == 0
		if st.runRound(ctx, slices.Repeat([]scenario.Scenario{s}, st.maxBatchSize()), false) {
			return true
		}
	}
	return st.tally.passedProbes+st.tally.passedEpilogueProbes > passed
}

// runRound runs a batch of histories, and reports its failures to the search. It returns whether there were any.
func (st *Stage) runRound(ctx context.Context, histories []scenario.Scenario, isNew bool) bool {
	ginkgo.GinkgoHelper()
	st.pickFreeNodePort, st.onLastPortAttempt = nodePortPicker(st.net), true
	clear(st.requestedClusterIPs)
	var all []finding
	steps := 0
	for _, m := range st.runBatch(ctx, histories, true) {
		if len(m.findings) > 0 && !st.search.StoredWrongly(m.serviceNames) {
			all = append(all, m.findings...)
		}
		if !m.isControl {
			steps += m.statesDone
		}
	}
	if isNew {
		st.search.Ran(len(histories), steps)
	}
	failed := len(all) > 0
	all = slices.DeleteFunc(all, func(f finding) bool { return !st.isNews(&f) })
	if len(all) == 0 {
		return failed
	}
	worst := slices.MaxFunc(all, func(a, b finding) int { return a.requirementLevel() - b.requirementLevel() })
	st.search.Suspect(check.Finding{
		Requirement: worst.requirement, Message: worst.message, Observations: []verdict.Case{worst.reportedCase}, Context: st.reportContextOf(&worst, nil),
	}, worst.history())
	mode := st.stageMode
	st.isReplaying = !isNew
	st.diagnose(ctx, all)
	st.search.Dismiss(true)
	st.stageMode, st.sawLostAffinity = mode, false
	return true
}

// isNews reports whether f is worth diagnosing: it fails the run, or it is the first of its kind.
func (st *Stage) isNews(f *finding) bool {
	if f.requirementLevel() == bug.Level(spec.ProxyClusterIPReachable) && !f.isKnownDeviation() {
		return true
	}
	kind := toleratedFailure{f.requirement, f.reportedCase.Facts.Observed, f.isKnownDeviation()}
	if slices.Contains(st.toleratedFailures, kind) || f.hurried && !kind.isKnown { // a shortened wait is no evidence of a new failure
		return false
	}
	st.toleratedFailures = append(st.toleratedFailures, kind)
	return true
}

// toleratedFailure is a kind of failure that does not end a search: a known deviation, or a failed SHOULD.
type toleratedFailure struct {
	requirement spec.ID
	observed    string
	isKnown     bool
}

// isTolerated reports whether the search has gone on after a failed SHOULD with this requirement, so that another needs no long wait.
func (st *Stage) isTolerated(id spec.ID) bool {
	return !st.isDiagnosing && slices.ContainsFunc(st.toleratedFailures, func(f toleratedFailure) bool { return f.requirement == id && !f.isKnown })
}

// isTakenElsewhere reports whether a Service of another check or user now has the address that a probe expected nobody to answer on.
func (st *Stage) isTakenElsewhere(ctx context.Context, t *probeTrial) bool {
	all, err := st.net.Client().CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	check.Must(err)
	return slices.ContainsFunc(all.Items, func(svc corev1.Service) bool {
		return svc.Namespace != st.env.Namespace && scenario.Serves(&svc, candidate.Probe{To: t.To, Protocol: t.Protocol})
	})
}

// history returns the scenario that replays f. A failed timeout keeps all its probes, because only many clients show that sessions never expire.
func (f *finding) history() scenario.Scenario {
	if f.isTimed() {
		return f.scenarioObjects.Scenario()
	}
	return f.scenario
}
