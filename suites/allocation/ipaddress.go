package allocation

import (
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"net/netip"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
)

const (
	// repairTimeout is how long the server may take to repair a missing or stale IPAddress.
	repairTimeout = 30 * time.Second
	// defaultCIDRRestoreTimeout is how long the default ServiceCIDR may be missing. kube-apiserver looks for it every 10 seconds.
	defaultCIDRRestoreTimeout = 30 * time.Second
)

var _ = ginkgo.Describe("IPAddress", func() {
	check.It(spec.AllocIPAddressPerClusterIP, "creates an IPAddress for the cluster IP of a Service and deletes it with the Service",
		func(ctx context.Context, cp *check.ControlPlane) {
			for _, svc := range []*corev1.Service{cp.Arrange(ctx, check.Service("dynamic")), createWithStaticIP(ctx, cp, ranges.Primary(cp))} {
				expectIPAddressOf(ctx, cp, svc, svc.Spec.ClusterIP)
				Expect(cp.Delete(ctx, svc.Name)).To(check.BeAccepted())
				check.Converge(ctx, "deletion of the IPAddress", dynamicReuseTimeout, func(g Gomega) {
					g.Expect(check.StatusCode(cp.Do(ctx, "GET", ranges.IPAddresses+"/"+svc.Spec.ClusterIP, "", nil))).To(Equal(404))
				})
			}
		})

	check.It(spec.AllocIPAddressPerClusterIP, "creates an IPAddress for each cluster IP of a dual-stack Service", check.DualStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, check.Service("dual", check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack)))
			for _, ip := range svc.Spec.ClusterIPs {
				expectIPAddressOf(ctx, cp, svc, ip)
			}
		})

	check.It(spec.AllocIPAddressReserves, "allocates no Service an address that an IPAddress reserves until that object is deleted", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			createIPAddress(ctx, cp, "10.96.0.4", ranges.Foreign())
			expectIPInUseRejected(ctx, cp, "10.96.0.4")
			for range 4 {
				Expect(cp.Create(ctx, check.Service(cp.Name("dynamic")))).To(check.BeAccepted())
			}
			Expect(cp.Create(ctx, check.Service("late"))).To(check.BeExhausted())
			Expect(cp.Do(ctx, "DELETE", ranges.IPAddresses+"/10.96.0.4", "", nil)).To(check.BeAccepted())
			check.Converge(ctx, "allocation of an address that is no longer reserved", dynamicReuseTimeout, func(g Gomega) {
				a := cp.Create(ctx, check.Service("late"))
				g.Expect(a).To(check.BeAccepted())
				g.Expect(check.Field(a.Service, "spec.clusterIP")).To(Equal("10.96.0.4"))
			})
		})

	check.It(spec.AllocIPAddressDuplicateRefused, "rejects an IPAddress for an address that a Service already uses",
		func(ctx context.Context, cp *check.ControlPlane) {
			skipUnlessMayCreateIPAddresses(ctx, cp)
			ip := cp.Arrange(ctx, check.Service("taken")).Spec.ClusterIP
			Expect(cp.Do(ctx, "POST", ranges.IPAddresses, "application/json", ipAddressJSON(ip, ranges.Foreign()))).To(check.BeRefusedWith(409, metav1.StatusReasonAlreadyExists))
		})

	check.It(spec.AllocIPAddressName, "requires the name of an IPAddress to be an IP address in canonical form",
		func(ctx context.Context, cp *check.ControlPlane) {
			skipUnlessMayCreateIPAddresses(ctx, cp)
			for _, name := range []string{"a", "10.96.0", "010.0.0.1", "fd00:0::1", "::ffff:10.0.0.1"} {
				a := cp.Do(ctx, "POST", ranges.IPAddresses, "application/json", ipAddressJSON(name, ranges.Foreign()), check.DryRun())
				Expect(a).To(check.BeInvalid("metadata.name"), "name %q", name)
			}
			for _, name := range []string{"192.0.2.10", "2001:db8::10"} {
				a := cp.Do(ctx, "POST", ranges.IPAddresses, "application/json", ipAddressJSON(name, ranges.Foreign()), check.DryRun())
				Expect(a).To(check.BeAccepted(), "name %q", name)
			}
		})

	check.It(spec.AllocIPAddressParent, "requires an IPAddress to have a complete and immutable parentRef",
		func(ctx context.Context, cp *check.ControlPlane) {
			skipUnlessMayCreateIPAddresses(ctx, cp)
			name := fmt.Sprint("192.0.2.", 17+cp.Rand().IntN(238))
			for _, incomplete := range []func(*networkingv1.IPAddress){
				func(ip *networkingv1.IPAddress) { ip.Spec.ParentRef = nil },
				func(ip *networkingv1.IPAddress) { ip.Spec.ParentRef.Name = "" },
				func(ip *networkingv1.IPAddress) { ip.Spec.ParentRef.Resource = "" },
			} {
				a := cp.Do(ctx, "POST", ranges.IPAddresses, "application/json", ipAddressJSON(name, ranges.Foreign(), incomplete), check.DryRun())
				Expect(a).To(check.BeInvalid(), "request body %s", ipAddressJSON(name, ranges.Foreign(), incomplete))
			}
			var options []check.RequestOption
			if cp.Has(spec.ManageServiceCIDRs) {
				createIPAddress(ctx, cp, name, ranges.Foreign())
			} else {
				name, options = cp.Arrange(ctx, check.Service("parent")).Spec.ClusterIP, append(options, check.DryRun())
			}
			a := cp.Do(ctx, "PATCH", ranges.IPAddresses+"/"+name, "application/merge-patch+json", []byte(`{"spec":{"parentRef":{"name":"other"}}}`), options...)
			Expect(a).To(check.BeInvalid())
		})

	check.It(spec.AllocRepairUnused, "deletes an IPAddress whose parent Service does not use the address, and releases the address", check.Exclusive(), check.OnServiceCIDR("10.96.0.0/28"),
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, check.Service("web"))
			claimed, reserved := unusedAddressNear(svc, 3), unusedAddressNear(svc, 4)
			createIPAddress(ctx, cp, claimed, withServiceParent(svc, managedByLabelOf(ctx, cp, svc)))
			createIPAddress(ctx, cp, reserved, ranges.Foreign())
			check.Converge(ctx, "deletion of an IPAddress whose parent Service does not use the address", repairTimeout, func(g Gomega) {
				g.Expect(check.StatusCode(cp.Do(ctx, "GET", ranges.IPAddresses+"/"+claimed, "", nil))).To(Equal(404))
			})
			expectClusterIPReleased(ctx, cp, claimed, "")
			expectIPInUseRejected(ctx, cp, reserved)
			expectIPAddressOf(ctx, cp, svc, svc.Spec.ClusterIP)
		})

	check.It(spec.AllocRepairUnused, "deletes an IPAddress whose parent Service does not exist, and releases the address", check.Slow(), check.Deepens(), check.Timeout(3*time.Minute),
		func(ctx context.Context, cp *check.ControlPlane) {
			ip := freeClusterIP(ctx, cp)
			manager := managedByLabelOf(ctx, cp, cp.Arrange(ctx, check.Service("some")))
			createIPAddress(ctx, cp, ip, withServiceParent(&corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: cp.Namespace(), Name: "none"}}, manager))
			check.Converge(ctx, "deletion of an IPAddress whose parent Service does not exist", 2*time.Minute, func(g Gomega) {
				g.Expect(check.StatusCode(cp.Do(ctx, "GET", ranges.IPAddresses+"/"+ip, "", nil))).To(Equal(404))
			})
			expectClusterIPReleased(ctx, cp, ip, "")
		})

	check.It(spec.AllocRepairMissing, "re-creates the deleted IPAddress of an existing Service after an API server restart", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, check.Service("web"))
			Expect(cp.Do(ctx, "DELETE", ranges.IPAddresses+"/"+svc.Spec.ClusterIP, "", nil)).To(check.BeAccepted())
			cp.Restart(ctx)
			check.Converge(ctx, "re-creation of the IPAddress", repairTimeout, func(g Gomega) {
				g.Expect(cp.Do(ctx, "GET", ranges.IPAddresses+"/"+svc.Spec.ClusterIP, "", nil)).To(check.BeAccepted())
			})
			expectIPAddressOf(ctx, cp, svc, svc.Spec.ClusterIP)
			expectIPInUseRejected(ctx, cp, svc.Spec.ClusterIP)
		})
})

