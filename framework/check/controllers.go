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
	"github.com/service-conformance/conformance/internal/util/wait"
)

// Converge asserts that the cluster's controllers reconcile a change in time. The parameter what names the change. A busy machine can
// starve controllers and kubelets, so after a timeout Converge creates a minimal pod and Service, and extends the wait by the time that
// the pod takes to appear in an EndpointSlice. On a virtual clock, it advances the clock by bound and evaluates the assertions once.
func (n *Network) Converge(ctx context.Context, what string, bound time.Duration, assertions func(g gomega.Gomega)) {
	ginkgo.GinkgoHelper()
	if n.virtual {
		bound = Bounded(bound)
		n.journal.BeginAttempt(-1, bound) // so that the failure message does not list this pause as a step of the check
		n.Pass(ctx, bound)
		n.journal.EndAttempt()
		if unmet, cases := converge(ctx, what, time.Nanosecond, nil, assertions); unmet != "" {
			for i := range cases {
				cases[i].Waited = bound.Seconds()
			}
			noteCases(cases...)
			ginkgo.Fail(strings.Replace(unmet, "within "+harness.Patiently(time.Nanosecond).String(), "within "+bound.String(), 1))
		}
		return
	}
	if unmet, cases := converge(ctx, what, bound, n, assertions); unmet != "" {
		noteCases(cases...)
		ginkgo.Fail(unmet)
	}
	note(func(l *ledger) { l.converged = true })
}

// controllerLatency returns how long a plain pod takes from its creation until an EndpointSlice lists it as ready. It
// returns zero if that takes longer than bound, which means that the controllers do not work.
func (n *Network) controllerLatency(ctx context.Context, bound time.Duration) time.Duration {
	ginkgo.GinkgoHelper()
	clock, stop := n.clock(ctx)
	defer stop()
	defer n.journal.Aside()()
	name := n.Name("pace")
	svc := n.Expose(ctx, Service(name, WithPorts(Port("", corev1.ProtocolTCP, plainPort, BackendPort))))
	pod := n.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: name}, Node: n.Node(0), Labels: map[string]string{"app": name}})
	r := (&wait.Wait{Limit: bound, Interval: harness.Patiently(pollInterval)}).Until(clock, func(bool) bool {
		found, err := n.Client().DiscoveryV1().EndpointSlices(n.Namespace()).List(ctx, metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=" + svc.Name})
		Must(err)
		return listsPodAsReady(found.Items, pod)
	})
	if !r.Met {
		Record("pace", "the controllers did not reconcile a baseline pod and Service within %.0f s either", bound.Seconds())
		return 0
	}
	Record("pace", "the controllers reconciled a baseline pod and Service %.1f s after their creation", r.Took.Seconds())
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
