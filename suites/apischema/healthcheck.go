package apischema

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// withHealthCheckPort makes the Service a LoadBalancer with externalTrafficPolicy Local, which needs a health check
// node port. If port is 0, the server allocates it.
func withHealthCheckPort(port int32) check.ServiceOption {
	return check.With(func(s *corev1.Service) {
		asLoadBalancer()(s)
		s.Spec.ExternalTrafficPolicy, s.Spec.HealthCheckNodePort = externalPolicyLocal, port
	})
}

// expectHealthCheckPort asserts that the Service has a healthCheckNodePort in the node port range that no other Service can get.
func expectHealthCheckPort(ctx context.Context, cp *check.ControlPlane, a check.Response, when string) {
	ginkgo.GinkgoHelper()
	Expect(a).To(check.BeAccepted(), when)
	first, last := cp.NodePorts()
	Expect(check.Field(a.Service, "spec.healthCheckNodePort")).To(And(BeNumerically(">=", first), BeNumerically("<=", last)), when)
	expectNodePortInUse(ctx, cp, a.Service.Spec.HealthCheckNodePort, "it is a health check node port: "+when)
}

// updatesClearingHealthCheck are the updates after which a Service no longer needs its health check node port.
var updatesClearingHealthCheck = []struct{ description, patch string }{
	{"to externalTrafficPolicy Cluster", `{"spec":{"externalTrafficPolicy":"Cluster"}}`},
	{"to type NodePort", `{"spec":{"type":"NodePort"}}`},
}

var variantsWithoutHealthCheck = []serviceVariant{
	{description: "type ClusterIP", option: check.OfType(corev1.ServiceTypeClusterIP)},
	{description: "type ClusterIP with external IPs and policy Local", versionRange: externalIPPolicyVersions, option: check.With(func(s *corev1.Service) {
		s.Spec.ExternalIPs, s.Spec.ExternalTrafficPolicy = []string{"192.0.2.10"}, externalPolicyLocal
	})},
	{description: "type NodePort with policy Local", option: check.With(func(s *corev1.Service) {
		s.Spec.Type, s.Spec.ExternalTrafficPolicy = corev1.ServiceTypeNodePort, externalPolicyLocal
	})},
	{description: "type LoadBalancer with policy Cluster", option: asLoadBalancer()},
}

