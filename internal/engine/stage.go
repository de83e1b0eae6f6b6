package engine

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/searching"
	"github.com/service-conformance/conformance/internal/model/hazard"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Stage runs the generated scenarios of one check: it writes their objects, sends their probes, and reports the failures.
type Stage struct {
	scope
	stageMode
	tally            tally // counts of the states and probes tested so far
	unrelatedTraffic *unrelatedTrafficMonitor
	now              func() time.Time // the clock that limits shrinking

	// search is set if the check searches at random. toleratedFailures then lists the kinds of failure after which it has gone on.
	search            *searching.Search
	toleratedFailures []toleratedFailure
	sessionWatchLimit time.Duration // if set, it shortens sessions.Budget
}

// stageMode holds the options that control how a Stage writes and probes its scenarios.
type stageMode struct {
	// plainRequirement is reported if a plain Service is unreachable. updatedFieldRequirement covers the field that the scenarios update, if any.
	plainRequirement, updatedFieldRequirement spec.ID
	// controlFamilies are the IP families of the plain Services that detect a proxy sync: "4" (primary only) or "46" (both, which may sync separately).
	controlFamilies string
	// wrapBatchWrites, if set, is called with the function that writes a batch. Only the last state of each scenario is then written.
	wrapBatchWrites func(write func())
	// probesAllUnrelatedTraffic adds the probes of unrelated traffic that are too costly for every check: to host-network ports, and from reused source ports.
	probesAllUnrelatedTraffic bool
	// runsHistories means that every Service of a scenario is under test, not only the first. provokesRaces means
	// that the scenarios keep passing cluster IPs from deleted Services to new ones (see RunRaces).
	runsHistories, provokesRaces bool
	// usesSingleBatch runs the scenarios in as few batches as the external addresses allow. testsSessionTimeouts tests their affinity timeouts.
	usesSingleBatch, testsSessionTimeouts bool
	// isDiagnosing is set during diagnosis, when the scenarios are edited versions of the planned ones and the API server may reject them.
	isDiagnosing bool
	// isReplaying is set for a saved history, which has been shrunk already.
	isReplaying bool
}

// NewStage returns a scenario runner that uses the first three nodes. It starts nothing yet.
func NewStage(net *check.Network) *Stage {
	tb := &testbed{net: net, pickFreeNodePort: nodePortPicker(net), convergenceTimeout: check.ConvergenceBound, env: scenario.Environment{
		API: net.Client(), Namespace: net.Namespace(), IPv6First: net.PrimaryFamily() == corev1.IPv6Protocol,
		Nodes: [scenario.Nodes]candidate.Node(net.Nodes()), Externals: net.Plane().ExternalAddresses(),
	}}
	if !net.ToleratesLongestNames() {
		tb.env.MaxServiceName = hazard.MaxServiceName
	}
	tb.omitsTopologyHints = !net.Has(spec.ThreeNodes) || slices.ContainsFunc(tb.env.Nodes[:], func(n candidate.Node) bool { return n.Zone == "" })
	return &Stage{scope: scope{testbed: tb, supportByRequirement: map[spec.ID]bool{}}, stageMode: stageMode{plainRequirement: spec.ProxySelectorlessSlicesUsed, controlFamilies: "4"}, now: time.Now}
}

func (st *Stage) splitIntoBatches(scenarios []scenario.Scenario) [][]scenario.Scenario {
	if !st.usesSingleBatch {
		return slices.Collect(slices.Chunk(scenarios, st.maxBatchSize()))
	}
	var inner, outer []scenario.Scenario
	for _, s := range scenarios {
		if v := s.States[len(s.States)-1].Service(0); len(v.External)+len(v.Ingress) > 0 {
			outer = append(outer, s)
		} else {
			inner = append(inner, s)
		}
	}
	first := min(len(outer), st.env.Capacity())
	return slices.AppendSeq([][]scenario.Scenario{append(inner, outer[:first]...)}, slices.Chunk(outer[first:], st.env.Capacity()))
}

// WriteWhileStopped makes st stop the given node's proxy, write each batch of objects, and then start the proxy again.
func (st *Stage) WriteWhileStopped(ctx context.Context, node candidate.Node) {
	st.env.Nodes = [scenario.Nodes]candidate.Node{node, st.net.Nodes()[0], st.net.Nodes()[1]}
	st.omitsTopologyHints = true // kube-proxy can miss its zone at startup; a separate check tests that
	st.plainRequirement = spec.ProxyGapFollowed
	st.wrapBatchWrites = func(write func()) {
		check.Must(st.net.OwnNodes().StopProxy(ctx, node.Name))
		write()
		check.Must(st.net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{}))
	}
}

// WatchAllBystanders adds the probes of unrelated traffic that are too costly for every check: to host-network ports, and from reused source ports.
func (st *Stage) WatchAllBystanders() { st.probesAllUnrelatedTraffic = true }
