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
	// minOverhead is the least time that the check itself has needed to switch the endpoint (one probe plus one API request).
	minOverhead time.Duration
}

// changeEffectWindow is the interval in which a change took effect on a node, on the clock of the implementation under test.
type changeEffectWindow struct{ earliest, latest time.Time }

func createSwitchableServiceAndWait(ctx context.Context, net *check.Network, name string, nodes ...string) *switchableService {
	ginkgo.GinkgoHelper()
	s := createSwitchableService(ctx, net, name)
	var cases []check.Case
	for _, node := range nodes {
		cases = append(cases, s.currentEndpointCase(node))
	}
	net.Expect(ctx, "the Service "+name+" is created", cases...)
	return s
}

// createSwitchableService creates the Service, its two pods and its EndpointSlice. It does not wait for any node to serve the Service.
func createSwitchableService(ctx context.Context, net *check.Network, name string) *switchableService {
	ginkgo.GinkgoHelper()
	s := &switchableService{net: net, pods: net.Backends(ctx, name, net.Node(0), net.Node(1)), minOverhead: time.Hour}
	port := check.Port("tcp", corev1.ProtocolTCP, kit.ExposedPort, check.BackendPort)
	s.svc = net.Expose(ctx, check.Service(name, kit.WithoutSelector(), check.WithPorts(port)))
	s.slice = net.CreateSlice(ctx, net.Slice(s.svc, s.pods[0]))
	return s
}

// currentEndpointCase returns a case that connects from node to the cluster IP, and expects a response from the current endpoint.
func (s *switchableService) currentEndpointCase(node string) check.Case {
	return check.Case{From: check.Host(node), To: check.ServiceAddress(s.svc, kit.ExposedPort), Want: check.AnsweredBy(s.pods[0])}
}

// switchEndpoint updates the EndpointSlice to list the other pod.
func (s *switchableService) switchEndpoint(ctx context.Context) {
	ginkgo.GinkgoHelper()
	slices.Reverse(s.pods)
	s.slice.Endpoints = s.net.Slice(s.svc, s.pods[0]).Endpoints
	s.slice = s.net.UpdateSlice(ctx, s.slice)
}

// pendingChange is an endpoint change that has not yet been seen to take effect on a node.
type pendingChange struct {
	*switchableService
	node             string
	timeout          time.Duration
	acceptedAt       time.Time         // when the API server accepted the change
	lastStaleOutcome candidate.Outcome // the last probe that was sent before the change took effect
}

// probe returns a probe that shows which endpoint the node uses.
func (w *pendingChange) probe() candidate.Probe {
	return candidate.Probe{From: check.Host(w.node), To: check.ServiceAddress(w.svc, kit.ExposedPort), Protocol: corev1.ProtocolTCP}
}

// startChange switches the endpoint without waiting for the effect. The given node must apply the returned change within the timeout.
func (s *switchableService) startChange(ctx context.Context, node string, timeout time.Duration) *pendingChange {
	ginkgo.GinkgoHelper()
	begun, w := time.Now(), &pendingChange{switchableService: s, node: node, timeout: check.Bounded(s.net.Patiently(timeout))}
	w.lastStaleOutcome = s.net.Send(ctx, w.probe())[0][0]
	s.switchEndpoint(ctx)
	took := time.Since(begun)
	s.minOverhead = min(s.minOverhead, took)
	w.acceptedAt = w.lastStaleOutcome.Start.Add(took) // convert to the clock of the implementation under test, which may be simulated
	return w
}

// pollChanges probes each change once, and returns when each took effect, or nil if it is still pending. An overdue change fails the check.
func pollChanges(ctx context.Context, net *check.Network, changes []*pendingChange) []*changeEffectWindow {
	ginkgo.GinkgoHelper()
	var probes []candidate.Probe
	for _, w := range changes {
		probes = append(probes, w.probe())
	}
	found := make([]*changeEffectWindow, len(changes))
	for i, seen := range net.Send(ctx, probes...) {
		w, now := changes[i], seen[0] //nolint:gosec // a probe for each change
		at := now.Start.Add(now.Duration)
		if now.Result == candidate.Answered && now.Pod == w.pods[0].PodName {
			found[i] = &changeEffectWindow{w.lastStaleOutcome.Start, at}
			continue
		}
		if late := at.Sub(w.acceptedAt); late > w.timeout {
			check.As("connections from node %s to Service %s", w.node, w.svc.Name).After("the endpoint was replaced").
				Expected("the new endpoint answers within %s", w.timeout).Observed("it does not after %s", late).Fail(fmt.Sprintf(
				"the endpoint of Service %s was replaced, but %s later connections from node %s still do not reach the new endpoint (%s)", w.svc.Name, late, w.node, now.Result))
		}
		if now.Result == candidate.Answered { // only an answer from the old pod proves that the change was still pending; a lost probe does not
			w.lastStaleOutcome = now
		}
	}
	return found
}

