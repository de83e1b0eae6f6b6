package check_test

import (
	"context"
	"fmt"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// The expected result of a Case is a Want. Network.Expect sends Want.Shots requests, and passes their outcomes to Want.Met.
func Example() {
	a, b := candidate.Pod{PodName: candidate.PodName{Name: "a"}}, candidate.Pod{PodName: candidate.PodName{Name: "b"}}
	onlyA := []candidate.Outcome{{Result: candidate.Answered, Pod: a.PodName}}
	for _, want := range []check.Want{check.AnsweredBy(a, b), check.AnsweredByEach(a, b), check.Dropped()} {
		fmt.Printf("%s (sample of %d): met is %t if only a answers\n", want.Text, want.Shots, want.Met(onlyA))
	}
	// Output:
	// answered by a or b (sample of 3): met is true if only a answers
	// answered by each of a, b (sample of 31): met is false if only a answers
	// no answer (dropped) (sample of 1): met is false if only a answers
}

// A suite declares its checks at package level, with `var _ = ginkgo.Describe(...)`. Package gotest runs them from a Go test.
func ExampleIt() {
	ginkgo.Describe("a ClusterIP Service", func() {
		check.It(spec.AllocDynamicAssigned, "gets a cluster IP", func(ctx context.Context, cp *check.ControlPlane) {
			response := cp.Create(ctx, check.Service("web"))
			gomega.Expect(response).To(check.BeAccepted())
			gomega.Expect(check.Field(response.Service, "spec.clusterIP")).NotTo(gomega.BeEmpty())
		})

		check.It(spec.ProxyClusterIPReachable, "forwards to every backend", func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "web", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, check.Service("web", check.WithPorts(check.Port("http", "TCP", 80, check.BackendPort))))
			net.Expect(ctx, "the Service is created", check.Case{
				From: net.ClientPod(ctx, net.Node(0)), To: check.ServiceAddress(svc, 80), Want: check.AnsweredByEach(pods...),
			})
		})
	})
}