var _ = ginkgo.Describe("the health check node port", func() {
	check.It(spec.APIHealthCheckNodePortApplies, "leaves healthCheckNodePort unset except on a LoadBalancer with externalTrafficPolicy Local", func(ctx context.Context, cp *check.ControlPlane) {
		for _, c := range supportedVariants(cp, variantsWithoutHealthCheck) {
			a := cp.Create(ctx, check.Service(cp.Name("unchecked"), c.option))
			Expect(a).To(check.BeAccepted(), c.description)
			Expect(check.Field(a.Service, "spec.healthCheckNodePort")).To(BeZero(), c.description)
		}
	})

	check.It(spec.APIHealthCheckNodePortApplies, "sets healthCheckNodePort on a LoadBalancer Service with externalTrafficPolicy Local", func(ctx context.Context, cp *check.ControlPlane) {
		Expect(check.Field(cp.Arrange(ctx, check.Service("checked", withHealthCheckPort(0))), "spec.healthCheckNodePort")).NotTo(BeZero())
	})

	check.It(spec.APIHealthCheckNodePortAssigned, "allocates a healthCheckNodePort from the node port range to a new Service that needs one", func(ctx context.Context, cp *check.ControlPlane) {
		expectHealthCheckPort(ctx, cp, cp.Create(ctx, check.Service("checked", withHealthCheckPort(0))), "with node ports")
		expectHealthCheckPort(ctx, cp, cp.Create(ctx, check.Service("portless", withHealthCheckPort(0), withAllocateNodePorts(false))), "without node ports")
	})

	check.It(spec.APIHealthCheckNodePortAssigned, "allocates a healthCheckNodePort when an update of type or externalTrafficPolicy requires one", func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("policy", asLoadBalancer()))
		expectHealthCheckPort(ctx, cp, cp.MergePatch(ctx, "policy", `{"spec":{"externalTrafficPolicy":"Local"}}`), "after a change of externalTrafficPolicy")
		cp.Arrange(ctx, check.Service("type"))
		expectHealthCheckPort(ctx, cp, cp.Update(ctx, check.Service("type", withHealthCheckPort(0))), "after a type change")
	})

	check.It(spec.APIHealthCheckNodePortChosen, "assigns the healthCheckNodePort that the client requests", func(ctx context.Context, cp *check.ControlPlane) {
		port := cp.FreeNodePorts(ctx, 1)[0]
		a := cp.Create(ctx, check.Service("checked", withHealthCheckPort(port)))
		expectHealthCheckPort(ctx, cp, a, "requested explicitly")
		Expect(check.Field(a.Service, "spec.healthCheckNodePort")).To(Equal(port))
	})

	check.It(spec.APIHealthCheckNodePortOutOfRange, "rejects a healthCheckNodePort outside the node port range", func(ctx context.Context, cp *check.ControlPlane) {
		for _, port := range outOfRangeNodePorts(cp) {
			svc := check.Service(cp.Name("outside"), withHealthCheckPort(port))
			Expect(cp.Create(ctx, svc)).To(check.BeRefusedNodePort(), "healthCheckNodePort %d", port)
			cp.NotStored(ctx, svc.Name)
		}
	})

	check.It(spec.APIHealthCheckNodePortClientError, "returns a client error for a healthCheckNodePort outside the node port range", func(ctx context.Context, cp *check.ControlPlane) {
		for _, port := range outOfRangeNodePorts(cp) {
			Expect(cp.Create(ctx, check.Service(cp.Name("outside"), withHealthCheckPort(port)))).To(check.BeRefused(), "healthCheckNodePort %d", port)
		}
	})

	check.It(spec.APIHealthCheckNodePortInUse, "rejects a healthCheckNodePort that another Service uses", func(ctx context.Context, cp *check.ControlPlane) {
		owner := cp.Arrange(ctx, check.Service("owner", withHealthCheckPort(0)))
		taken := []int32{owner.Spec.HealthCheckNodePort}
		if cp.Claims(spec.FeatureNodePort) {
			taken = append(taken, owner.Spec.Ports[0].NodePort)
		}
		for _, port := range taken {
			svc := check.Service(cp.Name("second"), withHealthCheckPort(port))
			Expect(cp.Create(ctx, svc)).To(check.BeRefusedNodePort(), "healthCheckNodePort %d", port)
			cp.NotStored(ctx, svc.Name)
		}
	})

	check.It(spec.APIHealthCheckNodePortClientError, "returns a client error for a healthCheckNodePort that another Service uses", func(ctx context.Context, cp *check.ControlPlane) {
		taken := cp.Arrange(ctx, check.Service("owner", withHealthCheckPort(0))).Spec.HealthCheckNodePort
		Expect(cp.Create(ctx, check.Service("second", withHealthCheckPort(taken)))).To(check.BeRefused())
	})

	check.It(spec.APIHealthCheckNodePortUnneeded, "rejects a healthCheckNodePort except on a LoadBalancer with externalTrafficPolicy Local", func(ctx context.Context, cp *check.ControlPlane) {
		port := cp.FreeNodePorts(ctx, 1)[0]
		for _, c := range supportedVariants(cp, variantsWithoutHealthCheck) {
			svc := check.Service(cp.Name("unchecked"), c.option)
			svc.Spec.HealthCheckNodePort = port
			Expect(cp.Create(ctx, svc)).To(check.BeRefused(), c.description)
			cp.NotStored(ctx, svc.Name)
		}
	})

	for _, change := range updatesClearingHealthCheck {
		check.It(spec.APIHealthCheckNodePortCleared, "clears healthCheckNodePort on a change "+change.description, func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("checked", withHealthCheckPort(0)))
			a := cp.MergePatch(ctx, "checked", change.patch)
			Expect(a).To(check.BeAccepted())
			Expect(check.Field(a.Service, "spec.healthCheckNodePort")).To(BeZero())
		})

		check.It(spec.APIHealthCheckNodePortCleared, "releases the healthCheckNodePort on a change "+change.description, func(ctx context.Context, cp *check.ControlPlane) {
			port := cp.FreeNodePorts(ctx, 1)[0]
			cp.Arrange(ctx, check.Service("checked", withHealthCheckPort(port)))
			Expect(cp.MergePatch(ctx, "checked", change.patch)).To(check.BeAccepted())
			expectNodePortFree(ctx, cp, port, "the Service no longer needs a healthCheckNodePort")
		})
	}

	check.It(spec.APIHealthCheckNodePortReleased, "releases the healthCheckNodePort when its Service is deleted", func(ctx context.Context, cp *check.ControlPlane) {
		port := cp.FreeNodePorts(ctx, 1)[0]
		cp.Arrange(ctx, check.Service("checked", withHealthCheckPort(port)))
		Expect(cp.Delete(ctx, "checked")).To(check.BeAccepted())
		expectNodePortFree(ctx, cp, port, "its Service was deleted")
	})

	check.It(spec.APIHealthCheckNodePortImmutable, "rejects a change of healthCheckNodePort", func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("checked", withHealthCheckPort(0)))
		other := cp.FreeNodePorts(ctx, 1)[0]
		Expect(cp.Update(ctx, check.Service("checked", withHealthCheckPort(other)))).To(check.BeRefused())
		expectServiceUnchanged(ctx, cp, svc)
		expectNodePortFree(ctx, cp, other, "the update that requested it was rejected")
	})

	check.It(spec.APIHealthCheckNodePortImmutable, "keeps healthCheckNodePort when an update omits it", func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("checked", withHealthCheckPort(0)))
		a := cp.Update(ctx, check.Service("checked", withHealthCheckPort(0)))
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.healthCheckNodePort")).To(Equal(svc.Spec.HealthCheckNodePort))
	})

	check.It(spec.APIHealthCheckNodePortRefusedWhole, "leaves the requested healthCheckNodePort free when a create is rejected", func(ctx context.Context, cp *check.ControlPlane) {
		port := cp.FreeNodePorts(ctx, 1)[0]
		Expect(cp.Create(ctx, check.Service("refused", withHealthCheckPort(port), withAffinity("Cookie")))).To(check.BeInvalid("spec.sessionAffinity"))
		expectNodePortFree(ctx, cp, port, "the Service that requested it was rejected")
	})
})
