package engine

import (
	"context"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/hazard"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Stage holds the pods, nodes and addresses on which a check runs generated scenarios, and the state of that run.
type Stage struct {
	// statesDone and statesPlanned count the states of all scenarios, for the progress line.
	statesDone, statesPlanned int

	net     *check.Network
	env     scenario.Environment
	cluster oracle.Cluster
	// bound is how long a change may take.
	bound time.Duration
	// plain is the requirement that is broken if a plain Service is unreachable.
	plain spec.ID
	// subject, if set, lets scenarios rely on the core profile although it is not claimed. Failures of that profile count against subject.
	subject spec.ID
	// updated is the requirement of the field that the scenarios update, if there is one.
	updated spec.ID
	// now is the clock that limits shrinking.
	now          func() time.Time
	freeNodePort func(context.Context) int32
	// withoutZones leaves out topology hints.
	withoutZones bool
	// aroundWrites, if set, wraps the write of a batch, of which only the last state is then written.
	aroundWrites func(write func())
	// aboutBystanders adds the bystanders that are too costly to watch in every check.
	aboutBystanders bool
	// ofHistories means that all Services of a scenario are under test, and not only Service 0.
	ofHistories bool
	// together runs all scenarios in as few batches as the external addresses allow, and timesSessions watches their affinity timeouts.
	together, timesSessions bool
	// derived means that the scenarios are no longer the planned ones, but edits of them, which the API server may reject.
	derived bool
	// families are the IP families of the control Services that show that the proxies have caught up. A proxy may sync each separately.
	families string
	// races means that the scenarios try to provoke a race.
	races bool

	others *bystanders
	// restriction is the last cluster restriction that caused a case to be left out.
	restriction candidate.Restriction
	// triggers are the triggers of the failures that this check has shrunk.
	triggers []verdict.Trigger
	// sourcePorts are the source ports of probes with SamePort, by client and destination. They are consecutive.
	sourcePorts     map[candidate.Probe]int
	firstSourcePort int
	supported       map[spec.ID]bool
	slots           int // placement slots used so far
	// held counts the probes that passed in the last planned state. later counts the probes that passed in an epilogue,
	// and skipped the probes that could not be sent.
	held, later, skipped int
	handOvers            int // cluster IPs passed from a deleted Service to a new one
	// unfinished counts the planned scenarios that lost a node port in every attempt.
	unfinished int
}

// NewStage returns a stage on the first three nodes. It starts nothing yet.
func NewStage(net *check.Network) *Stage {
	st := &Stage{net: net, now: time.Now, freeNodePort: nodePortPicker(net), bound: check.ConvergenceBound, plain: spec.ProxySelectorlessSlicesUsed, families: "4", supported: map[spec.ID]bool{}}
	st.env = scenario.Environment{
		API: net.Client(), Namespace: net.Namespace(), IPv6First: net.PrimaryFamily() == corev1.IPv6Protocol,
		Nodes: [scenario.Nodes]candidate.Node(net.Nodes()), Externals: net.Plane().ExternalAddresses(),
	}
	if !net.ToleratesLongestNames() {
		st.env.MaxServiceName = hazard.MaxServiceName
	}
	st.withoutZones = !net.Has(spec.ThreeNodes) || slices.ContainsFunc(st.env.Nodes[:], func(n candidate.Node) bool { return n.Zone == "" })
	return st
}

// aboutLocality are the requirements that need at least two nodes to be tested.
var aboutLocality = []spec.ID{
	spec.ProxyInternalLocalNodeEndpoints, spec.ProxyInternalLocalDrops, spec.ProxyExternalLocalNodeEndpoints, spec.ProxyExternalLocalDrops,
	spec.ProxyTerminatingLocalUsed, spec.ProxyHealthCheckLocalEndpoints, spec.ProxyEndpointWithoutNodeRemote,
}

// supports reports whether scenarios can rely on the requirements.
func (st *Stage) supports(ids ...spec.ID) bool {
	for _, id := range ids {
		if id == coverage.HostBackends {
			if !st.net.Has(spec.TwoNodes) || st.restricted(candidate.NoHostNetwork) {
				return false
			}
			continue
		}
		if _, known := st.supported[id]; !known {
			ok := st.net.CanTest(id) || st.subject != "" && st.net.CanRelyOn(id)
			switch spec.Default().Get(id).Feature {
			case spec.FeatureExternalIPs, spec.FeatureLoadBalancer:
				ok = ok && len(st.env.Externals) > 0
			case spec.FeatureSourceRanges: // the ranges list the address of the external client
				ok = ok && st.net.Has(spec.ExternalClient)
			case spec.FeatureDualStack:
				ok = ok && st.net.CIDROf(st.net.OtherFamily()).IsValid()
			case spec.FeatureTrafficDistribution:
				ok = ok && (!st.withoutZones || id == spec.ProxyTrafficDistributionLocalFirst)
			}
			st.supported[id] = ok && (st.net.Has(spec.TwoNodes) || !slices.Contains(aboutLocality, id))
		}
		if !st.supported[id] {
			return false
		}
	}
	return true
}

// restricted is check.Restricted, and remembers the restriction as the reason in case nothing is left to test.
func (st *Stage) restricted(r candidate.Restriction) bool {
	if !check.Restricted(r) {
		return false
	}
	st.restriction = r
	return true
}

// SupportsAll reports whether scenarios can rely on the requirements.
func (st *Stage) SupportsAll(ids []spec.ID) bool { return st.supports(ids...) }

// hasClient reports whether the environment has this kind of external client.
func (st *Stage) hasClient(from scenario.From) bool {
	return len(st.env.Externals) > 0 && (st.net.Has(spec.RoutedClient) || from == scenario.FromBalancer || from == scenario.FromOutside && st.net.Has(spec.ExternalClient))
}

// canSend reports whether the environment and the claim allow a probe with this expected outcome to be tested.
func (st *Stage) canSend(p scenario.Probe, out *oracle.Outcome) bool {
	if p.From == scenario.FromOutside && p.To != scenario.ToNodePort && p.To != scenario.ToHealth && !st.net.Has(spec.RoutedClient) {
		return false
	}
	if p.To == scenario.ToIngress && st.env.AwaitIngress == nil && st.restricted(candidate.OverwrittenStatus) || p.From == scenario.FromHost && st.restricted(candidate.NoHostNetwork) {
		return false
	}
	return st.supports(out.Requirements()...) && (!p.From.External() || st.hasClient(p.From))
}

// Lifecycle returns the builder of scenario epilogues, such as deletion. On a cluster in use, no Service requests a released address.
func (st *Stage) Lifecycle() *coverage.Lifecycle {
	st.describeCluster()
	return &coverage.Lifecycle{Cluster: &st.cluster, Inherit: !st.net.InUse(), CanSend: func(p scenario.Probe, out *oracle.Outcome) bool {
		return st.canSend(p, out) && (p.From != scenario.FromHost || st.net.Declared(spec.HostAccess) == "served")
	}}
}

func (st *Stage) describeCluster() {
	st.cluster = oracle.Cluster{TwoNodes: st.env.Nodes[1].Name == st.env.Nodes[2].Name, NodelessEndpoints: st.net.Declared(spec.NodelessEndpoints), UDPFlows: st.net.Declared(spec.UDPFlows)}
	for i, node := range st.env.Nodes {
		st.cluster.Zones[i] = node.Zone
	}
}

// Fixed source ports lie below kit.FirstChosenPort. They start at a random offset, because client pods outlive the check.
const firstGeneratedPort, generatedPorts = 15000, 10000

// sourcePort returns the same port for the same client and destination, and different ports otherwise.
func (st *Stage) sourcePort(p *candidate.Probe) int {
	if st.sourcePorts == nil {
		st.sourcePorts, st.firstSourcePort = map[candidate.Probe]int{}, st.net.Rand().IntN(generatedPorts)
	}
	key := candidate.Probe{From: p.From, To: p.To}
	if st.sourcePorts[key] == 0 {
		st.sourcePorts[key] = firstGeneratedPort + (st.firstSourcePort+len(st.sourcePorts))%generatedPorts
	}
	return st.sourcePorts[key]
}

// width is the number of scenarios that run side by side.
func (st *Stage) width() int {
	if st.env.AwaitIngress != nil {
		return ProvisionedWidth
	}
	if len(st.env.Externals) == 0 {
		return coverage.GroupSize
	}
	return min(coverage.GroupSize, st.env.Capacity())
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

// start starts the backends and client pods that the scenarios need.
func (st *Stage) start(ctx context.Context, scenarios []scenario.Scenario) {
	ginkgo.GinkgoHelper()
	st.describeCluster()
	st.startBackends(ctx, scenarios)
	for i, node := range st.env.Nodes {
		st.env.ClientPods[i] = st.net.ClientPod(ctx, node.Name)
	}
	st.watch(ctx)
	st.env.AwaitGone = func(name string) {
		st.net.Poll(ctx, st.bound, func() bool { return st.net.Get(ctx, name).Code == http.StatusNotFound })
	}
	type source struct {
		client candidate.Client
		family corev1.IPFamily
	}
	addresses := map[source]netip.Addr{}
	st.env.AddressOf = func(client candidate.Client, family corev1.IPFamily) netip.Addr {
		if s := (source{client, family}); !addresses[s].IsValid() {
			node := max(0, slices.IndexFunc(st.env.Nodes[:], func(n candidate.Node) bool { return n.Name == client.Gateway }))
			addresses[s] = st.net.SourceIP(ctx, client, st.env.Backends[node], family)
		}
		return addresses[source{client, family}]
	}
	st.env.FreeNodePort = func() int32 { return st.freeNodePort(ctx) }
}

// startBackends starts the backends that the scenarios use. They come from the shared pool unless they need a second port.
func (st *Stage) startBackends(ctx context.Context, scenarios []scenario.Scenario) {
	ginkgo.GinkgoHelper()
	wanted, pods := st.env.BackendsOf(scenarios, st.net.HostPort), make([]candidate.Pod, scenario.AllPods)
	numbers := slices.Sorted(maps.Keys(wanted))
	check.Concurrently(len(numbers), func(i int) { pods[numbers[i]] = st.net.Start(ctx, wanted[numbers[i]]) })
	if slices.ContainsFunc(numbers, func(i int) bool { return pods[i].Name == "" }) { // the goroutine has failed the check
		check.Abort("a backend did not start")
	}
	st.env.Backends = pods
}

// apply writes the state at index, and reports whether the API server accepted it. lostPort means that another Service took a
// node port between its choice and the request. If required is set, any other rejection ends the check as unknown.
func (st *Stage) apply(ctx context.Context, p *scenario.Placement, index int, required bool) (accepted, lostPort bool) {
	ginkgo.GinkgoHelper()
	rejected, err := p.Apply(ctx, index)
	check.Must(err)
	for id, err := range rejected {
		if p.LostNodePort(id, st.net.NodePortsInUse(ctx)) {
			lostPort = true
		} else if required {
			check.Abort("a setup request of the check was rejected: %v", err)
		}
	}
	return len(rejected) == 0, lostPort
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

// UseTwoNodes puts the backends of the third node on the second.
func (st *Stage) UseTwoNodes() { st.env.Nodes[2] = st.env.Nodes[1] }

// WatchAllBystanders adds the bystanders that are too costly to watch in every check.
func (st *Stage) WatchAllBystanders() { st.aboutBystanders = true }

// nodePortPicker returns a function that picks a different free port of the dynamic band on each call.
func nodePortPicker(net *check.Network) func(context.Context) int32 {
	// Other checks request ports of the static band, and count on them staying free.
	taken := map[int32]bool{}
	return func(ctx context.Context) int32 {
		first, last := net.NodePorts()
		first += check.NodePortBand(first, last)
		used := net.NodePortsInUse(ctx)
		for _, offset := range net.Rand().Perm(last - first + 1) {
			if port := int32(first + offset); !used[port] && !taken[port] {
				taken[port] = true
				return port
			}
		}
		check.Abort("no node port in %d-%d is free", first, last)
		return 0
	}
}
