package apischema

import (
	"context"
	"net/http"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// unimplementedLBClass is a loadBalancerClass that no controller implements, so that no load balancer is provisioned and paid for.
const unimplementedLBClass = "service-conformance.example/none"

func asLoadBalancer() check.ServiceOption {
	return func(s *corev1.Service) {
		s.Spec.Type, s.Spec.LoadBalancerClass = corev1.ServiceTypeLoadBalancer, new(unimplementedLBClass)
	}
}

func serviceJSONWithSpecFields(name, spec string) []byte {
	return []byte(`{"apiVersion":"v1","kind":"Service","metadata":{"name":"` + name + `"},"spec":{"ports":[{"port":80}],"selector":{"app":"a"},` + spec + `}}`)
}

// createFromJSON sends a Service as JSON, for values that the Go type cannot express.
func createFromJSON(ctx context.Context, cp *check.ControlPlane, name, spec string) check.Response {
	ginkgo.GinkgoHelper()
	return cp.Do(ctx, http.MethodPost, "/api/v1/namespaces/"+cp.Namespace()+"/services", "application/json", serviceJSONWithSpecFields(name, spec))
}

func getStoredService(ctx context.Context, cp *check.ControlPlane, name string) *corev1.Service {
	ginkgo.GinkgoHelper()
	a := cp.Get(ctx, name)
	Expect(a).To(check.BeAccepted())
	return a.Service
}

// expectServiceUnchanged asserts that a rejected update has left the spec and resourceVersion of the stored Service unchanged.
func expectServiceUnchanged(ctx context.Context, cp *check.ControlPlane, before *corev1.Service) {
	ginkgo.GinkgoHelper()
	after := getStoredService(ctx, cp, before.Name)
	Expect(check.Field(after, "spec")).To(Equal(before.Spec), "a rejected update must not change the Service")
	Expect(check.Field(after, "metadata.resourceVersion")).To(Equal(before.ResourceVersion), "a rejected update must not persist anything")
}

var _ = ginkgo.Describe("the type", func() {
	check.It(spec.APITypeDefault, "defaults type to ClusterIP", func(ctx context.Context, cp *check.ControlPlane) {
		for name, typ := range sortedByKey(map[string]string{"absent": `"type":null`, "empty": `"type":""`}) {
			a := createFromJSON(ctx, cp, name, typ)
			Expect(a).To(check.BeAccepted(), "type %s", name)
			Expect(check.Field(getStoredService(ctx, cp, name), "spec.type")).To(Equal(corev1.ServiceTypeClusterIP), "type %s", name)
		}
	})

	for _, option := range []check.ServiceOption{
		check.OfType(corev1.ServiceTypeClusterIP), check.OfType(corev1.ServiceTypeNodePort), asLoadBalancer(), check.ExternalName("db.example.com"),
	} {
		svc := check.Service("a", option, check.WithPorts(check.Port("", corev1.ProtocolTCP, 80, 0)))
		check.It(spec.APITypeValues, "accepts a Service of type "+string(svc.Spec.Type), func(ctx context.Context, cp *check.ControlPlane) {
			a := cp.Create(ctx, svc)
			Expect(a).To(check.BeAccepted())
			Expect(check.Field(a.Service, "spec.type")).To(Equal(svc.Spec.Type))
		})
	}

	check.It(spec.APITypeValues, "rejects a new Service with a type other than ClusterIP, NodePort, LoadBalancer or ExternalName", func(ctx context.Context, cp *check.ControlPlane) {
		for i, typ := range []corev1.ServiceType{"Bogus", "clusterip", "nodePort", "ClusterIP ", "None"} {
			name := cp.Name("a")
			Expect(cp.Create(ctx, check.Service(name, check.OfType(typ)))).To(check.BeInvalid("spec.type"), "type %q, case %d", typ, i)
			cp.NotStored(ctx, name)
		}
	})

	check.It(spec.APITypeValues, "rejects an update to a type other than ClusterIP, NodePort, LoadBalancer or ExternalName", func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a"))
		Expect(cp.MergePatch(ctx, "a", `{"spec":{"type":"Bogus"}}`)).To(check.BeInvalid("spec.type"))
		expectServiceUnchanged(ctx, cp, before)
	})

	check.It(spec.APITypeClusterIP, "allocates a cluster IP and no node port to a ClusterIP Service", func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("a", check.OfType(corev1.ServiceTypeClusterIP)))
		expectValidClusterIP(svc.Spec.ClusterIP)
		Expect(check.Field(svc, "spec.ports")).To(HaveLen(1))
		Expect(check.Field(svc, "spec.ports[0].nodePort")).To(BeZero(), "nodePort")
		Expect(check.Field(svc, "spec.healthCheckNodePort")).To(BeZero(), "healthCheckNodePort")
	})

	check.It(spec.APITypeNodePort, "allocates a cluster IP and one node port per port to a NodePort Service", func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("a", check.OfType(corev1.ServiceTypeNodePort), withTwoPorts()))
		expectValidClusterIP(svc.Spec.ClusterIP)
		expectDistinctNodePorts(svc)
	})

	check.It(spec.APITypeLoadBalancer, "allocates a cluster IP and one node port per port to a LoadBalancer Service", func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("a", asLoadBalancer(), withTwoPorts()))
		expectValidClusterIP(svc.Spec.ClusterIP)
		if cp.Claims(spec.FeatureNodePort) {
			expectDistinctNodePorts(svc)
		}
	})

	check.It(spec.APITypeExternalName, "sets no cluster IP, ipFamilies or ipFamilyPolicy on an ExternalName Service", func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("a", check.ExternalName("db.example.com")))
		Expect(check.Field(svc, "spec.clusterIP")).To(BeEmpty(), "clusterIP")
		Expect(check.Field(svc, "spec.clusterIPs")).To(BeEmpty(), "clusterIPs")
		Expect(check.Field(svc, "spec.ipFamilies")).To(BeEmpty(), "ipFamilies")
		Expect(check.Field(svc, "spec.ipFamilyPolicy")).To(BeNil(), "ipFamilyPolicy")
	})
})

func withTwoPorts() check.ServiceOption {
	return check.WithPorts(check.Port("http", corev1.ProtocolTCP, 80, 0), check.Port("https", corev1.ProtocolTCP, 443, 0))
}

func expectDistinctNodePorts(svc *corev1.Service) {
	ginkgo.GinkgoHelper()
	seen := map[int32]bool{}
	for _, p := range svc.Spec.Ports {
		Expect(p.NodePort).NotTo(BeZero(), "node port of port %d", p.Port)
		Expect(seen[p.NodePort], check.As("ports with node port %d", p.NodePort).Expected("one").Observed("two")).To(BeFalse(), "node port %d was allocated to two ports", p.NodePort)
		seen[p.NodePort] = true
	}
}
