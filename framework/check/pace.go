package check

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// paceBounds limits the time in which the proxies of some nodes serve a plain Service, while other nodes meet the
// demand. It counts bounds of the demand. Beyond it, the check is unknown.
const paceBounds = 4

// controlPace asks whether the nodes where a demand is unmet keep pace with changes at all. It exposes a plain Service
// and waits until these nodes serve it. It returns the time that this took: the demand may take as long, too. Where
// other nodes meet the demand, and these nodes do not serve the plain Service either, their proxies are starved or not
// at work. The check is then unknown. Where no node meets the demand, the plain Service has no longer than the demand
// had, within, and the demand stays unmet. Time already allowed for a startup is deducted, so that the check can fail
// before it times out.
func (n *Network) controlPace(ctx context.Context, within, forStartup time.Duration, cases []Case, outcomes [][]candidate.Outcome) time.Duration {
	ginkgo.GinkgoHelper()
	behind, elsewhere := n.behind(cases, outcomes)
	if len(behind) == 0 {
		return 0
	}
	// The proxy of a check's own node is configured by the check, so the baseline's sync could repair what is being
	// tested, and a baseline that is never served can be the bug. There, only a late baseline changes the result.
	own := slices.ContainsFunc(behind, func(node string) bool { return !n.shares(node) })
	bound := within
	if elsewhere || own {
		bound = paceBounds*within - forStartup
	}
	defer n.journal.aside()()
	name := n.Name("pace")
	pod := n.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: name}, Node: n.elsewhere(Host(behind[0])), Labels: map[string]string{"app": name}, AnyName: true})
	clients := make([]candidate.Client, len(behind)) // in pods: not every implementation serves the processes of a node
	for i, node := range behind {
		clients[i] = n.ClientPod(ctx, node)
	}
	clock, stop := n.clock(ctx)
	defer stop()
	svc := n.Expose(ctx, Service(name, WithPorts(Port("", corev1.ProtocolTCP, plainPort, BackendPort))))
	address, err := netip.ParseAddr(svc.Spec.ClusterIP)
	if err != nil {
		Abort("cannot measure baseline programming latency: Service %s has cluster IP %q", name, svc.Spec.ClusterIP)
	}
	probes := make([]candidate.Probe, len(behind))
	for i, client := range clients {
		probes[i] = candidate.Probe{From: client, To: netip.AddrPortFrom(address, plainPort), Protocol: corev1.ProtocolTCP, Count: 1}
	}
	var still []string
	r := (&wait.Wait{Limit: bound, Interval: n.Patiently(pollInterval)}).Until(clock, func(bool) bool {
		still = nil
		for i, o := range n.send(ctx, probes...) {
			if o[0].Result != candidate.Answered || o[0].Pod != pod.PodName {
				still = append(still, behind[i])
			}
		}
		return len(still) == 0
	})
	switch {
	case own && r.Met && r.Took >= within/2:
		Abort("nodes %s took %.1f s to serve a baseline Service; their proxies are too slow for a limit of %s", strings.Join(behind, ", "), r.Took.Seconds(), within)
	case own:
	case r.Met:
		Record("pace", "the failing nodes served a baseline Service %.1f s after its creation: %s", r.Took.Seconds(), strings.Join(behind, ", "))
		return r.Took
	case elsewhere:
		Abort("nodes %s did not serve a baseline Service within %.0f s either, while other nodes passed; their proxies are overloaded or not running",
			strings.Join(still, ", "), bound.Seconds())
	}
	return 0
}

// plainPort is the port of the Service that tells the pace.
const plainPort = 80

// behind returns the shared nodes at which cases are unmet, or else the check's own, and whether others of the same demand are met at other nodes.
func (n *Network) behind(cases []Case, outcomes [][]candidate.Outcome) (nodes []string, elsewhere bool) {
	var met, own []string
	for i := range cases {
		switch node := n.servedBy(&cases[i]); {
		case !n.shares(node):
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

// servedBy is the node whose proxy serves a case: that of the client, or the one that the client outside of the cluster sends to.
func (n *Network) servedBy(c *Case) string {
	if node := n.nodeOf(c.From); node != "" {
		return node
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, node := range slices.Concat(n.plane.Nodes(), n.nodes) {
		if slices.Contains(node.Addresses, c.To.Addr()) || slices.Contains(node.SecondaryAddresses, c.To.Addr()) {
			return node.Name
		}
	}
	return ""
}
