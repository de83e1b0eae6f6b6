package modes

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

const pollInterval = 20 * time.Millisecond

// switchableService is a Service with one endpoint, which a check switches between two pods.
type switchableService struct {
	net   *check.Network
	pods  []candidate.Pod
	svc   *corev1.Service
	slice *discoveryv1.EndpointSlice
	// cost is the shortest time that the check itself has needed for a change: one probe and one API request.
	cost time.Duration
}

// arrival bounds when a change took effect on a node, on the candidate's clock: later than after, and no later than before.
type arrival struct{ after, before time.Time }

// newServedSwitchable creates a switchableService, and waits until the nodes serve it.
func newServedSwitchable(ctx context.Context, net *check.Network, name string, nodes ...string) *switchableService {
	ginkgo.GinkgoHelper()
	s := newSwitchable(ctx, net, name)
	var cases []check.Case
	for _, node := range nodes {
		cases = append(cases, s.call(node))
	}
	net.Expect(ctx, "the Service "+name+" is created", cases...)
	return s
}

// newSwitchable creates a switchableService without waiting.
func newSwitchable(ctx context.Context, net *check.Network, name string) *switchableService {
	ginkgo.GinkgoHelper()
	s := &switchableService{net: net, pods: net.Backends(ctx, name, net.Node(0), net.Node(1)), cost: time.Hour}
	port := check.Port("tcp", corev1.ProtocolTCP, kit.ExposedPort, check.BackendPort)
	s.svc = net.Expose(ctx, check.Service(name, kit.WithoutSelector(), check.WithPorts(port)))
	s.slice = net.CreateSlice(ctx, net.Slice(s.svc, s.pods[0]))
	return s
}

// call returns a case from the node that expects the current endpoint to answer.
func (s *switchableService) call(node string) check.Case {
	return check.Case{From: check.Host(node), To: check.ServiceAddress(s.svc, kit.ExposedPort), Want: check.AnsweredBy(s.pods[0])}
}

// change switches the endpoint to the other pod.
func (s *switchableService) change(ctx context.Context) {
	ginkgo.GinkgoHelper()
	slices.Reverse(s.pods)
	s.slice.Endpoints = s.net.Slice(s.svc, s.pods[0]).Endpoints
	s.slice = s.net.UpdateSlice(ctx, s.slice)
}

// pendingChange is an endpoint change that has not yet been seen to take effect on a node.
type pendingChange struct {
	*switchableService
	node   string
	within time.Duration
	start  time.Time         // when the change was accepted
	last   candidate.Outcome // the last probe that did not see the change
}

// probe returns a probe that shows which endpoint the node uses.
func (w *pendingChange) probe() candidate.Probe {
	return candidate.Probe{From: check.Host(w.node), To: check.ServiceAddress(w.svc, kit.ExposedPort), Protocol: corev1.ProtocolTCP}
}

// startChange switches the endpoint. The node has to apply that change within the given time.
func (s *switchableService) startChange(ctx context.Context, node string, within time.Duration) *pendingChange {
	ginkgo.GinkgoHelper()
	begun, w := time.Now(), &pendingChange{switchableService: s, node: node, within: check.Bounded(s.net.Patiently(within))}
	w.last = s.net.Send(ctx, w.probe())[0][0]
	s.change(ctx)
	took := time.Since(begun)
	s.cost = min(s.cost, took)
	w.start = w.last.Start.Add(took) // on the candidate's clock
	return w
}

