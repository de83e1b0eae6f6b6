package kit

import (
	"context"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
)

// MissBound is how long a name may stay unknown to those that asked too early, and an address keep its former name. DNS servers of clusters remember both for 30 s at most.
const MissBound = check.ConvergenceBound + 15*time.Second

// CaughtUp are cases that hold when the nodes of the clients have followed all changes so far: a Service that is made now is served. A demand
// that something is not served says little beside a proxy that has not come to it yet.
func CaughtUp(ctx context.Context, net *check.Network, pod candidate.Pod, clients ...candidate.Client) []check.Case {
	ginkgo.GinkgoHelper()
	defer net.Aside()()
	marker := net.ExposeApart(ctx, func() *corev1.Service { return Exposed(net.Name("marker"), WithoutSelector()) })
	net.CreateSlice(ctx, net.Slice(marker, pod))
	var cases []check.Case
	for _, c := range clients {
		cases = append(cases, check.Case{From: net.Watcher(ctx, c), To: check.ServiceAddress(marker, ExposedPort), Want: check.AnsweredBy(pod), Shots: 1, Aside: true})
	}
	return cases
}
