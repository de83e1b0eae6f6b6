package check

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/check/topology"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// controlWaitFactor limits how long lagging nodes may take to program a trivial control Service, as a multiple of the assertion's time limit.
// If they take longer while other nodes pass, the check is inconclusive.
const controlWaitFactor = 4

// measureProxyLatency tests whether the nodes with failing cases keep up with changes at all. It creates a trivial control Service and
// returns how long these nodes take to serve it, which the caller adds to its time limit. If they never serve it while other nodes pass,
// their proxies are overloaded or down, and the check is inconclusive. If no node passes, it waits only for the original time limit, and
// the failure stands. forStartup, the time already granted for proxy startup, is deducted so that the check can fail before it times out.
func (n *Network) measureProxyLatency(ctx context.Context, within, forStartup time.Duration, cases []Case, outcomes [][]candidate.Outcome) time.Duration {
	ginkgo.GinkgoHelper()
	lagging, othersPass := n.laggingNodes(cases, outcomes)
	if len(lagging) == 0 {
		return 0
	}
	// A node that the check added gets no extra time: the control Service could trigger a resync that hides the bug under test. If that node serves
	// the control Service late, the check is inconclusive. If the node never serves it, the failure stands, because that could be the bug itself.
	own := slices.ContainsFunc(lagging, func(node string) bool { return !n.topology.IsSharedNode(node) })
	bound := within
	if othersPass || own {
		bound = controlWaitFactor*within - forStartup
	}
	defer n.log.Aside()()
	name, pod := n.Name("pace"), n.controlPod(ctx, n.otherNode(Host(lagging[0])))
	clients := make([]candidate.Client, len(lagging)) // use pods, because not every implementation serves the host network
	for i, node := range lagging {
		clients[i] = n.anyClientPod(ctx, node)
	}
	clock, stop := n.clock(ctx)
	defer stop()
	svc := Service(name, WithPorts(Port("", corev1.ProtocolTCP, plainPort, BackendPort)))
	svc.Spec.Selector = pod.Labels
	svc = n.Expose(ctx, svc)
	address, err := netip.ParseAddr(svc.Spec.ClusterIP)
	if err != nil {
		Abort("cannot measure the programming latency: Service %s has cluster IP %q", name, svc.Spec.ClusterIP)
	}
	probes := make([]candidate.Probe, len(lagging))
	for i, client := range clients {
		probes[i] = candidate.Probe{From: client, To: netip.AddrPortFrom(address, plainPort), Protocol: corev1.ProtocolTCP, Count: 1}
	}
	var pending []string
	r := (&wait.Wait{Limit: bound, Interval: n.Patiently(pollInterval)}).Until(clock, func(bool) bool {
		pending = nil
		for i, o := range n.send(ctx, probes...) {
			if o[0].Result != candidate.Answered || o[0].Pod != pod.PodName {
				pending = append(pending, lagging[i])
			}
		}
		return len(pending) == 0
	})
	state.NoteProxyLatency(clock.Elapsed())
	switch {
	case own && r.Met && r.Took >= within/2:
		Abort("nodes %s took %.1f s to serve a control Service; their proxies are too slow for a limit of %s", strings.Join(lagging, ", "), r.Took.Seconds(), within)
	case own:
	case r.Met:
		Record("pace", "the failing nodes served a control Service %.1f s after its creation: %s", r.Took.Seconds(), strings.Join(lagging, ", "))
		return r.Took
	case othersPass:
		Abort("nodes %s did not serve a control Service within %.0f s either, while other nodes passed; their proxies are overloaded or not running",
			strings.Join(pending, ", "), bound.Seconds())
	}
	return 0
}

// controlPod returns the backend of the check's control Services. The first call starts it on the given node.
func (n *Network) controlPod(ctx context.Context, node string) candidate.Pod {
	ginkgo.GinkgoHelper()
	labels := map[string]string{"app": "pace"}
	if pod, found := n.topology.FindPod(func(p *topology.Pod) bool { return maps.Equal(p.Labels, labels) }); found {
		return pod.Pod
	}
	return n.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: n.Name("pace")}, Node: node, Labels: labels, AnyName: true})
}

// plainPort is the port of the minimal Services that are created to diagnose a failure.
const plainPort = 80

