package check

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/result/gomegatext"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/wait"
)

const (
	pollInterval = 20 * time.Millisecond
	// simulatedConvergeLimit is the most real time that Converge waits for a simulated implementation, which applies changes at once.
	simulatedConvergeLimit = 2 * time.Second
)

// clock returns the clock of the implementation under test, which may be virtual, and a function that releases it.
func (n *Network) clock(ctx context.Context) (wait.Clock, func()) {
	sleep := func(d time.Duration) {
		Must(n.plane.Pass(ctx, d))
		n.virtualElapsed.Add(int64(d))
		n.log.Add(history.Interval(d))
	}
	if n.virtual {
		return &wait.Virtual{Advance: sleep}, func() {}
	}
	watch := wait.StartStopwatch(sleep)
	return watch, watch.Stop
}

// Now returns the time on the implementation's clock, which may be virtual. Only the difference between two results is meaningful.
func (n *Network) Now() time.Time {
	if n.virtual {
		return time.Unix(0, n.virtualElapsed.Load())
	}
	return time.Now()
}

func (n *Network) waitUntil(ctx context.Context, w wait.Wait, sample func() bool) wait.Result {
	clock, stop := n.clock(ctx)
	defer stop()
	w.Interval = n.Patiently(pollInterval)
	return w.Until(clock, func(bool) bool { return sample() })
}

// Poll reports whether a condition becomes true in time. The limit is on the implementation's clock, and is multiplied by
// the timeout factor (candidate.Description.Patience). Poll asserts nothing.
func (n *Network) Poll(ctx context.Context, within time.Duration, condition func() bool) bool {
	return n.waitUntil(ctx, wait.Wait{Limit: Bounded(n.Patiently(within))}, condition).Met
}

// Converge polls until the assertions made with g hold, and records how long that took, labeled with the parameter what. It fails the
// check if they do not hold within the limit, multiplied by the timeout factor. Time in which this process was stalled does not
// count. If the API server failed to complete reads meanwhile, the check is inconclusive instead.
func Converge(ctx context.Context, what string, within time.Duration, assertions func(g gomega.Gomega)) {
	ginkgo.GinkgoHelper()
	if unmet, cases := converge(ctx, what, within, nil, assertions); unmet != "" {
		for i := range cases {
			cases[i].Step = "waited for: " + cases[i].Step
		}
		state.NoteCases(cases...)
		ginkgo.Fail(unmet)
	}
}

// converge implements Converge, and returns its failure message, or "" on success. n is non-nil when waiting for the cluster's
// controllers. Reads from the API server are consistent, so one successful poll is enough.
func converge(ctx context.Context, what string, within time.Duration, n *Network, assertions func(g gomega.Gomega)) (unmet string, cases []verdict.Case) {
	ginkgo.GinkgoHelper()
	limit := Bounded(harness.Patiently(within))
	w := wait.Wait{Limit: limit, Interval: harness.Patiently(pollInterval), MaxPause: 5 * harness.Patiently(pollInterval)}
	if harness.OnVirtualClock() {
		w = wait.Wait{Limit: min(limit, simulatedConvergeLimit), Interval: 100 * time.Microsecond, MaxPause: 3 * time.Millisecond}
	}
	var last *failedAssertion
	samples, controllers := 0, n != nil
	attempt := polled(func(g gomega.Gomega) {
		last, samples = nil, samples+1
		assertions(&recordingGomega{g, &last})
	}, limit)
	if n != nil && state.MayStopAtKnownFailure(within) {
		w.Known = func() bool { return last != nil && state.OnlyKnownFailures(last.toCase(what)) }
	}
	givenUp, timedOut := transport.RetriedReadCount.Load(), BeginWait()
	w.Extend = func(time.Duration) (more time.Duration) {
		if count := transport.RetriedReadCount.Load() - givenUp; count > 0 {
			Abort("the API server failed to complete %d read requests during the wait; %s", count, gomegatext.Plain(unmet))
		}
		// A virtual clock may advance only when polled, and a busy machine polls less often. So wait until half the usual number of polls is done.
		if harness.OnVirtualClock() && !controllers && samples < int(w.Limit/(2*w.MaxPause)) {
			return w.Interval
		}
		if n != nil {
			more, n = n.controllerLatency(ctx, controlWaitFactor*limit), nil
		}
		return more
	}
	watch := wait.StartStopwatch(func(d time.Duration) {
		time.Sleep(d)
		Must(ctx.Err())
	})
	defer watch.Stop()
	g := gomega.NewGomega(func(message string, _ ...int) { unmet = message })
	// w.Until does the polling. Eventually makes a single attempt, which ends at the first failed assertion.
	r := w.Until(watch, func(bool) bool {
		return g.Eventually(attempt).WithTimeout(0).WithPolling(time.Hour).Should(gomega.Succeed(), "%s: not met within %s", what, limit)
	})
	if r.Met {
		Asserted()
		state.RecordConvergence(what, r.Took)
		return "", nil
	}
	timedOut(gomegatext.Plain(unmet))
	if r.Limit < w.Limit {
		limit = r.Limit
	}
	if last != nil {
		cases = append(cases, last.toCase(what))
		cases[0].Waited = limit.Seconds()
	}
	return unmet, cases
}

