package ranges

import (
	"context"
	"math/big"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/onsi/ginkgo/v2"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// addReservedCIDRs adds a ServiceCIDR for each number of host bits, and reserves all but the start of its upper band. The returned function
// deletes the ServiceCIDRs, the reservations and the Services of the check. It is also called when the check ends.
func addReservedCIDRs(ctx context.Context, cp *check.ControlPlane, sizes []int) (fills []*Filled, remove func()) {
	ginkgo.GinkgoHelper()
	cidrs, spare := cp.Client().NetworkingV1().ServiceCIDRs(), SpareCIDRs(ctx, cp, sizes...)
	var names []string
	remove = sync.OnceFunc(func() { removeAddedCIDRs(context.WithoutCancel(ctx), cp, names, fills) })
	ginkgo.DeferCleanup(remove)
	allowed := func(err error) {
		if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) {
			check.NeedOtherServiceCIDR(fillableCIDRSizeText, "the cluster does not let the run add a ServiceCIDR and reserve its addresses: %v", err)
		}
		check.Must(err)
	}
	for _, cidr := range spare {
		object := &networkingv1.ServiceCIDR{ObjectMeta: metav1.ObjectMeta{Name: cp.Name(cp.Namespace()), Labels: check.RunLabels()}}
		object.Spec.CIDRs, names = []string{cidr.String()}, append(names, object.Name)
		_, err := insist.Create(ctx, cidrs, object)
		allowed(err)
		fills = append(fills, &Filled{cidr: cidr, bands: check.BandsOf(cidr)})
	}
	for _, f := range fills {
		var rest []netip.Addr
		for addr := check.AddressPlus(f.bands.DynamicFirst, big.NewInt(unreservedCount)); f.bands.InDynamic(addr); addr = addr.Next() {
			rest = append(rest, addr)
		}
		allowed(f.reserve(ctx, cp, rest))
	}
	return fills, remove
}

// removeAddedCIDRs returns once the ServiceCIDRs are gone, so that no later check gets one of their addresses.
func removeAddedCIDRs(ctx context.Context, cp *check.ControlPlane, names []string, fills []*Filled) {
	ctx, cancel := context.WithTimeout(ctx, FillTimeout)
	defer cancel()
	cidrs := cp.Client().NetworkingV1().ServiceCIDRs()
	check.Must(cp.DeleteServices(ctx))
	reserved := 0
	for _, f := range fills {
		reserved += len(f.reservedAddrs)
	}
	deleteReservations(ctx, cp, reserved)
	// Ignore a timeout: a remaining ServiceCIDR is terminating, so nothing is allocated from it, and the run reports it as a leftover at the end.
	_ = wait.PollUntilContextTimeout(ctx, 200*time.Millisecond, 2*CIDRDeletion, true, func(ctx context.Context) (bool, error) {
		names = slices.DeleteFunc(names, func(name string) bool {
			_ = cidrs.Delete(ctx, name, metav1.DeleteOptions{}) // the poll retries a failed delete
			_, err := cidrs.Get(ctx, name, metav1.GetOptions{})
			return apierrors.IsNotFound(err)
		})
		return len(names) == 0, nil
	})
}