// skipUnlessCreateAllowed skips the check if the cluster rejects a dry-run POST of a valid object to the given path. On real clusters, RBAC or an
// admission policy often restricts creating IPAddresses and ServiceCIDRs.
func skipUnlessCreateAllowed(ctx context.Context, cp *check.ControlPlane, path string, valid []byte) {
	ginkgo.GinkgoHelper()
	if cp.Has(spec.ManageServiceCIDRs) {
		return
	}
	err := cp.Client().CoreV1().RESTClient().Post().AbsPath(path).Param("dryRun", metav1.DryRunAll).SetHeader("Content-Type", "application/json").Body(valid).Do(ctx).Error()
	if check.Responded(err) != nil {
		check.LeaveUnjudged("permission to write "+path, "the cluster rejects a dry-run create: %v", err)
	}
}

func skipUnlessMayCreateIPAddresses(ctx context.Context, cp *check.ControlPlane) {
	ginkgo.GinkgoHelper()
	skipUnlessCreateAllowed(ctx, cp, ranges.IPAddresses, ipAddressJSON("192.0.2.10", ranges.Foreign()))
}

// expectIPAddressOf asserts that the IPAddress for ip has svc as its parent, and has the IP family and managed-by labels.
func expectIPAddressOf(ctx context.Context, cp *check.ControlPlane, svc *corev1.Service, ip string) {
	ginkgo.GinkgoHelper()
	got, err := cp.Client().NetworkingV1().IPAddresses().Get(ctx, ip, metav1.GetOptions{})
	Expect(check.Responded(err)).NotTo(HaveOccurred(), "the IPAddress of Service %s/%s", svc.Namespace, svc.Name)
	Expect(check.Field(got, "spec.parentRef")).To(Equal(&networkingv1.ParentReference{Resource: "services", Namespace: svc.Namespace, Name: svc.Name}))
	Expect(check.Field(got, "metadata.labels")).To(HaveKeyWithValue(networkingv1.LabelIPAddressFamily, string(familyOf(ip))))
	Expect(check.Field(got, "metadata.labels")).To(HaveKeyWithValue(networkingv1.LabelManagedBy, Not(BeEmpty())))
}

