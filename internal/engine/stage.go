package engine

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/hazard"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Stage runs the generated scenarios of one check.
type Stage struct {
	scope
	mode
	tally  tally
	others *bystanders
	now    func() time.Time // the clock that limits shrinking
}

// mode is how a stage writes and probes its scenarios.
type mode struct {
	// plain is the requirement that is broken if a plain Service is unreachable, and updated is that of the updated field, if any.
	plain, updated spec.ID
	// families are the IP families of the control Services that show that the proxies have caught up. A proxy may sync each separately.
	families string
	// aroundWrites, if set, wraps the write of a batch, of which only the last state is then written.
	aroundWrites func(write func())
	// aboutBystanders adds the bystanders that are too costly to watch in every check.
	aboutBystanders bool
	// ofHistories means that all Services of a scenario are under test, and not only Service 0. With races, they try to provoke a race.
	ofHistories, races bool
	// together runs all scenarios in as few batches as the external addresses allow, and timesSessions watches their affinity timeouts.
	together, timesSessions bool
	// derived means that the scenarios are no longer the planned ones, but edits of them, which the API server may reject.
	derived bool
}

// NewStage returns a stage on the first three nodes. It starts nothing yet.
func NewStage(net *check.Network) *Stage {
	tb := &testbed{net: net, freeNodePort: nodePortPicker(net), bound: check.ConvergenceBound, env: scenario.Environment{
		API: net.Client(), Namespace: net.Namespace(), IPv6First: net.PrimaryFamily() == corev1.IPv6Protocol,
		Nodes: [scenario.Nodes]candidate.Node(net.Nodes()), Externals: net.Plane().ExternalAddresses(),
	}}
	if !net.ToleratesLongestNames() {
		tb.env.MaxServiceName = hazard.MaxServiceName
	}
	tb.withoutZones = !net.Has(spec.ThreeNodes) || slices.ContainsFunc(tb.env.Nodes[:], func(n candidate.Node) bool { return n.Zone == "" })
	return &Stage{scope: scope{testbed: tb, supported: map[spec.ID]bool{}}, mode: mode{plain: spec.ProxySelectorlessSlicesUsed, families: "4"}, now: time.Now}
}

// batches divides scenarios into groups that run side by side.
func (st *Stage) batches(scenarios []scenario.Scenario) [][]scenario.Scenario {
	if !st.together {
		return slices.Collect(slices.Chunk(scenarios, st.width()))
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

// WriteWhileStopped makes the stage write each batch while the proxy of a node is stopped, and start the proxy afterward.
func (st *Stage) WriteWhileStopped(ctx context.Context, node candidate.Node) {
	st.env.Nodes = [scenario.Nodes]candidate.Node{node, st.net.Nodes()[0], st.net.Nodes()[1]}
	st.withoutZones = true // kube-proxy can miss its zone at startup, which has a check of its own
	st.plain = spec.ProxyGapFollowed
	st.aroundWrites = func(write func()) {
		check.Must(st.net.OwnNodes().StopProxy(ctx, node.Name))
		write()
		check.Must(st.net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{}))
	}
}

// WatchAllBystanders adds the bystanders that are too costly to watch in every check.
func (st *Stage) WatchAllBystanders() { st.aboutBystanders = true }
