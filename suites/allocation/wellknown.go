package allocation

import (
	"context"
	"encoding/json"
	"math/big"
	"net/netip"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
	"github.com/service-conformance/conformance/internal/environment"
)

// dnsService returns the example DNS Service of the Kubernetes page "Service ClusterIP allocation". It requests the CIDR's tenth address.
func dnsService(cp *check.ControlPlane) *corev1.Service {
	return check.Service("kube-dns", check.WithClusterIP(tenthAddress(cp)), check.OfType(corev1.ServiceTypeClusterIP),
		check.WithPorts(check.Port("dns", corev1.ProtocolUDP, 53, 53), check.Port("dns-tcp", corev1.ProtocolTCP, 53, 53)),
		check.With(func(s *corev1.Service) {
			s.Labels = map[string]string{"k8s-app": "kube-dns", "kubernetes.io/cluster-service": "true", "kubernetes.io/name": "CoreDNS"}
			s.Spec.Selector = map[string]string{"k8s-app": "kube-dns"}
		}))
}

func tenthAddress(cp *check.ControlPlane) string {
	return check.AddressPlus(ranges.Primary(cp).Addr(), big.NewInt(10)).String()
}

func skipUnlessTenthAddressFree(ctx context.Context, cp *check.ControlPlane) {
	ginkgo.GinkgoHelper()
	if owner := tenthAddressOwner(ctx, cp); owner != "" {
		check.NeedUnrestricted(environment.ManagedDNS)
		check.LeaveUnjudged(check.ByFreeRange, "Service %s uses %s", owner, tenthAddress(cp))
	}
}

// tenthAddressOwner returns the Service that has the tenth address, as "namespace/name", or "" if the address is free.
func tenthAddressOwner(ctx context.Context, cp *check.ControlPlane) string {
	ginkgo.GinkgoHelper()
	tenth := netip.MustParseAddr(tenthAddress(cp))
	if !cp.CIDR().Contains(tenth) {
		check.NeedOtherServiceCIDR("of at least a /28", "Service CIDR %s has no tenth address", cp.CIDR())
	}
	return cp.AddressOwners(ctx, cp.CIDR())[tenth]
}

// expectTenthAddressAssigned asserts that an ordinary Service in a new namespace gets the tenth address on request.
func expectTenthAddressAssigned(ctx context.Context, cp *check.ControlPlane) {
	ginkgo.GinkgoHelper()
	a := cp.Create(ctx, check.Service("web", check.InNamespace(cp.NewNamespace(ctx)), check.WithClusterIP(tenthAddress(cp))))
	Expect(a).To(check.BeAccepted())
	Expect(check.Field(a.Service, "spec.clusterIP")).To(Equal(tenthAddress(cp)))
}

