package check

import (
	"context"
	"fmt"
	"math/big"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/invariant"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// FreeClusterIPs returns n free addresses of the given family, which the check may request, release and request again. They come
// from this worker process's share of the Service CIDR's lower (static) band, which no other check uses, and which the server uses
// last. A check never gets the same address twice. Once the share is used up, the addresses come from RandomClusterIP.
func (cp *ControlPlane) FreeClusterIPs(ctx context.Context, family corev1.IPFamily, n int) (free []netip.Addr) {
	ginkgo.GinkgoHelper()
	cidr := cp.configuredCIDR(family)
	used, own := cp.AddressesInUse(ctx, cidr), cp.workerClusterIPs(cidr)
	for i := 0; len(free) < n; i++ {
		if i >= len(own) {
			own = append(own, cp.RandomClusterIP(family))
		}
		if i == BandsOf(cidr).Offset+64*n {
			Abort("the check needs %d more free addresses in %s, but the Service CIDR is too full", n-len(free), cidr)
		}
		// Also skip an address that has an IPAddress object but no Service: it is reserved or has leaked.
		if _, given := cp.givenIPs.LoadOrStore(own[i], true); !given && !used[own[i]] && cp.AddressObject(ctx, own[i].String()) == "" {
			free = append(free, own[i])
			harness.Learned().GivenIPs.Store(own[i], true)
		}
	}
	return free
}

// workerClusterIPs returns this worker process's share of the CIDR's static band. Addresses that earlier checks used come last, because a server or proxy
// may still be releasing them. The first, tenth and last address of the band are left out, because some checks request exactly those.
func (cp *ControlPlane) workerClusterIPs(cidr netip.Prefix) []netip.Addr {
	b := BandsOf(cidr)
	if b.Offset == 0 {
		return nil
	}
	var fresh, reused []netip.Addr
	for _, offset := range cp.workerPortsIn(spec.PortRange{First: 2, Last: b.Offset - 1}) {
		addr := AddressPlus(b.Network, big.NewInt(int64(offset)))
		if _, given := harness.Learned().GivenIPs.Load(addr); given {
			reused = append(reused, addr)
		} else if offset != 10 {
			fresh = append(fresh, addr)
		}
	}
	return append(fresh, reused...)
}

// RandomClusterIP returns a random address of the Service CIDR's upper (dynamic) band, without asking the server, so another Service may have
// the address or get it at any time. Use this method in checks that need many addresses or may leak them, and that tolerate a rejection.
func (cp *ControlPlane) RandomClusterIP(family corev1.IPFamily) netip.Addr {
	ginkgo.GinkgoHelper()
	b := BandsOf(cp.configuredCIDR(family))
	cp.mu.Lock()
	defer cp.mu.Unlock()
	return AddressPlus(b.DynamicFirst, big.NewInt(cp.Rand().Int64N(int64(requestableCount(b)))))
}

// requestableCount is how many addresses at the start of the dynamic band checks choose from. A bitmap allocator covers at most 65536.
func requestableCount(b Bands) int {
	size, _ := b.DynamicCount().Float64()
	return int(min(size, 1<<15))
}

// RequestFreeClusterIP calls the callback with an address from FreeClusterIPs, and returns that address and the response. After a rejection it
// tries other addresses: a leaked address looks free on a server without IPAddress objects, and a random address may be in use.
func (cp *ControlPlane) RequestFreeClusterIP(ctx context.Context, family corev1.IPFamily, request func(ip string) Response) (ip string, response Response) {
	ginkgo.GinkgoHelper()
	for unexplained := 0; unexplained < 3; {
		addr := cp.FreeClusterIPs(ctx, family, 1)[0]
		ip, response = addr.String(), request(addr.String())
		if response.Accepted() {
			break
		}
		if namespace, _, used := strings.Cut(cp.AddressOwners(ctx, cp.configuredCIDR(family))[addr], "/"); !used || cp.workspace.Owns(namespace) {
			unexplained++
		}
	}
	return ip, response
}

// configuredCIDR returns the API server's configured Service CIDR of the family. Unlike CIDROf, it also works if the cluster has additional ServiceCIDRs.
func (cp *ControlPlane) configuredCIDR(family corev1.IPFamily) netip.Prefix {
	ginkgo.GinkgoHelper()
	cidrs := cp.workspace.Lease.ServiceCIDRs()
	i := slices.IndexFunc(cidrs, func(c netip.Prefix) bool { return c.Addr().Is4() == (family == corev1.IPv4Protocol) })
	if i < 0 {
		LeaveUnjudged("--service-cidr set to the cluster's Service CIDR", "the Service CIDR is unknown")
	}
	return cidrs[i]
}

// AddressObject returns the UID of the IPAddress object for an address, or "" if there is none. The repair loop of kube-apiserver can
// allocate a released address again if its cache is stale. A changed UID then proves that the address was released.
func (cp *ControlPlane) AddressObject(ctx context.Context, ip string) types.UID {
	ginkgo.GinkgoHelper()
	if _, err := netip.ParseAddr(ip); err != nil { // an ExternalName Service has "", and a headless Service has "None"
		return ""
	}
	object, err := cp.Client().NetworkingV1().IPAddresses().Get(ctx, ip, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return ""
	}
	Must(err)
	return object.UID
}

// TakenAgain reports whether the IPAddress object for ip has been replaced: it exists, but no longer has the given UID. That
// proves that ip was released and reallocated, and is recorded as evidence. A check that relies on this must also call StaysFree.
func (cp *ControlPlane) TakenAgain(ctx context.Context, ip string, object types.UID) bool {
	ginkgo.GinkgoHelper()
	now := cp.AddressObject(ctx, ip)
	if object == "" || now == "" || now == object {
		return false
	}
	Record(ip+" was released and reallocated", "its IPAddress object is now %s instead of %s", now, object)
	return true
}

// StaysFree asserts that a released and reallocated address either belongs to a Service or becomes free. A failure
// counts only against spec.AllocFreedStaysFree, and the check continues, because the release itself is proven.
func (cp *ControlPlane) StaysFree(ctx context.Context, ip string) {
	ginkgo.GinkgoHelper()
	unmet, cases := converge(ctx, "a Service that has "+ip, ownerListingTimeout, nil, func(g gomega.Gomega) {
		if cp.AddressObject(ctx, ip) == "" {
			return
		}
		all, err := cp.Client().CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
		Must(err)
		g.Expect(slices.ContainsFunc(all.Items, func(s corev1.Service) bool { return slices.Contains(s.Spec.ClusterIPs, ip) }), Kind(bug.Leaked)).
			To(gomega.BeTrue(), "a Service owns %s, which was released and reallocated", ip)
	})
	if unmet != "" {
		state.FailAndContinue(Finding{Requirement: spec.AllocFreedStaysFree, Message: unmet, Observations: cases})
		return
	}
	ShownFree()
}

// ShownFree marks spec.AllocFreedStaysFree as passed. Call it after seeing that a released address was allocated to another Service.
func ShownFree() {
	state.Pass(spec.AllocFreedStaysFree)
}

// ownerListingTimeout is how long an address may be allocated before its Service shows up in a list.
const ownerListingTimeout = 5 * time.Second

// NotStored asserts that a rejected create stored no Service. If one was stored, it records a failure, deletes the Service and returns.
func (cp *ControlPlane) NotStored(ctx context.Context, name string) {
	ginkgo.GinkgoHelper()
	if a := cp.Get(ctx, name); a.Accepted() {
		As("a Service whose create was rejected").Expected("404 NotFound").Got(a).
			AssertAbout(spec.AllocRefusedCreateLeaksNothing, fmt.Sprintf("a rejected Service must not be stored\nexpected 404 NotFound\nobserved %s", a))
		cp.Delete(ctx, name)
	}
}

// RaceRepairLoop runs a test of whether kube-apiserver's repair loop releases a cluster IP that an update has just allocated. It runs the callback twice, with
// n cluster IPs to request in total. The first call gets static-band addresses, so that a server with this bug fails before it can endanger other Services. The
// second call gets empty strings, which request dynamic allocation.
func (cp *ControlPlane) RaceRepairLoop(ctx context.Context, family corev1.IPFamily, n int, test func(ctx context.Context, requests []string)) {
	ginkgo.GinkgoHelper()
	var static []string
	if len(cp.workspace.Lease.ServiceCIDRs()) > 0 {
		for _, ip := range cp.FreeClusterIPs(ctx, family, n/3) {
			if bands := BandsOf(cp.configuredCIDR(family)); bands.InStatic(ip) {
				static = append(static, ip.String())
			}
		}
	}
	test(invariant.WithoutDelay(ctx), static)
	test(invariant.WithoutDelay(ctx), make([]string, n-len(static)))
}

// AwaitNextSecond waits until the second in which a Service was created has passed, so that the next write is not delayed (see invariant.WithoutDelay).
func (cp *ControlPlane) AwaitNextSecond(ctx context.Context, svc *corev1.Service) {
	if !cp.Simulated() {
		get, err := http.NewRequestWithContext(ctx, http.MethodGet, cp.workspace.Config.Host+cp.Path(svc.Name), nil)
		Must(err)
		cp.invariants.AwaitNextSecond(svc, get)
	}
}
