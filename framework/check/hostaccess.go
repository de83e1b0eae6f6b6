package check

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
)

// Most checks send some traffic from the host network. If an implementation declares host-access as served and serves no such
// traffic, only the requirement about that declaration fails, and the checks go on with their other clients.

// hostPath is the key in harness.Memory.UnservedPaths for all traffic from the host network to Services. Its value is false once such traffic has worked.
var hostPath = trafficPath{client: "host"}

var noHostAccessOmission = result.Omission{Reason: "the host network reaches no Service, although host-access is declared as served"}

func hostAccessIsMissing() bool {
	missing, _ := harness.Learned().UnservedPaths.Load(hostPath)
	return missing == true
}

func (n *Network) needsHostAccess(c *Case) bool {
	return c.From.Node != "" && !n.isPodAddress(c.To) && !n.isHTTPRequestToNode(c)
}

// failedWithoutHostAccess reports whether all unmet cases failed because the host network reaches not even a plain Service that pods
// reach. It then records the failure, and the caller repeats the assertion, which skips those cases.
func (n *Network) failedWithoutHostAccess(ctx context.Context, cases []Case, outcomes [][]candidate.Outcome, unmet []int) bool {
	ginkgo.GinkgoHelper()
	if current == nil {
		return false
	}
	for i := range outcomes {
		if n.needsHostAccess(&cases[i]) && slices.ContainsFunc(outcomes[i], isAnsweredByPod) {
			harness.Learned().UnservedPaths.LoadOrStore(hostPath, false)
		}
	}
	if _, known := harness.Learned().UnservedPaths.Load(hostPath); known || slices.Contains(current.requirementsUnderTest(), spec.ProxyHostAccessDeclared) ||
		len(unmet) == 0 || slices.ContainsFunc(unmet, func(i int) bool { return !n.needsHostAccess(&cases[i]) }) {
		return false
	}
	if _, tried := n.triedOptionalPaths.LoadOrStore(hostPath, true); tried {
		return false
	}
	defer n.journal.Aside()()
	var pods []candidate.Pod
	for i := range 2 { // a proxy that reaches only local or only remote endpoints has another bug
		pods = append(pods, n.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: n.Name("plain")}, Node: n.Node(i), AnyName: true}))
	}
	svc := n.createPlainService(ctx, trafficPath{protocol: corev1.ProtocolTCP}, pods)
	control := Case{Aside: true, From: n.ClientPod(ctx, n.Node(0)), To: ServiceAddress(svc.Service, plainPort), Want: AnsweredByEach(pods...)}
	trial := control
	trial.From = Host(n.Node(0))
	const what = "a plain Service is created"
	bound := Bounded(n.Patiently(ConvergenceBound))
	if _, failed, _ := n.await(ctx, what, bound, []Case{control}); failed != nil {
		return false
	}
	seen, failed, relapses := n.await(ctx, what, bound/4, []Case{trial})
	missing := !slices.ContainsFunc(seen[0], isAnsweredByPod)
	harness.Learned().UnservedPaths.Store(hostPath, missing)
	if missing {
		n.failAndContinue(spec.ProxyHostAccessDeclared, nil, what, bound/4, relapses, failed, seen)
	}
	return missing
}
