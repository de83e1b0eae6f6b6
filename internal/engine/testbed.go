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
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// testbed holds the pods, nodes, addresses and ports on which scenarios run.
type testbed struct {
	net                 *check.Network
	env                 scenario.Environment
	controlEnv          scenario.Environment // like env, with a backend that no scenario has
	cluster             oracle.Cluster
	convergenceTimeout  time.Duration // how long a change may take
	omitsTopologyHints  bool          // if set, scenarios use no topology hints
	usedSlotCount       int           // the number of scenarios so far; a scenario's number (slot) selects its names and addresses
	pickFreeNodePort    func(context.Context) int32
	requestedClusterIPs map[netip.Addr]bool // those that histories have been given
	sawLeakedPort       bool                // whether the server has refused a node port that no Service has
	onLastPortAttempt   bool                // whether a scenario that loses its node port now will not run again
	sawLostAffinity     bool                // whether a client has lost its session although nothing had changed
	// sourcePorts holds the consecutive source ports assigned to probes with SamePort, keyed by client and destination.
	sourcePorts     map[candidate.Probe]int
	firstSourcePort int
}

// UseTwoNodes makes the scenarios use the second node wherever they would use the third.
func (tb *testbed) UseTwoNodes() { tb.env.Nodes[2] = tb.env.Nodes[1] }

func (tb *testbed) initOracleCluster() {
	tb.cluster.TwoNodes = tb.env.Nodes[1].Name == tb.env.Nodes[2].Name
	tb.cluster.NodelessEndpoints, tb.cluster.UDPFlows = tb.net.Declared(spec.NodelessEndpoints), tb.net.Declared(spec.UDPFlows)
	for i, node := range tb.env.Nodes {
		tb.cluster.Zones[i] = node.Zone
	}
}

func (tb *testbed) maxBatchSize() int {
	if tb.env.AwaitIngress != nil {
		return ProvisionedWidth
	}
	if len(tb.env.Externals) == 0 {
		return coverage.GroupSize
	}
	return min(coverage.GroupSize, tb.env.Capacity())
}

func (tb *testbed) prepareEnvironment(ctx context.Context, scenarios []scenario.Scenario) {
	ginkgo.GinkgoHelper()
	tb.initOracleCluster()
	tb.startBackends(ctx, scenarios)
	for i, node := range tb.env.Nodes {
		tb.env.ClientPods[i] = tb.net.ClientPod(ctx, node.Name)
	}
	tb.env.AwaitGone = func(name string) {
		tb.net.Poll(ctx, tb.convergenceTimeout, func() bool { return tb.net.Get(ctx, name).Code == http.StatusNotFound })
	}
	type source struct {
		client candidate.Client
		family corev1.IPFamily
	}
	addresses := map[source]netip.Addr{}
	tb.env.AddressOf = func(client candidate.Client, family corev1.IPFamily) netip.Addr {
		if s := (source{client, family}); !addresses[s].IsValid() {
			node := max(0, slices.IndexFunc(tb.env.Nodes[:], func(n candidate.Node) bool { return n.Name == client.Gateway }))
			addresses[s] = tb.net.SourceIP(ctx, client, tb.env.Backends[node], family)
		}
		return addresses[source{client, family}]
	}
	tb.env.FreeNodePort = func() int32 { return tb.grantedNodePort(ctx) }
	tb.controlEnv = tb.env
	tb.controlEnv.Backends = []candidate.Pod{tb.net.UnrelatedBackend(ctx)}
}

// startBackends starts the backends that the scenarios use. They may come from the shared pool, unless they use the host network.
func (tb *testbed) startBackends(ctx context.Context, scenarios []scenario.Scenario) {
	ginkgo.GinkgoHelper()
	wanted, pods := tb.env.BackendsOf(scenarios, tb.net.HostPort), make([]candidate.Pod, scenario.AllPods)
	numbers := slices.Sorted(maps.Keys(wanted))
	check.Concurrently(len(numbers), func(i int) { pods[numbers[i]] = tb.net.Start(ctx, wanted[numbers[i]]) })
	if slices.ContainsFunc(numbers, func(i int) bool { return pods[i].Name == "" }) { // the pod's goroutine has already failed the check
		check.Abort("a backend did not start")
	}
	tb.env.Backends = pods
}