// laggingNodes returns the shared nodes with failing cases or, if there are none, the check's added nodes with failing cases.
// othersPass reports whether some other shared node passes all its cases.
func (n *Network) laggingNodes(cases []Case, outcomes [][]candidate.Outcome) (nodes []string, othersPass bool) {
	var met, own []string
	for i := range cases {
		switch node := n.topology.HandlingNode(cases[i].From, cases[i].To); {
		case !n.topology.IsSharedNode(node):
			if node != "" && !cases[i].Want.Met(outcomes[i]) && !slices.Contains(own, node) {
				own = append(own, node)
			}
		case cases[i].Want.Met(outcomes[i]):
			met = append(met, node)
		case !slices.Contains(nodes, node):
			nodes = append(nodes, node)
		}
	}
	if len(nodes) == 0 {
		return own, false
	}
	return nodes, slices.ContainsFunc(met, func(node string) bool { return !slices.Contains(nodes, node) })
}

// maxStartupTime is how long a proxy may take to start. No document promises a startup time, and a proxy can report
// ready, and serve some kinds of traffic, long before it serves the others.
const maxStartupTime = controlWaitFactor * ConvergenceBound

type proxyStartup struct {
	deadline time.Time
	// servedPaths holds the paths on which a case has passed since the proxy started. A failure on one of them gets no extra time.
	servedPaths map[trafficPath]bool
}

// startupRecorder wraps a NodeOwner. It records each action for failure reports, and tells the Network when a proxy starts.
type startupRecorder struct {
	candidate.NodeOwner
	net *Network
}

func (r startupRecorder) AddNode(ctx context.Context, node candidate.Node, proxy candidate.ProxyConfiguration) (candidate.Node, error) {
	added, err := r.NodeOwner.AddNode(ctx, node, proxy)
	r.net.log.Add(history.Action("added node " + node.Name + recap.ProxySettings(proxy)))
	if err == nil && !proxy.Absent {
		r.net.noteProxyStarted(added.Name)
	}
	return added, err
}

func (r startupRecorder) StartProxy(ctx context.Context, node string, proxy candidate.ProxyConfiguration) error {
	err := r.NodeOwner.StartProxy(ctx, node, proxy)
	action := "started the proxy on "
	if proxy.Rewrite {
		action = "rewrote the configuration file of the running proxy on "
	}
	r.net.log.Add(history.Action(action + node + recap.ProxySettings(proxy)))
	if err == nil && !proxy.Rewrite {
		r.net.noteProxyStarted(node)
	}
	return err
}

func (r startupRecorder) StopProxy(ctx context.Context, node string) error {
	r.net.log.Add(history.Action("killed the proxy on " + node))
	return r.NodeOwner.StopProxy(ctx, node)
}

func (r startupRecorder) Interfere(ctx context.Context, node string, what candidate.Interference) error {
	r.net.log.Add(history.Action(fmt.Sprintf("interfered with node %s: %v", node, what)))
	return r.NodeOwner.Interfere(ctx, node, what)
}

func (n *Network) noteProxyStarted(node string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.proxyStartups[node] = proxyStartup{deadline: time.Now().Add(n.Patiently(maxStartupTime)), servedPaths: map[trafficPath]bool{}}
}

// noteServedPaths records the paths on which cases have passed. It ignores cases that expect no answer, which also pass without a proxy.
func (n *Network) noteServedPaths(cases []Case) {
	if n.virtual {
		return
	}
	for i := range cases {
		node, p := n.topology.HandlingNode(cases[i].From, cases[i].To), n.pathOf(&cases[i])
		n.mu.Lock()
		if s, ok := n.proxyStartups[node]; ok && !cases[i].Want.Silent {
			s.servedPaths[p] = true
		}
		n.mu.Unlock()
	}
}

// startupTimeLeft returns how much longer to wait for failing cases whose proxy may still be starting. The result is capped at
// a multiple of the original time limit, so that a short wait stays short.
func (n *Network) startupTimeLeft(within time.Duration, cases []Case, outcomes [][]candidate.Outcome) (left time.Duration) {
	for _, i := range unmetIndexes(indexesUpTo(len(cases)), cases, outcomes) {
		node, p := n.topology.HandlingNode(cases[i].From, cases[i].To), n.pathOf(&cases[i])
		n.mu.Lock()
		if s, ok := n.proxyStartups[node]; ok && !s.servedPaths[p] {
			left = max(left, time.Until(s.deadline))
		}
		n.mu.Unlock()
	}
	return min(left, (controlWaitFactor-1)*within)
}