// managedByLabelOf returns the managed-by label of the Service's IPAddress. Each implementation chooses its own value.
func managedByLabelOf(ctx context.Context, cp *check.ControlPlane, svc *corev1.Service) string {
	ginkgo.GinkgoHelper()
	got, err := cp.Client().NetworkingV1().IPAddresses().Get(ctx, svc.Spec.ClusterIP, metav1.GetOptions{})
	check.Must(err)
	return got.Labels[networkingv1.LabelManagedBy]
}

func createIPAddress(ctx context.Context, cp *check.ControlPlane, name string, mutate func(*networkingv1.IPAddress)) {
	ginkgo.GinkgoHelper()
	Expect(cp.Do(ctx, "POST", ranges.IPAddresses, "application/json", ipAddressJSON(name, mutate))).To(check.BeAccepted())
	ginkgo.DeferCleanup(func(ctx ginkgo.SpecContext) { cp.Do(ctx, "DELETE", ranges.IPAddresses+"/"+name, "", nil) })
}

func ipAddressJSON(name string, mutators ...func(*networkingv1.IPAddress)) []byte {
	ip := &networkingv1.IPAddress{
		TypeMeta:   metav1.TypeMeta{APIVersion: "networking.k8s.io/v1", Kind: "IPAddress"},
		ObjectMeta: metav1.ObjectMeta{Name: name},
	}
	for _, mutate := range mutators {
		mutate(ip)
	}
	ip.Labels = labels.Merge(ip.Labels, check.RunLabels())
	body, err := json.Marshal(ip)
	check.Must(err)
	return body
}

// withServiceParent returns a function that sets an IPAddress's parentRef to svc, and sets its IP family and managed-by labels.
func withServiceParent(svc *corev1.Service, manager string) func(*networkingv1.IPAddress) {
	return func(ip *networkingv1.IPAddress) {
		ip.Labels = map[string]string{networkingv1.LabelIPAddressFamily: string(familyOf(ip.Name)), networkingv1.LabelManagedBy: manager}
		ip.Spec.ParentRef = &networkingv1.ParentReference{Resource: "services", Namespace: svc.Namespace, Name: svc.Name}
	}
}

// unusedAddressNear returns the n-th address of the Service's /28, or the (n+10)-th if the n-th is the Service's cluster IP.
func unusedAddressNear(svc *corev1.Service, n int64) string {
	base := netip.PrefixFrom(netip.MustParseAddr(svc.Spec.ClusterIP), 28).Masked().Addr()
	if ip := check.AddressPlus(base, big.NewInt(n)).String(); ip != svc.Spec.ClusterIP {
		return ip
	}
	return check.AddressPlus(base, big.NewInt(n+10)).String()
}