// Converge asserts that the cluster's controllers reconcile a change in time. The parameter what names the change. A busy machine can
// starve controllers and kubelets, so after a timeout Converge creates a minimal pod and Service, and extends the wait by the time that
// the pod takes to appear in an EndpointSlice. On a virtual clock, it advances the clock by bound and evaluates the assertions once.
func (n *Network) Converge(ctx context.Context, what string, bound time.Duration, assertions func(g gomega.Gomega)) {
	ginkgo.GinkgoHelper()
	if n.virtual {
		bound = Bounded(bound)
		n.log.Retrying(bound)(func() { n.Pass(ctx, bound) }) // so that the failure message does not list this pause as a step of the check
		if unmet, cases := converge(ctx, what, time.Nanosecond, nil, assertions); unmet != "" {
			for i := range cases {
				cases[i].Waited = bound.Seconds()
			}
			state.NoteCases(cases...)
			ginkgo.Fail(strings.Replace(unmet, "within "+harness.Patiently(time.Nanosecond).String(), "within "+bound.String(), 1))
		}
		return
	}
	if unmet, cases := converge(ctx, what, bound, n, assertions); unmet != "" {
		state.NoteCases(cases...)
		ginkgo.Fail(unmet)
	}
	state.NoteConverged()
}

// controllerLatency returns how long a plain pod takes from its creation until an EndpointSlice lists it as ready. It
// returns zero if that takes longer than bound, which means that the controllers do not work.
func (n *Network) controllerLatency(ctx context.Context, bound time.Duration) time.Duration {
	ginkgo.GinkgoHelper()
	clock, stop := n.clock(ctx)
	defer stop()
	defer n.log.Aside()()
	name := n.Name("pace")
	svc := n.Expose(ctx, Service(name, WithPorts(Port("", corev1.ProtocolTCP, plainPort, BackendPort))))
	pod := n.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: name}, Node: n.Node(0), Labels: map[string]string{"app": name}})
	r := (&wait.Wait{Limit: bound, Interval: harness.Patiently(pollInterval)}).Until(clock, func(bool) bool {
		ofService := metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=" + svc.Name}
		found, err := n.Client().DiscoveryV1().EndpointSlices(n.Namespace()).List(ctx, ofService)
		Must(err)
		return listsPodAsReady(found.Items, pod)
	})
	if !r.Met {
		Record("pace", "the controllers did not reconcile a control pod and Service within %.0f s either", bound.Seconds())
		return 0
	}
	Record("pace", "the controllers reconciled a control pod and Service %.1f s after their creation", r.Took.Seconds())
	return r.Took
}

func listsPodAsReady(found []discoveryv1.EndpointSlice, pod candidate.Pod) bool {
	return slices.ContainsFunc(found, func(s discoveryv1.EndpointSlice) bool {
		return slices.ContainsFunc(s.Endpoints, func(e discoveryv1.Endpoint) bool {
			return e.Conditions.Ready != nil && *e.Conditions.Ready && slices.ContainsFunc(pod.Addresses, func(a netip.Addr) bool {
				return slices.Contains(e.Addresses, a.String())
			})
		})
	})
}
