package ranges

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/progress"
)

// The split of a range into a lower (static) and an upper (dynamic) band can be tested without filling the range. Services are created
// and deleted again, a few at a time, until a server without bands would almost certainly have allocated a value of the lower band.
const (
	// sampleClientCount is how many clients sample cluster IPs, each holding one at a time. Node ports are sampled by one client,
	// nodePortsPerService at a time, because kube-apiserver rewrites one shared record for each port and concurrent writes would conflict.
	sampleClientCount   = 8
	nodePortsPerService = 32
	// maxSampleSize limits the number of allocations in a sample. An empty /16 needs 5,295.
	maxSampleSize = 6000
	// quickSampleSize is the sample size in a run without slow checks, where other checks find the exact band boundary by filling a Service CIDR.
	quickSampleSize = 1000
	// quickPortSampleSize is the node port sample size in a run without slow checks, if other checks fill the range on dedicated API servers.
	quickPortSampleSize = 4 * nodePortsPerService
	// namesPerClient is how many names each client uses in turn. The Endpoints controller sends a rate-limited request for every deleted Service
	// (syncService in pkg/controller/endpoint, v1.37.1). The controller queues each name only once, so reusing names bounds its backlog.
	namesPerClient = 32
	// maxHeldAddresses limits how many upper-band addresses are requested explicitly beforehand, to test that dynamic allocation skips them.
	maxHeldAddresses = 64
)

// SampleClusterIPs tests the bands of the Service CIDR by repeatedly creating and deleting Services.
func SampleClusterIPs(ctx context.Context, cp *check.ControlPlane) {
	checkLowerBandIPNotReused(ctx, cp) // first, because it is cheap enough for a run that skips the sample
	cidr := Primary(cp)
	b := check.BandsOf(cidr)
	free := RoomIn(ctx, cp, cidr)
	n := free.sampleSize()
	if n > quickSampleSize && cp.Has(spec.SmallServiceCIDR) {
		check.NeedSlow("it needs %d Services; checks with exclusive use of the range verify its bands with fewer", n)
	}
	partial := n == maxSampleSize
	if n > quickSampleSize && (check.SmokeAsked() || cp.Has(spec.ManageServiceCIDRs) && !check.SlowAsked()) { // a small sample is enough here; FillAddedCIDRs is what finds the exact boundary of the bands
		n, partial = quickSampleSize, true
	}
	held := holdUpperAddresses(ctx, cp, min(maxHeldAddresses, b.Offset, free.Upper/8))
	taken := cp.AddressesInUse(ctx, cidr)
	addrs := sampleByCreateAndDelete(ctx, cp, n, sampleClientCount)
	maps.Copy(taken, cp.AddressesInUse(ctx, cidr))
	different := distinctAddresses(addrs)
	check.RecordAddresses("sample", fmt.Sprintf("%d dynamically allocated addresses (%d distinct), starting with %v", len(addrs), len(different), addrs[:min(len(addrs), 8)]), cidr, different, 0)
	check.Deciding(func() {
		for _, addr := range addrs {
			Expect(cidr.Contains(addr), InCIDR(addr, cidr)).To(BeTrue(), "cluster IP %s is in Service CIDR %s", addr, cidr)
		}
	}, spec.AllocDynamicInRange)
	check.Deciding(func() {
		for _, addr := range addrs {
			Expect(addr, check.As("a dynamically allocated cluster IP").After(dynamicCreatesFormat, len(addrs))).To(check.BeInRange(cidr))
		}
	}, spec.AllocDynamicNotNetworkOrBroadcast)
	check.Deciding(func() {
		for _, addr := range held {
			Expect(slices.Contains(different, addr), HeldTwice("cluster IP", addr, "a Service that requested it", "a later one without a clusterIP")).To(BeFalse(), "%s was allocated dynamically while another Service had it", addr)
		}
	}, spec.AllocDynamicFree, spec.AllocDynamicSkipsStatic)
	bounds := newAddressSample(cidr, addrs, slices.Collect(maps.Keys(taken)))
	check.InPart(bounds.recordBounds(), spec.AllocBandOffsetFormula, spec.AllocBandOffsetMinimum)
	if partial {
		check.InPart(fmt.Sprintf("a sample of %d covers little of %s", n, cidr), spec.AllocUpperBandFirst, spec.AllocDynamicFree)
	}
	check.Deciding(func() {
		if slices.ContainsFunc(addrs, b.InStatic) {
			RoomIn(ctx, cp, cidr).Need() // other Services may have filled the upper band meanwhile
		}
		subject := bandSubject(check.Upper, cidr, addrs, 0)
		for _, addr := range addrs {
			Expect(addr, subject).To(check.BeInBand(check.Upper, cidr), "the range had %d free addresses in its lower band and %d in its upper one", free.freeInLower, free.Upper)
		}
	}, bounds.staticBandRequirements(spec.AllocUpperBandFirst, spec.AllocBandOffsetFormula, spec.AllocBandOffsetMinimum)...)
	check.Deciding(bounds.expectReachesStaticBand, spec.AllocBandOffsetFormula)
	check.Deciding(func() {
		// Test the spread only if more than half of the upper band is free, and the CIDR is at most a /16. Another requirement covers larger CIDRs.
		if LastRequestable(b).IsValid() && free.Upper > int(b.DynamicCount().Int64())/2 {
			expectSpreadOverBand(cidr, addrs)
		}
		expectUnorderedAddresses(addrs[:check.OrderedBy()])
	}, spec.AllocDynamicRandom)
}

