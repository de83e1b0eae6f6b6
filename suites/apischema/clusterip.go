package apischema

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// clusterIPErrorPaths are the field paths allowed in a validation error about a cluster IP. The documentation does not specify one.
var clusterIPErrorPaths = []string{"spec.clusterIP", "spec.clusterIPs", "spec.clusterIPs[0]"}

func expectValidClusterIP(ip string) {
	ginkgo.GinkgoHelper()
	_, err := netip.ParseAddr(ip)
	Expect(err).NotTo(HaveOccurred(), "spec.clusterIP must be an IP address")
}

// unusedClusterIP returns a free address of the given family. If the Service CIDR is unknown, it finds one by creating and deleting a Service.
func unusedClusterIP(ctx context.Context, cp *check.ControlPlane, family corev1.IPFamily) string {
	ginkgo.GinkgoHelper()
	if cp.CIDROf(family).IsValid() {
		return cp.FreeClusterIPs(ctx, family, 1)[0].String()
	}
	name := cp.Name("probe")
	ip := cp.Arrange(ctx, check.Service(name, check.WithFamilies(family))).Spec.ClusterIP
	Expect(cp.Delete(ctx, name)).To(check.BeAccepted())
	return ip
}

// createWithFreeIP picks a free cluster IP and creates the Service that the service callback builds for it. After a rejection it retries
// with a newly picked address, because a concurrent check may have taken the first address, or the rejected create may have leaked it.
func createWithFreeIP(ctx context.Context, cp *check.ControlPlane, family corev1.IPFamily, service func(ip string) *corev1.Service) (ip string, a check.Response) {
	ginkgo.GinkgoHelper()
	const attempts = 20
	for range attempts {
		ip = unusedClusterIP(ctx, cp, family)
		a = cp.Create(ctx, service(ip))
		if a.Accepted() {
			break
		}
	}
	return ip, a
}

// expectClusterIPFree asserts that ip has not leaked: a new Service can get it, or another Service already has it.
func expectClusterIPFree(ctx context.Context, cp *check.ControlPlane, ip string) {
	ginkgo.GinkgoHelper()
	check.Converge(ctx, "availability of "+ip, ipAvailabilityTimeout, func(g Gomega) {
		g.Expect(whyClusterIPUnavailable(ctx, cp, ip), check.As("what keeps another Service from getting cluster IP %s", ip).Expected("nothing: the address is free")).To(BeEmpty(), "%s should be free", ip)
	})
}

// ipAvailabilityTimeout is how long an address may seem allocated although no Service has it. That happens when another check creates or
// deletes a Service between two of our requests. A real leak lasts for minutes.
const ipAvailabilityTimeout = 10 * time.Second

// serviceRequestingIP returns a Service that requests ip. It sets ipFamilies explicitly, because a separate
// requirement tests that the server infers the family from the address.
func serviceRequestingIP(cp *check.ControlPlane, ip string) *corev1.Service {
	family := corev1.IPv4Protocol
	if strings.Contains(ip, ":") {
		family = corev1.IPv6Protocol
	}
	return check.Service(cp.Name("claim"), check.WithClusterIP(ip), check.WithFamilies(family))
}

// whyClusterIPUnavailable tries to create a Service with the given IP, and describes the rejection. It returns "" if the create succeeds,
// or if an existing Service has the IP.
func whyClusterIPUnavailable(ctx context.Context, cp *check.ControlPlane, ip string) string {
	ginkgo.GinkgoHelper()
	a := cp.Create(ctx, serviceRequestingIP(cp, ip))
	if a.Accepted() {
		return ""
	}
	all, err := cp.Client().CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	check.Must(err)
	if slices.ContainsFunc(all.Items, func(s corev1.Service) bool { return slices.Contains(s.Spec.ClusterIPs, ip) }) {
		return ""
	}
	return "no Service uses it, but " + a.String()
}

