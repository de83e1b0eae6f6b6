package ranges

import (
	"context"
	"fmt"
	"math/big"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/onsi/ginkgo/v2"
	"golang.org/x/sync/errgroup"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/progress"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// To fill a large range, IPAddress objects reserve most of its upper band (KEP-1880), and Services take the rest. kube-apiserver counts
// all allocated addresses on each create, so the 65,278 Services for the upper band of a /16 would take an hour and a half of CPU time.
const (
	// freeCountAtEachEnd is how many addresses stay free at each end of the upper band.
	freeCountAtEachEnd = 16
	// freeCountInMiddle is how many randomly chosen addresses stay free between the two ends.
	freeCountInMiddle = 128
	// deletePageSize is how many reservations one request deletes.
	deletePageSize = 500
)

// usesBitmapAndIPAddress reports whether the server allocates like version 1.33, which picks an address from a bitmap, then
// creates its IPAddress, and rejects the Service if that object exists (pkg/registry/core/service/ipallocator/cidrallocator.go,
// v1.33.4, lines 366-373). It is not probed, because that would leak an address in the bitmap.
func usesBitmapAndIPAddress(cp *check.ControlPlane) bool {
	return cp.KnownVersion(">=1.33 <1.34") || harness.Active.Candidate.Describe().AllocatorDualWrite
}

// canReserve tests, with one address, whether an IPAddress object keeps Services from getting that address. If not, the caller
// fills the range with Services alone, so that a bug covered by another requirement does not fail this check.
func (f *Filled) canReserve(ctx context.Context, cp *check.ControlPlane) bool {
	ginkgo.GinkgoHelper()
	if usesBitmapAndIPAddress(cp) {
		return false
	}
	addr := f.bands.DynamicFirst
	for f.alreadyInUse[addr] {
		addr = addr.Next()
	}
	ip := &networkingv1.IPAddress{ObjectMeta: metav1.ObjectMeta{Name: addr.String(), Labels: check.RunLabels()}}
	Foreign()(ip)
	if _, err := insist.Create(ctx, cp.Client().NetworkingV1().IPAddresses(), ip); err != nil {
		return false
	}
	ignored := cp.Create(ctx, check.Service("trial", check.Unserved(), check.WithClusterIP(ip.Name))).Accepted()
	if ignored {
		cp.Delete(ctx, "trial")
	}
	if a := cp.Do(ctx, "DELETE", IPAddresses+"/"+ip.Name, "", nil); !a.Accepted() && a.Code != http.StatusNotFound {
		check.Abort("cannot delete the IPAddress that reserves an address: %s", a)
	}
	return !ignored
}

// reserveMostOfUpperBand reserves the free addresses of the upper band until the check ends, except those at its ends and a few in between.
func (f *Filled) reserveMostOfUpperBand(ctx context.Context, cp *check.ControlPlane) {
	ginkgo.GinkgoHelper()
	size := int(f.bands.DynamicCount().Int64())
	free := map[int]bool{} // keyed by the distance from the start of the band
	for i := range freeCountAtEachEnd {
		free[i], free[size-1-i] = true, true
	}
	for len(free) < 2*freeCountAtEachEnd+freeCountInMiddle {
		free[cp.Rand().IntN(size)] = true
	}
	var inside []netip.Addr
	for i := range size {
		addr := check.AddressPlus(f.bands.DynamicFirst, big.NewInt(int64(i)))
		if !free[i] && !f.alreadyInUse[addr] {
			inside = append(inside, addr)
		}
	}
	if !cp.Discardable() { // no cleanup is needed on a server that is emptied or replaced after the check
		ginkgo.DeferCleanup(func(ctx ginkgo.SpecContext) { deleteReservations(ctx, cp, len(f.reservedAddrs)) }, ginkgo.NodeTimeout(SlowFillTimeout))
	}
	check.Must(f.reserve(ctx, cp, inside))
	check.Record("reserved", "%d addresses in the upper band of %s, using IPAddress objects; %d at each end and %d in between were left free", len(inside), f.cidr, freeCountAtEachEnd, freeCountInMiddle)
}

func (f *Filled) reserve(ctx context.Context, cp *check.ControlPlane, addrs []netip.Addr) error {
	creating, ctx := errgroup.WithContext(ctx)
	creating.SetLimit(fillClientCount)
	f.reservedAddrs = map[netip.Addr]bool{}
	for i, addr := range addrs {
		labels := deletionShardLabels(i % fillClientCount)
		f.reservedAddrs[addr] = true
		progress.Count(len(f.reservedAddrs), len(addrs), "reservations")
		creating.Go(func() error {
			ip := &networkingv1.IPAddress{ObjectMeta: metav1.ObjectMeta{Name: addr.String(), Labels: labels}}
			Foreign()(ip)
			return cp.ArrangeIPAddress(ctx, ip)
		})
	}
	return creating.Wait()
}

// deletionShardLabels returns the labels of the reservations that one client deletes. Sharding helps because deletecollection is sequential.
func deletionShardLabels(client int) map[string]string {
	labels := check.RunLabels()
	labels["service-conformance/share"] = strconv.Itoa(client)
	return labels
}

// deleteReservations deletes the IPAddress objects with which this run reserved addresses. The parameter total is used only to show progress.
func deleteReservations(ctx context.Context, cp *check.ControlPlane, total int) {
	var pages atomic.Int64
	check.Concurrently(fillClientCount, func(client int) {
		deleteReservationShard(ctx, cp, client, func() { progress.Count(min(total, int(pages.Add(1))*deletePageSize), total, "reservations deleted") })
	})
}

func deleteReservationShard(ctx context.Context, cp *check.ControlPlane, client int, deletedPage func()) {
	ginkgo.GinkgoHelper()
	selector := metav1.FormatLabelSelector(metav1.SetAsLabelSelector(deletionShardLabels(client)))
	for {
		left, err := cp.Client().NetworkingV1().IPAddresses().List(ctx, metav1.ListOptions{LabelSelector: selector, Limit: 1})
		if apierrors.IsForbidden(err) { // a run that may not list IPAddress objects cannot have created any
			return
		}
		check.Must(err)
		if len(left.Items) == 0 {
			return
		}
		a := cp.Do(ctx, "DELETE", fmt.Sprintf("%s?labelSelector=%s&limit=%d", IPAddresses, url.QueryEscape(selector), deletePageSize), "", nil)
		if !a.Accepted() {
			check.Abort("cannot delete the IPAddress objects that reserve addresses: %s", a)
		}
		deletedPage()
	}
}

// abortIfReservationIgnored ends the check as unknown if a Service got an address that an IPAddress object reserves. Another
// requirement covers that bug, which would make this check's counts wrong.
func (f *Filled) abortIfReservationIgnored() {
	ginkgo.GinkgoHelper()
	if i := slices.IndexFunc(f.All(), func(addr netip.Addr) bool { return f.reservedAddrs[addr] }); i >= 0 {
		check.Abort("%s was allocated although an IPAddress object reserves it (%s), so counts for a partly reserved Service CIDR would be unreliable", f.All()[i], spec.AllocIPAddressReserves)
	}
}

func (f *Filled) describeUsedAndReserved() string {
	if len(f.reservedAddrs) == 0 {
		return fmt.Sprintf("%d of them already in use", len(f.alreadyInUse))
	}
	return fmt.Sprintf("%d of them already in use and %d reserved", len(f.alreadyInUse), len(f.reservedAddrs))
}
