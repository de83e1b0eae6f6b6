package check

import (
	"cmp"
	"context"
	"net/netip"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/control"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/check/topology"
	"github.com/service-conformance/conformance/internal/result/history"
)

// LossTimeout is the timeout for assertions in which every single request counts, and which are not retried. It is
// longer than a loaded machine may delay a backend, and longer than TCP takes to retransmit.
const LossTimeout = 15 * time.Second

// During sends the probe repeatedly while change runs, and at least once before and once after it. It returns the outcomes in
// order. A connection whose SYN was lost can count as Dropped even if a retransmission was answered; see control.MarkLostSYNsDropped.
func (n *Network) During(ctx context.Context, probe candidate.Probe, change func()) []candidate.Outcome {
	ginkgo.GinkgoHelper()
	probe.Protocol = cmp.Or(probe.Protocol, corev1.ProtocolTCP)
	probe.Timeout = cmp.Or(probe.Timeout, LossTimeout)
	if n.virtual || probe.Protocol != corev1.ProtocolTCP || probe.Connection != "" { // there are no SYN retransmissions to account for
		return n.sendDuringChange(ctx, n.Send, probe, change)
	}
	probe = n.withAvailableClients([]candidate.Probe{probe})[0]
	if n.controls.IsUnrouted(probe.From) { // this client cannot reach pod IPs, so no control request can show that the proxy caused a retransmission
		return n.sendDuringChange(ctx, n.Send, probe, change)
	}
	direct := candidate.Probe{From: probe.From, To: n.stablePodAddress(ctx, probe.From, probe.To), Protocol: probe.Protocol, Timeout: probe.Timeout}
	var outcomes []candidate.Outcome
	controls := n.sendDuringChange(ctx, n.send, direct, func() {
		ginkgo.GinkgoHelper()
		outcomes = n.sendDuringChange(ctx, n.Send, probe, change)
	})
	counted := control.MarkLostSYNsDropped(outcomes, controls)
	for i := range counted {
		if counted[i].Result != outcomes[i].Result {
			n.log.Add(history.Lost{Probe: probe, Start: outcomes[i].Start})
		}
	}
	return counted
}

// stablePodAddress returns the address of a pod that backs no Service, so the check's changes do not affect requests to it. The address has
// the IP family of the parameter like. If possible, the pod is not on the client's node, because most backends are not either.
func (n *Network) stablePodAddress(ctx context.Context, from candidate.Client, like netip.AddrPort) netip.AddrPort {
	ginkgo.GinkgoHelper()
	pod := n.stablePod(ctx, n.otherNode(from))
	if n.controls.StopsAtGateway(ctx, from, pod, topology.FamilyOf(like.Addr())) {
		pod = n.stablePod(ctx, from.Gateway)
	}
	return control.PodAddress(pod, like.Addr())
}

func (n *Network) stablePod(ctx context.Context, node string) candidate.Pod {
	ginkgo.GinkgoHelper()
	n.mu.Lock()
	pod, started := n.controlTargetPods[node]
	n.mu.Unlock()
	if !started {
		pod = n.borrowSharedPod(ctx, node, false)
		n.mu.Lock()
		n.controlTargetPods[node] = pod
		n.mu.Unlock()
	}
	return pod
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
