package kit

import (
	"context"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
)

// MissBound is how long to wait for DNS to drop a negative answer or an outdated PTR record. Cluster DNS servers cache both for at most 30 s.
const MissBound = check.ConvergenceBound + 15*time.Second

// CaughtUp creates a marker Service, and returns cases that pass once the clients' nodes serve that Service, and so have applied
// all earlier changes. Without these cases, expecting no response proves little, because the proxy may just be lagging.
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
