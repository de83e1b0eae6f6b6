package check

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/result/history"
)

// LossTimeout is the timeout for assertions in which every single request counts, and which are not retried. It is
// longer than a loaded machine may delay a backend, and longer than TCP takes to retransmit.
const LossTimeout = 15 * time.Second

// During sends the probe repeatedly while change runs, and at least once before and once after it. It returns the outcomes in
// order. A connection whose SYN was lost can count as Dropped even if a retransmission was answered; see markLostSYNsDropped.
func (n *Network) During(ctx context.Context, probe candidate.Probe, change func()) []candidate.Outcome {
	ginkgo.GinkgoHelper()
	if probe.Protocol == "" {
		probe.Protocol = corev1.ProtocolTCP
	}
	if probe.Timeout == 0 {
		probe.Timeout = LossTimeout
	}
	if n.virtual || probe.Protocol != corev1.ProtocolTCP || probe.Connection != "" { // there are no SYN retransmissions to account for
		return n.sendDuringChange(ctx, n.Send, probe, change)
	}
	probe = n.withAvailableClients([]candidate.Probe{probe})[0]
	if n.isUnroutedExternalClient(probe.From) { // this client cannot reach pod IPs, so no control request can show that the proxy caused a retransmission
		return n.sendDuringChange(ctx, n.Send, probe, change)
	}
	control := candidate.Probe{From: probe.From, To: n.stablePodAddress(ctx, probe.From, probe.To), Protocol: probe.Protocol, Timeout: probe.Timeout}
	var outcomes []candidate.Outcome
	controls := n.sendDuringChange(ctx, n.send, control, func() {
		ginkgo.GinkgoHelper()
		outcomes = n.sendDuringChange(ctx, n.Send, probe, change)
	})
	counted := markLostSYNsDropped(outcomes, controls)
	for i := range counted {
		if counted[i].Result != outcomes[i].Result {
			n.log.Add(history.Lost{Probe: probe, Start: outcomes[i].Start})
		}
	}
	return counted
}

// markLostSYNsDropped returns the outcomes, with Dropped for connections that were answered only after a SYN retransmission. It leaves a connection alone
// if a concurrent control request to a pod IP was also delayed or lost, because then the machine is at fault. A single retransmission in the whole
// series is only recorded, since any network can lose a packet. An outage of over a second causes at least two.
func markLostSYNsDropped(outcomes, controls []candidate.Outcome) []candidate.Outcome {
	var repeated []int
	for i, o := range outcomes {
		excused := slices.ContainsFunc(controls, func(c candidate.Outcome) bool {
			return (c.Repeated > 0 || c.Result != candidate.Answered || c.Duration >= synRetransmitDelay) && overlapInTime(o, c)
		})
		if o.Repeated > 0 && !excused {
			repeated = append(repeated, i)
		}
	}
	if len(repeated) == 0 {
		return outcomes
	}
	Record("retransmissions", "%d of %d connections lost their first packet; none of %d concurrent connections to a pod IP did", len(repeated), len(outcomes), len(controls))
	if len(repeated) == 1 && outcomes[repeated[0]].Repeated == 1 {
		return outcomes
	}
	outcomes = slices.Clone(outcomes)
	for _, i := range repeated {
		o := outcomes[i]
		outcomes[i] = candidate.Outcome{Result: candidate.Dropped, Start: o.Start, Duration: o.Duration, Repeated: o.Repeated}
	}
	return outcomes
}

// synRetransmitDelay is how long TCP waits before it first retransmits a SYN. A request that took this long may have stalled while connecting.
const synRetransmitDelay = time.Second

// overlapInTime reports whether two requests were in flight at the same time, give or take a second.
func overlapInTime(a, b candidate.Outcome) bool {
	const slack = time.Second
	return a.Start.Before(b.Start.Add(b.Duration+slack)) && b.Start.Before(a.Start.Add(a.Duration+slack))
}

// stablePodAddress returns the address of a pod that backs no Service, so the check's changes do not affect requests to it. The address has
// the IP family of the parameter like. If possible, the pod is not on the client's node, because most backends are not either.
func (n *Network) stablePodAddress(ctx context.Context, from candidate.Client, like netip.AddrPort) netip.AddrPort {
	ginkgo.GinkgoHelper()
	pod := n.stablePod(ctx, n.otherNode(from))
	if n.stopsAtGateway(ctx, from, pod, familyOf(like.Addr())) {
		pod = n.stablePod(ctx, from.Gateway)
	}
	return controlAddress(pod, like.Addr())
}

func (n *Network) stablePod(ctx context.Context, node string) candidate.Pod {
	ginkgo.GinkgoHelper()
	n.mu.Lock()
	pod, started := n.controlTargetPods[node]
	n.mu.Unlock()
	if !started {
		pod = n.borrowSharedPod(ctx, node)
		n.mu.Lock()
		n.controlTargetPods[node] = pod
		n.mu.Unlock()
	}
	return pod
}

func (n *Network) otherNode(from candidate.Client) string {
	if n.nodeOf(from) != n.Node(0) {
		return n.Node(0)
	}
	return n.Node(1)
}

// nodeOf returns the node that a client runs on or, for an external client, its gateway node.
func (n *Network) nodeOf(from candidate.Client) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range n.pods {
		if p.PodName == from.Pod {
			return p.Node
		}
	}
	return from.Node + from.Gateway // at most one of the two is set
}

// sendDuringChange sends the probe once before it calls change, repeatedly while change runs, and once afterwards.
func (n *Network) sendDuringChange(ctx context.Context, send func(context.Context, ...candidate.Probe) [][]candidate.Outcome, probe candidate.Probe, change func()) []candidate.Outcome {
	ginkgo.GinkgoHelper()
	outcomes := send(ctx, probe)[0]
	stop, done := make(chan struct{}), make(chan []candidate.Outcome)
	go func() {
		var during []candidate.Outcome
		defer func() { done <- during }()
		Guarded(func() {
			for {
				during = append(during, send(ctx, probe)[0]...)
				select {
				case <-stop:
					return
				case <-ctx.Done():
					return
				case <-time.After(n.pauseBetweenRequests()):
				}
			}
		})
	}()
	var during []candidate.Outcome
	func() {
		ginkgo.GinkgoHelper()
		defer func() { close(stop); during = <-done }() // deferred, so that sending also stops if an assertion in the callback ends the check
		change()
	}()
	state.EndIfGoroutineFailed()
	return append(append(outcomes, during...), send(ctx, probe)[0]...)
}

func (n *Network) pauseBetweenRequests() time.Duration {
	if n.virtual {
		return 100 * time.Microsecond
	}
	return 5 * time.Millisecond
}