// expectClusterIPReleased asserts that ip, a Service's former cluster IP, was released. The object argument is the UID that the
// IPAddress object for ip had before the release. If that UID has changed, ip was released and has since been allocated again.
func expectClusterIPReleased(ctx context.Context, cp *check.ControlPlane, ip string, object types.UID) {
	ginkgo.GinkgoHelper()
	check.Asserted()
	var obstacle string
	for range 2 { // try twice, because the IPAddress object that blocks the create may be deleted before cp.TakenAgain reads its UID
		obstacle = whyClusterIPUnavailable(ctx, cp, ip)
		if obstacle == "" {
			check.ShownFree()
			return
		}
		if cp.TakenAgain(ctx, ip, object) {
			cp.StaysFree(ctx, ip)
			return
		}
	}
	check.As("cluster IP %s", ip).Expected("it is free again").Observed("%s", obstacle).
		Fail(fmt.Sprintf("expected %s to be free again\nobserved %s", ip, obstacle))
}

func expectClusterIPInUse(ctx context.Context, cp *check.ControlPlane, ip string) {
	ginkgo.GinkgoHelper()
	expectRejectedAsInUse(cp.Create(ctx, serviceRequestingIP(cp, ip)), clusterIPErrorPaths, "%s should be in use", ip)
}

// expectRejectedAsInUse asserts that a request for an allocated cluster IP was rejected with an error on one of the given field paths, and
// reports whether it was rejected. A failure is reported against the requirement spec.APIClusterIPInUse, and the calling check continues.
func expectRejectedAsInUse(a check.Response, fields []string, description ...any) bool {
	ginkgo.GinkgoHelper()
	check.Probing(spec.APIClusterIPInUse, func() { Expect(a).To(check.BeInvalid(fields...), description...) })
	return !a.Accepted()
}

// outOfRangeIP returns an address of the family that lies outside the Service CIDR.
func outOfRangeIP(cp *check.ControlPlane, family corev1.IPFamily) string {
	if cidr := cp.CIDROf(family); cidr.IsValid() {
		bands := check.BandsOf(cidr)
		last := bands.Last
		if bands.Broadcast.IsValid() {
			last = bands.Broadcast
		}
		if last.IsValid() && last.Next().IsValid() {
			return last.Next().String()
		}
	}
	if family == corev1.IPv6Protocol {
		return "2001:db8::1"
	}
	return "192.0.2.1"
}

func clusterIPPatch(ip string) string {
	return fmt.Sprintf(`{"spec":{"clusterIP":%q,"clusterIPs":[%q]}}`, ip, ip)
}