var _ = ginkgo.Describe("well-known addresses", func() {
	check.It(spec.AllocDNSManifest, "creates the cluster DNS Service with clusterIP 10.96.0.10 as its manifest specifies", check.WithoutDNSService(), check.OnServiceCIDR("10.96.0.0/16"),
		func(ctx context.Context, cp *check.ControlPlane) {
			skipUnlessTenthAddressFree(ctx, cp)
			sent := dnsService(cp)
			a := cp.Create(ctx, sent)
			Expect(a).To(check.BeAccepted())
			got := a.Service
			Expect(check.Field(got, "spec.clusterIP")).To(Equal("10.96.0.10"))
			Expect(check.Field(got, "spec.ports")).To(Equal(sent.Spec.Ports))
			Expect(check.Field(got, "spec.selector")).To(Equal(sent.Spec.Selector))
			Expect(check.Field(got, "spec.type")).To(Equal(corev1.ServiceTypeClusterIP))
			Expect(check.Field(got, "metadata.labels")).To(Equal(sent.Labels))
		})

	check.It(spec.AllocDNSAddressNotReserved, "assigns the tenth address on request to an ordinary Service after dynamic allocation has filled the upper band", check.WithoutDNSService(),
		check.OnServiceCIDR("10.96.0.0/27"),
		func(ctx context.Context, cp *check.ControlPlane) {
			skipUnlessTenthAddressFree(ctx, cp)
			for range ranges.RoomIn(ctx, cp, cp.CIDR()).Upper {
				cp.Arrange(ctx, check.Service(cp.Name("earlier")))
			}
			expectTenthAddressAssigned(ctx, cp)
		})

	check.It(spec.AllocDNSAddressNotReserved, "assigns the tenth address of the Service CIDR on request to a Service other than cluster DNS", check.WithoutDNSService(), check.OnEachServiceCIDR("10.96.0.0/16"),
		func(ctx context.Context, cp *check.ControlPlane) {
			// Before this check, the framework may remove the DNS Service in kube-system to free the tenth address, but it leaves other namespaces alone. If a
			// Service in another namespace has the address, that proves that the address is not reserved for DNS, so the check passes.
			if owner := tenthAddressOwner(ctx, cp); owner != "" && !strings.HasPrefix(owner, metav1.NamespaceSystem+"/") {
				check.Record(tenthAddress(cp), "already allocated to %s", owner)
				check.Asserted()
				return
			}
			skipUnlessTenthAddressFree(ctx, cp)
			expectTenthAddressAssigned(ctx, cp)
		})

	check.It(spec.AllocDNSAddressConflict, "rejects a DNS Service that requests the statically assigned clusterIP of another Service",
		func(ctx context.Context, cp *check.ControlPlane) {
			dns := dnsService(cp)
			dns.Spec.ClusterIP = createWithStaticIP(ctx, cp, ranges.Primary(cp), check.InNamespace(cp.NewNamespace(ctx))).Spec.ClusterIP
			Expect(cp.Create(ctx, dns)).To(check.BeRefused())
			cp.NotStored(ctx, dns.Name)
		})

	check.It(spec.AllocDNSAddressConflict, "rejects the DNS Service when another Service already uses its clusterIP", check.WithoutDNSService(), check.OnServiceCIDR("10.96.0.0/16"),
		func(ctx context.Context, cp *check.ControlPlane) {
			skipUnlessTenthAddressFree(ctx, cp)
			cp.Arrange(ctx, check.Service("web", check.InNamespace(cp.NewNamespace(ctx)), check.WithClusterIP(tenthAddress(cp))))
			Expect(cp.Create(ctx, dnsService(cp))).To(check.BeRefused())
			cp.NotStored(ctx, "kube-dns")
		})

	check.It(spec.AllocDNSAddressDynamic, "allocates the tenth address dynamically only after the upper band is exhausted", check.WithoutDNSService(), check.OnServiceCIDR("10.96.0.0/27"),
		func(ctx context.Context, cp *check.ControlPlane) {
			f := ranges.Fill(ctx, cp)
			at := slices.Index(f.All(), netip.MustParseAddr(tenthAddress(cp)))
			Expect(at, check.As("the tenth address of %s", cp.CIDR()).After(ranges.AfterFill).Expected("a Service gets it").Observed("it was never allocated")).NotTo(Equal(-1), "the tenth address was never allocated")
			Expect(at, check.As("addresses allocated before the tenth address of %s", cp.CIDR()).After(ranges.AfterFill)).To(BeNumerically(">=", f.FreeIn(check.Upper)), "addresses allocated before the tenth address of the Service CIDR")
		})

	check.It(spec.AllocWellKnownStays, "keeps a statically assigned clusterIP across updates that include or omit it",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := createWithStaticIP(ctx, cp, ranges.Primary(cp))
			ip := svc.Spec.ClusterIP
			updates := []func(s *corev1.Service){
				func(s *corev1.Service) { s.Labels = map[string]string{"a": "b"} },
				func(s *corev1.Service) { s.Spec.Ports[0].Port = 8080 },
				func(s *corev1.Service) { s.Spec.Selector = map[string]string{"app": "other"} },
				func(s *corev1.Service) { s.Spec.Type = corev1.ServiceTypeNodePort },
				func(s *corev1.Service) { s.Spec.ClusterIP, s.Spec.ClusterIPs = "", nil },
			}
			for i, update := range updates {
				if !cp.MayUse(update) {
					continue
				}
				update(svc)
				a := cp.Update(ctx, svc)
				Expect(a).To(check.BeAccepted(), "update %d", i)
				Expect(check.Field(a.Service, "spec.clusterIP")).To(Equal(ip), "the cluster IP after update %d", i)
				svc = a.Service
			}
			expectIPInUseRejected(ctx, cp, ip)
		})

	check.It(spec.AllocWellKnownStays, "keeps a statically assigned clusterIP when the manifest is applied again",
		func(ctx context.Context, cp *check.ControlPlane) {
			apply := func(ip string) check.Response {
				manifest, err := json.Marshal(map[string]any{
					"apiVersion": "v1", "kind": "Service", "metadata": map[string]any{"name": "applied"},
					"spec": map[string]any{"clusterIP": ip, "ports": []map[string]any{{"port": 80}}},
				})
				check.Must(err)
				return cp.Apply(ctx, "owner", "applied", string(manifest))
			}
			ip, first := cp.RequestFreeClusterIP(ctx, cp.PrimaryFamily(), apply)
			Expect(first).To(check.BeAccepted())
			Expect(check.Field(first.Service, "spec.clusterIP")).To(Equal(ip))
			again := apply(ip)
			Expect(again).To(check.BeAccepted())
			Expect(check.Field(again.Service, "spec.clusterIP")).To(Equal(ip))
			expectIPInUseRejected(ctx, cp, ip)
		})
})