// applyState writes the state at index, and reports whether the API server accepted it. lostNodePort means that a chosen node port
// was not free after all: another Service took it first, or the server had leaked it. If the parameter required is true, any other rejection ends the check as unknown.
func (tb *testbed) applyState(ctx context.Context, p *scenario.Applier, index int, required bool) (accepted, lostNodePort bool) {
	ginkgo.GinkgoHelper()
	rejected, err := p.Apply(ctx, index)
	check.Must(err)
	isAllocated := func(port int32) bool {
		return tb.net.NodePortsInUse(ctx)[port] || required && tb.toleratesLeakOf(ctx, port)
	}
	for id, err := range rejected {
		// An optional state can lose its port in every attempt, to a deleted Service of its own that a finalizer keeps. It is then skipped.
		if (required || !tb.onLastPortAttempt) && p.LostNodePort(id, isAllocated) {
			lostNodePort = true
		} else if required {
			check.Abort("a setup request of the check was rejected: %v", err)
		}
	}
	return len(rejected) == 0, lostNodePort
}

// toleratesLeakOf reports whether the server refuses a node port that no Service has, and the check should try another. In the last attempt it
// does not, so that a server that refuses every port ends the check with its own rejection.
func (tb *testbed) toleratesLeakOf(ctx context.Context, port int32) bool {
	ginkgo.GinkgoHelper()
	if tb.onLastPortAttempt || tb.net.GrantsNodePort(ctx, port) {
		return false
	}
	tb.sawLeakedPort = true
	return true
}

// grantedNodePort picks a free node port. No list shows leaked ports, so once it has met one, it asks the server about each pick.
// It finds a port unless more than half of the free ones have leaked.
func (tb *testbed) grantedNodePort(ctx context.Context) int32 {
	ginkgo.GinkgoHelper()
	port := tb.pickFreeNodePort(ctx)
	for left := check.TrialsUntil(0.5); tb.sawLeakedPort && left > 0 && !tb.net.GrantsNodePort(ctx, port); left-- {
		port = tb.pickFreeNodePort(ctx)
	}
	return port
}

// The source ports of generated probes lie below those that other checks set explicitly (kit.FirstChosenPort).
// Each check starts at a random offset, because checks share client pods and could otherwise use the same ports.
const firstGeneratedPort, generatedPortCount = 15000, 10000

// sourcePort returns the same port for the same client and destination, and different ports otherwise.
func (tb *testbed) sourcePort(p *candidate.Probe) int {
	if tb.sourcePorts == nil {
		tb.sourcePorts, tb.firstSourcePort = map[candidate.Probe]int{}, tb.net.Rand().IntN(generatedPortCount)
	}
	key := candidate.Probe{From: p.From, To: p.To}
	if tb.sourcePorts[key] == 0 {
		tb.sourcePorts[key] = firstGeneratedPort + (tb.firstSourcePort+len(tb.sourcePorts))%generatedPortCount
	}
	return tb.sourcePorts[key]
}

// nodePortPicker returns a function that picks a different free port of the dynamic band on each call.
func nodePortPicker(net *check.Network) func(context.Context) int32 {
	// Pick only from the dynamic band, because other checks request ports from the static band and expect them to be free.
	taken := map[int32]bool{}
	return func(ctx context.Context) int32 {
		first, last := net.NodePorts()
		first += check.NodePortBand(first, last)
		used := net.NodePortsInUse(ctx)
		for range last - first + 1 {
			if port := net.UnusedNodePort(); !used[port] && !taken[port] {
				taken[port] = true
				return port
			}
		}
		check.Abort("no node port in %d-%d is free", first, last)
		return 0
	}
}