var _ = ginkgo.Describe("clusterIP", func() {
	check.It(spec.APIClusterIPAssigned, "allocates a cluster IP when clusterIP is unset or empty", func(ctx context.Context, cp *check.ControlPlane) {
		for name, value := range sortedByKey(map[string]string{"absent": `"clusterIP":null`, "empty": `"clusterIP":""`}) {
			a := createFromJSON(ctx, cp, name, value)
			Expect(a).To(check.BeAccepted(), "clusterIP %s", name)
			expectValidClusterIP(getStoredService(ctx, cp, name).Spec.ClusterIP)
		}
	})

	check.It(spec.APIClusterIPRandom, "allocates cluster IPs in neither ascending nor descending order", func(ctx context.Context, cp *check.ControlPlane) {
		var ips []netip.Addr
		for range check.OrderedBy() {
			ip, err := netip.ParseAddr(cp.Arrange(ctx, check.Service(cp.Name("a"))).Spec.ClusterIP)
			Expect(err).NotTo(HaveOccurred(), "spec.clusterIP must be an IP address")
			ips = append(ips, ip)
		}
		check.Record("assigned in this order", "%v", ips)
		Expect(slices.IsSortedFunc(ips, netip.Addr.Compare), check.As("the order of dynamically allocated cluster IPs").After("created %d Services without a clusterIP", len(ips)).Expected("random").Observed("ascending: %v", ips)).To(BeFalse(), "assigned in ascending order: %v", ips)
		Expect(slices.IsSortedFunc(ips, func(a, b netip.Addr) int { return b.Compare(a) }), check.As("the order of dynamically allocated cluster IPs").After("created %d Services without a clusterIP", len(ips)).Expected("random").Observed("descending: %v", ips)).To(BeFalse(), "assigned in descending order: %v", ips)
	})

	check.It(spec.APIClusterIPChosen, "assigns the clusterIP that the client requests", func(ctx context.Context, cp *check.ControlPlane) {
		ip, a := createWithFreeIP(ctx, cp, cp.PrimaryFamily(), func(ip string) *corev1.Service { return check.Service("a", check.WithClusterIP(ip)) })
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.clusterIP")).To(Equal(ip))
	})

	check.It(spec.APIClusterIPOutOfRange, "rejects a clusterIP outside the Service CIDR", func(ctx context.Context, cp *check.ControlPlane) {
		ip := outOfRangeIP(cp, cp.PrimaryFamily())
		Expect(cp.Create(ctx, check.Service("a", check.WithClusterIP(ip)))).To(check.BeInvalid(clusterIPErrorPaths...), "clusterIP %s", ip)
		cp.NotStored(ctx, "a")
	})

	check.It(spec.APIClusterIPOutOfRange, "rejects a clusterIP of an IP family that the cluster does not have", check.SingleStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			ip := outOfRangeIP(cp, cp.OtherFamily())
			Expect(cp.Create(ctx, check.Service("a", check.WithClusterIP(ip)))).To(check.BeInvalid(clusterIPErrorPaths...), "clusterIP %s", ip)
			cp.NotStored(ctx, "a")
		})

	check.It(spec.APIClusterIPInUse, "rejects a clusterIP that another Service uses", func(ctx context.Context, cp *check.ControlPlane) {
		ip := cp.Arrange(ctx, check.Service("a")).Spec.ClusterIP
		Expect(cp.Create(ctx, check.Service("b", check.WithClusterIP(ip)))).To(check.BeInvalid(clusterIPErrorPaths...), "clusterIP %s", ip)
		cp.NotStored(ctx, "b")
	})

	check.It(spec.APIClusterIPSyntax, "rejects a clusterIP that is neither an IP address nor None", func(ctx context.Context, cp *check.ControlPlane) {
		for _, ip := range []string{"256.1.1.1", "10.96.0", "10.96.0.300", "abc", " ", "none", "NONE", "10.96.0.10/24", "fd00::g"} {
			name := cp.Name("a")
			Expect(cp.Create(ctx, check.Service(name, check.WithClusterIP(ip)))).To(check.BeInvalid(clusterIPErrorPaths...), "clusterIP %q", ip)
			cp.NotStored(ctx, name)
		}
	})

	check.It(spec.APIClusterIPStrict, "rejects a clusterIP with leading zeros or in IPv4-mapped IPv6 form", func(ctx context.Context, cp *check.ControlPlane) {
		ip := netip.MustParseAddr("10.96.0.10") // any address will do on a cluster without IPv4, which rejects all IPv4 addresses
		if cp.CIDROf(corev1.IPv4Protocol).IsValid() {
			ip = netip.MustParseAddr(unusedClusterIP(ctx, cp, corev1.IPv4Protocol))
		}
		b := ip.As4()
		for what, ip := range sortedByKey(map[string]string{
			"leading zeros":       fmt.Sprintf("%03d.%03d.%03d.%03d", b[0], b[1], b[2], b[3]),
			"IPv4-mapped address": "::ffff:" + ip.String(),
		}) {
			Expect(cp.Create(ctx, check.Service(cp.Name("a"), check.WithClusterIP(ip)))).To(check.BeInvalid(clusterIPErrorPaths...), "%s: %s", what, ip)
		}
	})

	check.It(spec.APIClusterIPImmutable, "rejects a change of clusterIP to another address", func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a"))
		ip := unusedClusterIP(ctx, cp, cp.PrimaryFamily())
		for _, patch := range []string{
			clusterIPPatch(ip),
			fmt.Sprintf(`{"spec":{"clusterIP":%q}}`, ip),
			fmt.Sprintf(`{"spec":{"clusterIPs":[%q]}}`, ip),
		} {
			Expect(cp.MergePatch(ctx, "a", patch)).To(check.BeInvalid(clusterIPErrorPaths...), "patch %s", patch)
		}
		expectServiceUnchanged(ctx, cp, before)
		expectClusterIPFree(ctx, cp, ip)
	})

	check.It(spec.APIClusterIPImmutable, "rejects a change of clusterIP from an address to None", func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a"))
		Expect(cp.MergePatch(ctx, "a", clusterIPPatch(corev1.ClusterIPNone))).To(check.BeInvalid(clusterIPErrorPaths...))
		expectServiceUnchanged(ctx, cp, before)
		expectClusterIPInUse(ctx, cp, before.Spec.ClusterIP)
	})

	check.It(spec.APIClusterIPImmutable, "rejects a change of clusterIP from None to an address", func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a", check.Headless()))
		ip := unusedClusterIP(ctx, cp, cp.PrimaryFamily())
		Expect(cp.MergePatch(ctx, "a", clusterIPPatch(ip))).To(check.BeInvalid(clusterIPErrorPaths...))
		expectServiceUnchanged(ctx, cp, before)
		expectClusterIPFree(ctx, cp, ip)
	})

	for _, c := range []struct {
		what   string
		option check.ServiceOption
	}{
		{"an address", func(*corev1.Service) {}},
		{"None", check.Headless()},
	} {
		check.It(spec.APIClusterIPKept, "keeps a clusterIP that is "+c.what+" when an update omits it", func(ctx context.Context, cp *check.ControlPlane) {
			before := cp.Arrange(ctx, check.Service("a", c.option))
			for what, update := range sortedByKey(map[string]func() check.Response{
				"a PUT without cluster IPs":                     func() check.Response { return cp.Update(ctx, check.Service("a")) },
				"a patch that removes clusterIP and clusterIPs": func() check.Response { return cp.MergePatch(ctx, "a", `{"spec":{"clusterIP":null,"clusterIPs":null}}`) },
				"a patch that removes clusterIP":                func() check.Response { return cp.MergePatch(ctx, "a", `{"spec":{"clusterIP":null}}`) },
				"a patch that sets clusterIP to ''":             func() check.Response { return cp.MergePatch(ctx, "a", `{"spec":{"clusterIP":""}}`) },
			}) {
				a := update()
				Expect(a).To(check.BeAccepted(), what)
				Expect(check.Field(a.Service, "spec.clusterIP")).To(Equal(before.Spec.ClusterIP), what)
				Expect(check.Field(a.Service, "spec.clusterIPs")).To(Equal(before.Spec.ClusterIPs), what)
			}
		})
	}
})

