package check

import (
	"context"
	"fmt"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/journal"
	"github.com/service-conformance/conformance/internal/result/recap"
)

// maxStartupTime is how long a proxy may take to start. No document promises a startup time, and a proxy can report
// ready, and serve some kinds of traffic, long before it serves the others.
const maxStartupTime = baselineWaitFactor * ConvergenceBound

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
	r.net.journal.Add(journal.Entry{Action: "added node " + node.Name + recap.ProxySettings(proxy)})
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
	r.net.journal.Add(journal.Entry{Action: action + node + recap.ProxySettings(proxy)})
	if err == nil && !proxy.Rewrite {
		r.net.noteProxyStarted(node)
	}
	return err
}

func (r startupRecorder) StopProxy(ctx context.Context, node string) error {
	r.net.journal.Add(journal.Entry{Action: "killed the proxy on " + node})
	return r.NodeOwner.StopProxy(ctx, node)
}

func (r startupRecorder) Interfere(ctx context.Context, node string, what candidate.Interference) error {
	r.net.journal.Add(journal.Entry{Action: fmt.Sprintf("interfered with node %s: %v", node, what)})
	return r.NodeOwner.Interfere(ctx, node, what)
}

func (n *Network) noteProxyStarted(node string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.proxyStartups == nil {
		n.proxyStartups = map[string]proxyStartup{}
	}
	n.proxyStartups[node] = proxyStartup{deadline: time.Now().Add(n.Patiently(maxStartupTime)), servedPaths: map[trafficPath]bool{}}
}

// noteServedPaths records the paths on which cases have passed. It ignores cases that expect no answer, which also pass without a proxy.
func (n *Network) noteServedPaths(cases []Case) {
	if n.virtual {
		return
	}
	for i := range cases {
		node, p := n.handlingNode(&cases[i]), n.pathOf(&cases[i])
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
		node, p := n.handlingNode(&cases[i]), n.pathOf(&cases[i])
		n.mu.Lock()
		if s, ok := n.proxyStartups[node]; ok && !s.servedPaths[p] {
			left = max(left, time.Until(s.deadline))
		}
		n.mu.Unlock()
	}
	return min(left, (baselineWaitFactor-1)*within)
}
