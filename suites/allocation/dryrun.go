package allocation

import (
	"cmp"
	"context"
	"fmt"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
)

var _ = ginkgo.Describe("dry run", func() {
	check.It(spec.AllocDryRunCreateKeepsNothing, "stores no Service and reserves neither the clusterIP nor the nodePort on a dry-run create", check.NodePorts(smallPortRange),
		func(ctx context.Context, cp *check.ControlPlane) {
			port, _ := cp.RequestUnusedNodePort(ctx, func(port int) check.Response {
				return cp.Create(ctx, check.Service("tried", requestingNodePort(port)), check.DryRun())
			})
			ip := freeClusterIP(ctx, cp)
			svc := check.Service("tried", check.WithClusterIP(ip), requestingNodePort(port))
			Expect(retryAcrossServers(check.BeAccepted(), func() check.Response { return cp.Create(ctx, svc, check.DryRun()) })).To(check.BeAccepted())
			Expect(check.StatusCode(cp.Get(ctx, "tried"))).To(Equal(404), "the status code of a GET for a Service created in a dry run")
			Expect(cp.Create(ctx, svc)).To(check.BeAccepted())
		})

	check.It(spec.AllocDryRunCreateKeepsNothing, "leaves a requested clusterIP and a lower-band nodePort free after a dry-run create",
		func(ctx context.Context, cp *check.ControlPlane) {
			var port int
			if cp.Claims(spec.FeatureNodePort) {
				port, _ = cp.RequestUnusedNodePort(ctx, func(port int) check.Response {
					return cp.Create(ctx, check.Service("tried", requestingNodePort(port)), check.DryRun())
				})
			}
			_, a := cp.RequestFreeClusterIP(ctx, cp.PrimaryFamily(), func(ip string) check.Response {
				svc := check.Service("tried", check.WithClusterIP(ip))
				if port != 0 {
					requestingNodePort(port)(svc)
				}
				dryRun := retryAcrossServers(check.BeAccepted(), func() check.Response { return cp.Create(ctx, svc, check.DryRun()) })
				if !dryRun.Accepted() {
					return dryRun
				}
				Expect(check.StatusCode(cp.Get(ctx, "tried"))).To(Equal(404), "the status code of a GET for a Service created in a dry run")
				return cp.Create(ctx, svc)
			})
			Expect(a).To(check.BeAccepted(), "a dry-run create, and then the same create")
		})

	check.It(spec.AllocDryRunCreateKeepsNothing, "consumes no address of a small Service CIDR on repeated dry-run creates", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			for range 6 {
				Expect(cp.Create(ctx, check.Service(cp.Name("tried")), check.DryRun())).To(check.BeAccepted())
			}
			for range 5 {
				Expect(cp.Create(ctx, check.Service(cp.Name("created")))).To(check.BeAccepted())
			}
		})

	check.It(spec.AllocDryRunUpdateKeepsNothing, "neither releases nor allocates a cluster IP on a dry-run change of type",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := createWithStaticIP(ctx, cp, ranges.Primary(cp))
			away := cp.MergePatch(ctx, svc.Name, `{"spec":{"type":"ExternalName","externalName":"example.org"}}`, check.DryRun())
			Expect(away).To(check.BeAccepted())
			expectIPInUseRejected(ctx, cp, svc.Spec.ClusterIP)
			Expect(cp.Get(ctx, svc.Name).Service).To(HaveField("Spec.ClusterIP", svc.Spec.ClusterIP))

			cp.Arrange(ctx, check.Service("alias", check.ExternalName("example.org")))
			_, back := cp.RequestFreeClusterIP(ctx, cp.PrimaryFamily(), func(free string) check.Response {
				back := cp.MergePatch(ctx, "alias", `{"spec":{"type":"ClusterIP","clusterIP":"`+free+`","externalName":null,"ports":[{"port":80}]}}`, check.DryRun())
				if !back.Accepted() {
					return back
				}
				Expect(cp.Get(ctx, "alias").Service).To(HaveField("Spec.Type", corev1.ServiceTypeExternalName))
				return cp.Create(ctx, check.Service("next", check.WithClusterIP(free)))
			})
			Expect(back).To(check.BeAccepted())
		})

	check.It(spec.AllocDryRunUpdateKeepsNothing, "neither releases nor allocates a node port on a dry-run change of type",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := createWithFreeNodePort(ctx, cp)
			Expect(cp.MergePatch(ctx, svc.Name, `{"spec":{"type":"ClusterIP","externalTrafficPolicy":null}}`, check.DryRun())).To(check.BeAccepted())
			Expect(cp.Get(ctx, svc.Name).Service).To(HaveField("Spec.Ports", svc.Spec.Ports))
			Expect(cp.Create(ctx, check.Service("duplicate", requestingNodePort(ranges.NodePorts(svc)[0])))).To(check.BeRefusedNodePort())

			cp.Arrange(ctx, check.Service("internal"))
			// Ignore the response to the dry run, which is tested elsewhere. The port must stay free whether or not it was accepted.
			free, _ := cp.RequestUnusedNodePort(ctx, func(port int) check.Response {
				return cp.MergePatch(ctx, "internal", fmt.Sprintf(`{"spec":{"type":"NodePort","ports":[{"port":80,"nodePort":%d}]}}`, port), check.DryRun())
			})
			Expect(cp.Create(ctx, check.Service("next", requestingNodePort(free)))).To(check.BeAccepted(), "requesting the node port that only a dry run has requested")
		})

	check.It(spec.AllocDryRunDeleteKeepsAddress, "keeps the Service, its cluster IP and its node port on a dry-run delete",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := createWithFreeNodePort(ctx, cp)
			Expect(cp.Delete(ctx, svc.Name, check.DryRun())).To(check.BeAccepted())
			Expect(cp.Get(ctx, svc.Name)).To(check.BeAccepted())
			expectIPInUseRejected(ctx, cp, svc.Spec.ClusterIP)
			Expect(cp.Create(ctx, check.Service("duplicate", requestingNodePort(ranges.NodePorts(svc)[0])))).To(check.BeRefusedNodePort())
		})

	check.It(spec.AllocDryRunOutOfRangeRefused, "rejects a dry-run create with a clusterIP outside the Service CIDR",
		func(ctx context.Context, cp *check.ControlPlane) {
			outside := ranges.Primary(cp).Addr().Prev().String()
			Expect(cp.Create(ctx, check.Service("tried", check.WithClusterIP(outside)), check.DryRun())).To(check.BeRefused())
		})

	check.It(spec.AllocDryRunDuplicateRefused, "rejects a dry-run create with a clusterIP in use",
		func(ctx context.Context, cp *check.ControlPlane) {
			ip := cp.Arrange(ctx, check.Service("taken")).Spec.ClusterIP
			Expect(cp.Create(ctx, check.Service("tried", check.WithClusterIP(ip)), check.DryRun())).To(check.BeRefused())
		})

	check.It(spec.AllocDryRunNodePortInUseRefused, "rejects a dry-run create with a nodePort in use",
		func(ctx context.Context, cp *check.ControlPlane) {
			port := ranges.NodePorts(createWithFreeNodePort(ctx, cp))[0]
			Expect(retryAcrossServers(Not(check.BeAccepted()), func() check.Response {
				return cp.Create(ctx, check.Service("tried", requestingNodePort(port)), check.DryRun())
			})).To(check.BeRefusedNodePort())
		})

	// Clusters with several kube-apiservers are known to fail this check, because each validates a dry run against its own, possibly stale copy of the node
	// ports. They pass the previous check, which needs a rejection from only one server.
	check.It(spec.AllocDryRunNodePortInUseRefused, "rejects a dry-run create with a nodePort in use on every API server",
		func(ctx context.Context, cp *check.ControlPlane) {
			port := ranges.NodePorts(createWithFreeNodePort(ctx, cp))[0]
			for range 2 * maxAPIServers {
				Expect(cp.Create(ctx, check.Service("tried", requestingNodePort(port)), check.DryRun())).To(check.BeRefusedNodePort())
			}
		})

	check.It(spec.AllocDryRunNodePortOutOfRangeRefused, "rejects a dry-run create with a nodePort outside the node port range",
		func(ctx context.Context, cp *check.ControlPlane) {
			first, last := cp.NodePorts()
			outside := cmp.Or(first-1, last+1) // if the range starts at 1, use the port above it, because nodePort 0 means unset
			Expect(cp.Create(ctx, check.Service("tried", requestingNodePort(outside)), check.DryRun())).To(check.BeRefusedNodePort())
		})
})