// switchEndpointAndWait switches the endpoint and waits until the node uses the new pod. The check fails if that takes longer than timeout.
func (s *switchableService) switchEndpointAndWait(ctx context.Context, node string, timeout time.Duration) {
	ginkgo.GinkgoHelper()
	change := []*pendingChange{s.startChange(ctx, node, timeout)}
	for pollChanges(ctx, s.net, change)[0] == nil {
		s.net.Pass(ctx, pollInterval)
	}
}

// endpointChangeSeries is a series of changes to one Service, each made after the previous change has taken effect on a node.
type endpointChangeSeries struct {
	*switchableService
	node        string
	changeCount int // how many intervals to measure; the series makes one more change than this
	timeout     time.Duration
	// stopEarly, if set, is called with each new entry of syncIntervals. The series ends if it returns true.
	stopEarly     func(gap time.Duration) bool
	syncIntervals []time.Duration // upper bounds on the time between the syncs of consecutive changes
}

// measureSyncIntervals makes one endpoint change, then the given number more. It returns upper bounds on the time between the node's syncs.
func (s *switchableService) measureSyncIntervals(ctx context.Context, node string, changes int, timeout time.Duration) []time.Duration {
	ginkgo.GinkgoHelper()
	p := &endpointChangeSeries{switchableService: s, node: node, changeCount: changes, timeout: timeout}
	runChangeSeriesConcurrently(ctx, s.net, p)
	return p.syncIntervals
}

// runChangeSeriesConcurrently runs several series of endpoint changes at the same time, and fills in the syncIntervals of each.
func runChangeSeriesConcurrently(ctx context.Context, net *check.Network, series ...*endpointChangeSeries) {
	ginkgo.GinkgoHelper()
	running, last := slices.Clone(series), map[*endpointChangeSeries]*changeEffectWindow{}
	var changes []*pendingChange
	for _, p := range running {
		changes = append(changes, p.startChange(ctx, p.node, p.timeout))
	}
	for len(running) > 0 {
		var left []*endpointChangeSeries
		var next []*pendingChange
		for i, at := range pollChanges(ctx, net, changes) {
			p, change := running[i], changes[i]
			if at != nil {
				if before := last[p]; before != nil {
					p.syncIntervals = append(p.syncIntervals, at.latest.Sub(before.earliest))
				}
				last[p] = at
				if len(p.syncIntervals) == p.changeCount || p.stopEarly != nil && len(p.syncIntervals) > 0 && p.stopEarly(p.syncIntervals[len(p.syncIntervals)-1]) {
					continue
				}
				change = p.startChange(ctx, p.node, p.timeout)
			}
			left, next = append(left, p), append(next, change)
		}
		running, changes = left, next
		if len(running) > 0 {
			net.Pass(ctx, pollInterval)
		}
	}
	for _, p := range series {
		check.Record(fmt.Sprintf("intervals between changes taking effect on %s, each made after the previous one took effect", p.node), "%v", p.syncIntervals)
	}
}

// abortIfMachineTooSlow ends the check as inconclusive if a slow machine, rather than a proxy that waits, could explain the measured gaps between syncs.
// That is so if the shortest gap, minus the check's own overhead and the mean sync time between the two metrics snapshots, is less than minDelay.
func (s *switchableService) abortIfMachineTooSlow(before, after *metricsSnapshot, gaps []time.Duration, minDelay time.Duration) {
	ginkgo.GinkgoHelper()
	syncs := after.sumSamples(syncDurationMetric+"_count") - before.sumSamples(syncDurationMetric+"_count")
	took := after.sumSamples(syncDurationMetric+"_sum") - before.sumSamples(syncDurationMetric+"_sum")
	mean := time.Duration(0)
	if syncs > 0 {
		mean = time.Duration(took / syncs * float64(time.Second))
	}
	if slices.Min(gaps)-s.minOverhead-mean < minDelay {
		check.TooSlow("the machine is too slow for this check: a sync takes %s on average, and making and observing a change takes at least %s", mean, s.minOverhead)
	}
}