// SampleNodePorts is like SampleClusterIPs, but tests the node port range.
func SampleNodePorts(ctx context.Context, cp *check.ControlPlane) {
	first, last := cp.NodePorts()
	lower := check.NodePortBand(first, last)
	if lower == 0 {
		check.DoesNotBind("the node port range %d-%d is too small to be split into bands", first, last)
	}
	taken := map[int]bool{}
	room := func() Room {
		free := Room{rangeName: fmt.Sprintf("node port range %d-%d", first, last), freeInLower: lower, Upper: last - first + 1 - lower}
		for port := range cp.NodePortsInUse(ctx) {
			taken[int(port)] = true
			switch i := int(port) - first; {
			case i < 0 || int(port) > last:
			case i < lower:
				free.freeInLower--
			default:
				free.Upper--
			}
		}
		return free
	}
	free := room()
	n := free.sampleSize()
	if n > quickPortSampleSize && cp.Has(spec.ChosenServiceCIDR) && !check.SlowAsked() {
		n = quickPortSampleSize
		check.InPart(fmt.Sprintf("a sample of %d covers little of the %s", n, free.rangeName), spec.AllocNodePortUpperBandFirst)
	}
	ports := createAndDelete(ctx, cp, n, 1, spec.AllocNodePortDeleteReleases, func() *corev1.Service {
		return check.Service(cp.Name("sample"), check.Unserved(), WithNodePorts(nodePortsPerService))
	}, NodePorts)
	after := room()
	bounds := newPortSample(free.rangeName, first, last, ports, slices.Collect(maps.Keys(taken)))
	check.InPart(bounds.recordBounds(), spec.AllocNodePortBandOffset)
	check.Deciding(func() {
		if slices.Min(ports) < first+lower {
			after.Need()
		}
		Expect(slices.Min(ports), check.As("the lowest node port").After(AfterPorts+", while the upper band had %d free", len(ports), free.Upper).Expected("at least %d, where the upper band of %d-%d starts", first+lower, first, last)).To(BeNumerically(">=", first+lower), "the lowest of %d dynamically allocated node ports, with %d free in the lower band and %d in the upper band",
			len(ports), free.freeInLower, free.Upper)
	}, bounds.staticBandRequirements(spec.AllocNodePortUpperBandFirst, spec.AllocNodePortBandOffset)...)
	checkLowerBandPortNotReused(ctx, cp, room)
	check.Deciding(bounds.expectReachesStaticBand, spec.AllocNodePortBandOffset)
	check.Deciding(func() {
		head := slices.Clone(ports[:check.OrderedBy()])
		Expect(slices.IsSorted(head), InOrder("node ports", "ascending", head)).To(BeFalse(), "node ports were allocated in ascending order: %v", head)
		slices.Reverse(head)
		Expect(slices.IsSorted(head), InOrder("node ports", "descending (listed last to first)", head)).To(BeFalse(), "node ports were allocated in descending order (listed last to first): %v", head)
	}, spec.AllocNodePortRandom)
}