var _ = ginkgo.Describe("a headless Service", func() {
	check.It(spec.APIClusterIPNone, "stores clusterIP None for a headless Service", func(ctx context.Context, cp *check.ControlPlane) {
		for name, option := range sortedByKey(map[string]check.ServiceOption{
			"singular": check.Headless(),
			"plural":   check.WithClusterIPs(corev1.ClusterIPNone),
		}) {
			a := cp.Create(ctx, check.Service(name, option))
			Expect(a).To(check.BeAccepted(), name)
			svc := getStoredService(ctx, cp, name)
			Expect(check.Field(svc, "spec.clusterIP")).To(Equal(corev1.ClusterIPNone), name)
		}
	})

	check.It(spec.APIHeadlessType, "rejects a new headless Service of type NodePort or LoadBalancer", func(ctx context.Context, cp *check.ControlPlane) {
		for name, option := range sortedByKey(map[string]check.ServiceOption{
			"nodeport":     check.OfType(corev1.ServiceTypeNodePort),
			"loadbalancer": asLoadBalancer(),
		}) {
			Expect(cp.Create(ctx, check.Service(name, check.Headless(), option))).To(check.BeInvalid(clusterIPErrorPaths...), name)
			cp.NotStored(ctx, name)
		}
	})

	check.It(spec.APIHeadlessType, "rejects a change of a headless Service to type NodePort or LoadBalancer", func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a", check.Headless()))
		for _, typ := range []string{`"NodePort"`, `"LoadBalancer","loadBalancerClass":"` + unimplementedLBClass + `"`} {
			Expect(cp.MergePatch(ctx, "a", `{"spec":{"type":`+typ+`}}`)).To(check.BeInvalid(clusterIPErrorPaths...), "type %s", typ)
		}
		expectServiceUnchanged(ctx, cp, before)
	})
})
