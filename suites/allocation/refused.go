package allocation

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
)

// invalidCreateCases lists Service changes that make a create fail for a reason other than its cluster IP.
var invalidCreateCases = []struct {
	name          string
	mutate        check.ServiceOption
	wantRejection func() OmegaMatcher
}{
	{"a node port that is out of range", requestingNodePort(80), check.BeRefusedNodePort},
	{"an invalid port", check.WithPorts(check.Port("", corev1.ProtocolTCP, 70000, 0)), check.BeRefused},
	{"an unsupported sessionAffinity value", check.With(func(s *corev1.Service) { s.Spec.SessionAffinity = "Never" }), check.BeRefused},
	{"an invalid name", check.With(func(s *corev1.Service) { s.Name = "-" + s.Name }), check.BeRefused},
	{"a name that is already in use", check.With(func(s *corev1.Service) { s.Name = "exists" }), check.BeRefused},
	{"a namespace that does not exist", check.InNamespace("conformance-no-such-namespace"), check.BeRefused},
}

var _ = ginkgo.Describe("refused creates", func() {
	check.It(spec.AllocRefusedCreateLeaksNothing, "leaves the requested clusterIP free when a create is rejected",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("exists"))
			for _, r := range invalidCreateCases {
				_, a := cp.RequestFreeClusterIP(ctx, cp.PrimaryFamily(), func(ip string) check.Response {
					Expect(cp.Create(ctx, check.Service(cp.Name("refused"), check.WithClusterIP(ip), r.mutate))).To(r.wantRejection(), r.name)
					return cp.Create(ctx, check.Service(cp.Name("next"), check.WithClusterIP(ip)))
				})
				Expect(a).To(check.BeAccepted(), "after a create was rejected because of %s", r.name)
			}
		})

	check.It(spec.AllocRefusedCreateLeaksNothing, "leaks no dynamically allocated cluster IP when a create is rejected", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("exists"))
			for _, r := range invalidCreateCases {
				// Retry, because the CIDR looks full to a server that has not yet seen the earlier rejected creates release their addresses.
				svc := check.Service(cp.Name("refused"), r.mutate)
				Expect(retryAcrossServers(Or(check.BeAccepted(), r.wantRejection()), func() check.Response { return cp.Create(ctx, svc) })).To(r.wantRejection(), r.name)
			}
			check.Converge(ctx, "allocation of all five addresses", dynamicReuseTimeout, func(g Gomega) {
				for len(cp.List(ctx)) < 5 {
					g.Expect(cp.Create(ctx, check.Service(cp.Name("next")))).To(check.BeAccepted())
				}
			})
		})

	check.It(spec.AllocRefusedCreateLeaksNothing, "stores no Service when a create is rejected for its clusterIP",
		func(ctx context.Context, cp *check.ControlPlane) {
			ip := cp.Arrange(ctx, check.Service("taken")).Spec.ClusterIP
			Expect(cp.Create(ctx, check.Service("duplicate", check.WithClusterIP(ip)))).To(check.BeRefused())
			Expect(check.StatusCode(cp.Get(ctx, "duplicate"))).To(Equal(404), "the status code of a GET for the rejected Service")
			Expect(cp.Get(ctx, "taken").Service).To(HaveField("Spec.ClusterIP", ip), "the cluster IP of the existing Service")
			beyond := check.BandsOf(ranges.Primary(cp)).Network
			Expect(cp.Create(ctx, check.Service("beyond", check.WithClusterIP(beyond.String())))).To(check.BeRefused())
			Expect(check.StatusCode(cp.Get(ctx, "beyond"))).To(Equal(404), "the status code of a GET for the Service rejected for requesting the network address")
		})

	check.It(spec.AllocRefusedCreateLeaksNothing, "keeps a cluster IP allocated to its Service after rejecting other requests for it",
		func(ctx context.Context, cp *check.ControlPlane) {
			ip := cp.Arrange(ctx, check.Service("taken")).Spec.ClusterIP
			for range 3 {
				expectIPInUseRejected(ctx, cp, ip)
			}
		})
})
