package allocation

import (
	"bytes"
	"context"
	"math/big"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
)

// sparePools are where added ServiceCIDRs come from: ranges for benchmarks, carrier-grade NAT and documentation (RFC 2544, 6598
// and 3849), none of which is routed on the internet.
var sparePools = []netip.Prefix{netip.MustParsePrefix("198.18.0.0/16"), netip.MustParsePrefix("100.127.0.0/16"), netip.MustParsePrefix("2001:db8:52::/110")}

// addReservedCIDRs adds a ServiceCIDR for each number of host bits, and reserves its upper band but for the start. remove deletes
// all of that and the Services of the check. It is also called when the check ends.
func addReservedCIDRs(ctx context.Context, cp *check.ControlPlane, sizes []int) (fills []*fill, remove func()) {
	ginkgo.GinkgoHelper()
	cidrs, taken := cp.Client().NetworkingV1().ServiceCIDRs(), networksInUse(ctx, cp)
	var names []string
	remove = sync.OnceFunc(func() { removeAdded(context.WithoutCancel(ctx), cp, names) })
	ginkgo.DeferCleanup(remove)
	allowed := func(err error) {
		if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) {
			check.NeedOtherServiceCIDR(smallCIDR, "the cluster does not let the run add a ServiceCIDR and reserve its addresses: %v", err)
		}
		check.Must(err)
	}
	for _, bits := range sizes {
		cidr := spareCIDR(cp.PrimaryFamily() == corev1.IPv6Protocol, bits, taken)
		if !cidr.IsValid() {
			check.NeedOtherServiceCIDR(smallCIDR, "the cluster uses the networks %v, from which the check adds ServiceCIDRs", sparePools)
		}
		object := &networkingv1.ServiceCIDR{ObjectMeta: metav1.ObjectMeta{Name: cp.Name(cp.Namespace()), Labels: check.RunLabels()}}
		object.Spec.CIDRs, names = []string{cidr.String()}, append(names, object.Name)
		_, err := candidate.Create(ctx, cidrs, object)
		allowed(err)
		taken, fills = append(taken, cidr), append(fills, &fill{cidr: cidr, bands: check.BandsOf(cidr)})
	}
	for _, f := range fills {
		var rest []netip.Addr
		for addr := check.AddressPlus(f.bands.DynamicFirst, big.NewInt(unreserved)); f.bands.InDynamic(addr); addr = addr.Next() {
			rest = append(rest, addr)
		}
		allowed(f.reserve(ctx, cp, rest))
	}
	return fills, remove
}

// removeAdded returns once the ServiceCIDRs are gone, so that no later check gets one of their addresses.
func removeAdded(ctx context.Context, cp *check.ControlPlane, names []string) {
	ctx, cancel := context.WithTimeout(ctx, fillTimeout)
	defer cancel()
	cidrs := cp.Client().NetworkingV1().ServiceCIDRs()
	check.Must(cp.DeleteServices(ctx))
	removeReserved(ctx, cp)
	// One that stays is terminating, so nothing is allocated from it, and the end of the run reports it.
	_ = wait.PollUntilContextTimeout(ctx, 200*time.Millisecond, 2*cidrEnds, true, func(ctx context.Context) (bool, error) {
		names = slices.DeleteFunc(names, func(name string) bool {
			_ = cidrs.Delete(ctx, name, metav1.DeleteOptions{}) // repeated until it has worked
			_, err := cidrs.Get(ctx, name, metav1.GetOptions{})
			return apierrors.IsNotFound(err)
		})
		return len(names) == 0, nil
	})
}

// networksInUse returns the ServiceCIDRs and pod CIDRs of the cluster, and the addresses of its nodes, pods and load balancers.
func networksInUse(ctx context.Context, cp *check.ControlPlane) (all []netip.Prefix) {
	ginkgo.GinkgoHelper()
	for _, path := range []string{check.ServiceCIDRs, "/api/v1/nodes", "/api/v1/pods", "/api/v1/services"} {
		// Every string is tried, since network plugins keep their CIDRs in annotations.
		for text := range bytes.SplitSeq(cp.Do(ctx, http.MethodGet, path, "", nil).Body, []byte(`"`)) {
			if p, err := netip.ParsePrefix(string(text)); err == nil && p.Bits() > 0 {
				all = append(all, p)
			} else if a, err := netip.ParseAddr(string(text)); err == nil {
				all = append(all, netip.PrefixFrom(a, a.BitLen()))
			}
		}
	}
	return all
}

// spareCIDR returns a CIDR that overlaps none of those taken, or an invalid one.
func spareCIDR(ipv6 bool, bits int, taken []netip.Prefix) netip.Prefix {
	for _, pool := range sparePools {
		for a := pool.Addr(); a.Is6() == ipv6 && pool.Contains(a); a = check.AddressPlus(a, big.NewInt(1<<bits)) {
			if p := netip.PrefixFrom(a, a.BitLen()-bits); !slices.ContainsFunc(taken, p.Overlaps) {
				return p
			}
		}
	}
	return netip.Prefix{}
}