// pollChanges probes each change once, and returns when it took effect, or nil if it is still pending. A late change fails the check.
func pollChanges(ctx context.Context, net *check.Network, changes []*pendingChange) []*arrival {
	ginkgo.GinkgoHelper()
	var probes []candidate.Probe
	for _, w := range changes {
		probes = append(probes, w.probe())
	}
	found := make([]*arrival, len(changes))
	for i, seen := range net.Send(ctx, probes...) {
		w, now := changes[i], seen[0] //nolint:gosec // a probe for each change
		at := now.Start.Add(now.Duration)
		if now.Result == candidate.Answered && now.Pod == w.pods[0].PodName {
			found[i] = &arrival{w.last.Start, at}
			continue
		}
		if late := at.Sub(w.start); late > w.within {
			check.As("connections from node %s to Service %s", w.node, w.svc.Name).After("the endpoint was replaced").
				Expected("the new endpoint answers within %s", w.within).Observed("it does not after %s", late).Fail(fmt.Sprintf(
				"the endpoint of Service %s was replaced, but %s later connections from node %s still do not reach the new endpoint (%s)", w.svc.Name, late, w.node, now.Result))
		}
		if now.Result == candidate.Answered { // a lost probe does not prove that the change was still pending
			w.last = now
		}
	}
	return found
}

// changeAndWait switches the endpoint and waits until the node uses the new one. The check fails if that takes longer than within.
func (s *switchableService) changeAndWait(ctx context.Context, node string, within time.Duration) {
	ginkgo.GinkgoHelper()
	change := []*pendingChange{s.startChange(ctx, node, within)}
	for pollChanges(ctx, s.net, change)[0] == nil {
		s.net.Pass(ctx, pollInterval)
	}
}

// changeSeries is a series of changes to one Service, each made when the previous one has taken effect on a node.
type changeSeries struct {
	*switchableService
	node    string
	changes int // the number of changes after the first
	within  time.Duration
	// enough, if set, ends the series early by returning true for the latest gap.
	enough func(gap time.Duration) bool
	gaps   []time.Duration // upper bounds on the time between the syncs of consecutive changes
}

// runSeries runs one changeSeries and returns its gaps.
func (s *switchableService) runSeries(ctx context.Context, node string, changes int, within time.Duration) []time.Duration {
	ginkgo.GinkgoHelper()
	p := &changeSeries{switchableService: s, node: node, changes: changes, within: within}
	runAllSeries(ctx, s.net, p)
	return p.gaps
}

// runAllSeries runs several series of changes side by side.
func runAllSeries(ctx context.Context, net *check.Network, series ...*changeSeries) {
	ginkgo.GinkgoHelper()
	running, last := slices.Clone(series), map[*changeSeries]*arrival{}
	var changes []*pendingChange
	for _, p := range running {
		changes = append(changes, p.startChange(ctx, p.node, p.within))
	}
	for len(running) > 0 {
		var left []*changeSeries
		var next []*pendingChange
		for i, at := range pollChanges(ctx, net, changes) {
			p, change := running[i], changes[i]
			if at != nil {
				if before := last[p]; before != nil {
					p.gaps = append(p.gaps, at.before.Sub(before.after))
				}
				last[p] = at
				if len(p.gaps) == p.changes || p.enough != nil && len(p.gaps) > 0 && p.enough(p.gaps[len(p.gaps)-1]) {
					continue
				}
				change = p.startChange(ctx, p.node, p.within)
			}
			left, next = append(left, p), append(next, change)
		}
		running, changes = left, next
		if len(running) > 0 {
			net.Pass(ctx, pollInterval)
		}
	}
	for _, p := range series {
		check.Record(fmt.Sprintf("intervals between changes taking effect on %s, each made after the previous one took effect", p.node), "%v", p.gaps)
	}
}

// abortIfTooSlow ends the check as unknown unless the shortest gap, less the time for a sync, a request and a probe, is
// at least wait. On a machine that slow, a proxy that waits cannot be told from one that is busy.
func (s *switchableService) abortIfTooSlow(before, after *metrics, gaps []time.Duration, wait time.Duration) {
	ginkgo.GinkgoHelper()
	syncs := after.total(syncDuration+"_count") - before.total(syncDuration+"_count")
	took := after.total(syncDuration+"_sum") - before.total(syncDuration+"_sum")
	mean := time.Duration(0)
	if syncs > 0 {
		mean = time.Duration(took / syncs * float64(time.Second))
	}
	if slices.Min(gaps)-s.cost-mean < wait {
		check.TooSlow("the machine is too slow for this check: a sync takes %s on average, and making and observing a change takes at least %s", mean, s.cost)
	}
}
