package kit

import (
	"context"
	"slices"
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
func CaughtUp(ctx context.Context, net *check.Network, clients ...candidate.Client) []check.Case {
	ginkgo.GinkgoHelper()
	defer net.Aside()()
	marker, pod := Unrelated(ctx, net, net.Name("marker"), check.WithPorts(check.Port("tcp", corev1.ProtocolTCP, ExposedPort, check.BackendPort)))
	var cases []check.Case
	for _, c := range clients {
		cases = append(cases, check.Case{From: net.Watcher(ctx, c), To: check.ServiceAddress(marker, ExposedPort), Want: check.AnsweredBy(pod), Shots: 1, Aside: true})
	}
	return cases
}

// Unrelated creates a Service like that of Exposed, for use as a marker, a control or a bystander, and returns it with its only backend.
// It shares neither that backend nor its cluster IP with a Service under test.
func Unrelated(ctx context.Context, net *check.Network, name string, options ...check.ServiceOption) (*corev1.Service, candidate.Pod) {
	ginkgo.GinkgoHelper()
	pod := net.UnrelatedBackend(ctx)
	svc := net.ExposeApart(ctx, func() *corev1.Service { return Exposed(name, append(slices.Clone(options), WithoutSelector())...) })
	net.CreateSlice(ctx, net.Slice(svc, pod))
	return svc, pod
}