// holdUpperAddresses requests up to n random addresses of the upper band, and returns the addresses that the server granted.
func holdUpperAddresses(ctx context.Context, cp *check.ControlPlane, n int) (held []netip.Addr) {
	ginkgo.GinkgoHelper()
	for range n {
		addr := cp.RandomClusterIP(cp.PrimaryFamily())
		if ClusterIP(cp.Create(ctx, check.Service(cp.Name("held"), check.Unserved(), check.WithClusterIP(addr.String())))) == addr {
			held = append(held, addr)
		}
	}
	return held
}

// sampleByCreateAndDelete samples n cluster IPs. It cannot use dry runs, because kube-apiserver always gives a dry run the network address
// (allocateNextService in pkg/registry/core/service/ipallocator/ipallocator.go, v1.37.1).
func sampleByCreateAndDelete(ctx context.Context, cp *check.ControlPlane, n, clients int) []netip.Addr {
	ginkgo.GinkgoHelper()
	// kube-apiserver 1.33 records addresses both in a bitmap and as IPAddress objects. Use one client there, because a concurrent create is rejected
	// if it picks an address that is free in the bitmap but still has its IPAddress. The requirement alloc-history-explained covers that race.
	if usesBitmapAndIPAddress(cp) {
		clients = 1
	}
	return createAndDelete(ctx, cp, n, clients, spec.AllocDeleteReleases, func() *corev1.Service { return check.Service(cp.Name("sample"), check.Unserved()) },
		func(svc *corev1.Service) []netip.Addr { return []netip.Addr{ClusterIP(check.Response{Service: svc})} })
}

// createAndDelete creates Services and deletes each at once, until at least n values were allocated. One client creates the first Services,
// so that the order can be tested. Then all clients run concurrently. If the range runs out, the requirement passed as release fails.
func createAndDelete[T any](ctx context.Context, cp *check.ControlPlane, n, clients int, release spec.ID, service func() *corev1.Service, of func(*corev1.Service) []T) []T {
	ginkgo.GinkgoHelper()
	var mu sync.Mutex
	var all []T
	var full *check.Response           // the rejection for an exhausted range, if there was one
	names := make([][]string, clients) // the names of each client's deleted Services, oldest first
	once := func(client int) bool {
		svc, own := service(), &names[client]
		if len(*own) == namesPerClient {
			svc.Name, *own = (*own)[0], (*own)[1:]
		}
		a := cp.Create(ctx, svc)
		if a.Code == http.StatusConflict { // a controller's finalizer still holds the previous Service of this name
			svc = service()
			a = cp.Create(ctx, svc)
		}
		*own = append(*own, svc.Name)
		mu.Lock()
		if exhausted, _ := check.BeExhausted().Match(a); exhausted && len(all) > 0 {
			full = &a
			mu.Unlock()
			return false
		}
		mu.Unlock()
		Expect(a).To(check.BeAccepted())
		mu.Lock()
		all = append(all, of(a.Service)...)
		progress.Count(min(len(all), n), n, "allocations")
		enough := len(all) >= n
		mu.Unlock()
		Expect(cp.Delete(ctx, svc.Name)).To(check.BeAccepted())
		return !enough
	}
	for len(all) < check.OrderedBy() && full == nil {
		once(0)
	}
	var stop atomic.Bool
	check.Concurrently(clients, func(client int) {
		defer stop.Store(true)
		for !stop.Load() && once(client) {
		}
	})
	if full != nil {
		check.Deciding(func() {
			Expect(*full).To(check.BeAccepted(), "after %d allocations whose Services were all deleted again", len(all))
		}, release)
	}
	return all
}
