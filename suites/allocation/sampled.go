package allocation

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/big"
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
)

// Bands can be seen without filling a range: Services are created and deleted again, a few at a time, until a server without bands would have
// handed out something of the lower one.
const (
	// sampleClients is how many clients do so, each with one address at a time. One client takes samplePorts node ports at a time: kube-apiserver
	// writes one record for each port, which several clients would have to write again and again.
	sampleClients = 8
	samplePorts   = 32
	// largestSample bounds how many addresses or ports are looked at. A /16 whose bands are free takes 5,295.
	largestSample = 6000
	// quickSample is what is looked at unless the run asks for slow checks, where other checks can fill a Service CIDR.
	quickSample = 1000
	// sampleNames is how many names each client uses in turn. The Endpoints controller sends a rate-limited request for every deleted
	// Service (syncService in pkg/controller/endpoint, v1.37.1). It queues a name only once, so this bounds the backlog that delays others.
	sampleNames = 32
	// mostHeld bounds how many statically allocated addresses the sample has to avoid.
	mostHeld = 64
)

var _ = ginkgo.Describe("bands of a range in use", func() {
	check.It(spec.AllocUpperBandFirst, "allocates cluster IPs only from the upper band while Services are repeatedly created and deleted", check.OnEachServiceCIDR("10.96.0.0/24"),
		check.Also(spec.AllocDynamicInRange, spec.AllocDynamicNotNetworkOrBroadcast, spec.AllocDynamicRandom),
		check.Aside(spec.AllocBandOffsetFormula, spec.AllocBandOffsetMinimum, spec.AllocDynamicFree, spec.AllocDynamicSkipsStatic), check.Deepens(), check.Long(), check.Timeout(fillTimeout),
		check.AloneUnless(spec.SmallServiceCIDR), // only there are samples large, and other checks would prolong the churn
		func(ctx context.Context, cp *check.ControlPlane) {
			cidr := primaryRange(cp)
			b := check.BandsOf(cidr)
			free := freeAddresses(ctx, cp, cidr)
			n := free.sampleSize()
			if n > quickSample && cp.Has(spec.SmallServiceCIDR) {
				check.NeedSlow("it needs %d Services; checks with exclusive use of the range verify its bands with fewer", n)
			}
			held := holdUpperAddresses(ctx, cp, min(mostHeld, b.Offset, free.upper/8))
			taken := cp.AddressesInUse(ctx, cidr)
			addrs := churnAddresses(ctx, cp, n, sampleClients)
			maps.Copy(taken, cp.AddressesInUse(ctx, cidr))
			different := distinct(addrs)
			check.RecordAddresses("sample", fmt.Sprintf("%d dynamically allocated addresses (%d distinct), starting with %v", len(addrs), len(different), addrs[:min(len(addrs), 8)]), cidr, different, 0)
			check.Deciding(func() {
				for _, addr := range addrs {
					Expect(cidr.Contains(addr), inCIDR(addr, cidr)).To(BeTrue(), "cluster IP %s is in Service CIDR %s", addr, cidr)
				}
			}, spec.AllocDynamicInRange)
			check.Deciding(func() {
				for _, addr := range addrs {
					Expect(addr, check.As("a dynamically allocated cluster IP").After(createdDynamic, len(addrs))).To(check.BeInRange(cidr))
				}
			}, spec.AllocDynamicNotNetworkOrBroadcast)
			check.Deciding(func() {
				for _, addr := range held {
					Expect(slices.Contains(different, addr), heldTwice("cluster IP", addr, "a Service that requested it", "a later one without a clusterIP")).To(BeFalse(), "%s was allocated dynamically while another Service had it", addr)
				}
			}, spec.AllocDynamicFree, spec.AllocDynamicSkipsStatic)
			bounds := addressSample(cidr, addrs, slices.Collect(maps.Keys(taken)))
			check.InPart(bounds.record(), spec.AllocBandOffsetFormula, spec.AllocBandOffsetMinimum)
			if n == largestSample {
				check.InPart(fmt.Sprintf("a sample of %d covers little of %s", n, cidr), spec.AllocUpperBandFirst, spec.AllocDynamicFree)
			}
			check.Deciding(func() {
				if slices.ContainsFunc(addrs, b.InStatic) {
					freeAddresses(ctx, cp, cidr).haveRoom() // others may have filled the upper band meanwhile
				}
				subject := allInBand(check.Upper, cidr, addrs, 0)
				for _, addr := range addrs {
					Expect(addr, subject).To(check.BeInBand(check.Upper, cidr), "the range had %d free addresses in its lower band and %d in its upper one", free.lower, free.upper)
				}
			}, bounds.aboutStaticBand(spec.AllocUpperBandFirst, spec.AllocBandOffsetFormula, spec.AllocBandOffsetMinimum)...)
			check.Deciding(bounds.reachStaticBand, spec.AllocBandOffsetFormula)
			check.Deciding(func() {
				// Whole quarters may be taken. Whether all of a CIDR beyond a /16 is used is a requirement of its own.
				if lastNameable(b).IsValid() && free.upper > int(b.DynamicCount().Int64())/2 {
					beSpread(cidr, addrs)
				}
				beInNoOrder(addrs[:check.OrderedBy()])
			}, spec.AllocDynamicRandom)
		})

	check.It(spec.AllocNodePortUpperBandFirst, "allocates node ports only from the upper band while Services are repeatedly created and deleted", check.Also(spec.AllocNodePortRandom), check.Long(),
		check.Aside(spec.AllocNodePortBandOffset), check.Timeout(fillTimeout),
		func(ctx context.Context, cp *check.ControlPlane) {
			first, last := cp.NodePorts()
			lower := check.NodePortBand(first, last)
			if lower == 0 {
				check.DoesNotBind("the node port range %d-%d is too small to be split into bands", first, last)
			}
			taken := map[int]bool{}
			room := func() freeNumbers {
				free := freeNumbers{what: fmt.Sprintf("node port range %d-%d", first, last), lower: lower, upper: last - first + 1 - lower}
				for port := range cp.NodePortsInUse(ctx) {
					taken[int(port)] = true
					switch i := int(port) - first; {
					case i < 0 || int(port) > last:
					case i < lower:
						free.lower--
					default:
						free.upper--
					}
				}
				return free
			}
			free := room()
			ports := comeAndGo(ctx, cp, free.sampleSize(), 1, spec.AllocNodePortDeleteReleases, func() *corev1.Service {
				return check.Service(cp.Name("sample"), check.Unserved(), manyPorts(samplePorts))
			}, nodePorts)
			after := room()
			bounds := portSample(free.what, first, last, ports, slices.Collect(maps.Keys(taken)))
			check.InPart(bounds.record(), spec.AllocNodePortBandOffset)
			check.Deciding(func() {
				if slices.Min(ports) < first+lower {
					after.haveRoom()
				}
				Expect(slices.Min(ports), check.As("the lowest node port").After(allocatedPorts+", while the upper band had %d free", len(ports), free.upper).Expected("at least %d, where the upper band of %d-%d starts", first+lower, first, last)).To(BeNumerically(">=", first+lower), "the lowest of %d dynamically allocated node ports, with %d free in the lower band and %d in the upper band",
					len(ports), free.lower, free.upper)
			}, bounds.aboutStaticBand(spec.AllocNodePortUpperBandFirst, spec.AllocNodePortBandOffset)...)
			check.Deciding(bounds.reachStaticBand, spec.AllocNodePortBandOffset)
			check.Deciding(func() {
				head := slices.Clone(ports[:check.OrderedBy()])
				Expect(slices.IsSorted(head), inOrder("node ports", "ascending", head)).To(BeFalse(), "node ports were allocated in ascending order: %v", head)
				slices.Reverse(head)
				Expect(slices.IsSorted(head), inOrder("node ports", "descending (listed last to first)", head)).To(BeFalse(), "node ports were allocated in descending order (listed last to first): %v", head)
			}, spec.AllocNodePortRandom)
		})

	check.It(spec.AllocStaticUpperBand, "assigns a free requested clusterIP at the band edges and rejects one outside the Service CIDR", check.OnEachServiceCIDR("10.96.0.0/24"),
		check.Also(spec.AllocStaticWholeLowerBand, spec.AllocStaticExact, spec.AllocStaticOutOfRange),
		func(ctx context.Context, cp *check.ControlPlane) {
			cidr := primaryRange(cp)
			b := check.BandsOf(cidr)
			used := cp.AddressesInUse(ctx, cidr)
			static, dynamic := b.StaticLast, b.DynamicFirst // or the free addresses nearest to them
			for used[static] && b.InStatic(static.Prev()) {
				static = static.Prev()
			}
			for used[dynamic] && b.InDynamic(dynamic.Next()) {
				dynamic = dynamic.Next()
			}
			for _, addr := range slices.Compact([]netip.Addr{static, dynamic, lastNameable(b)}) {
				if !addr.IsValid() {
					continue
				}
				a, free := atFreeAddress(ctx, cp, cidr, addr, func() check.Response {
					return cp.Create(ctx, check.Service(cp.Name("edge"), check.Unserved(), check.WithClusterIP(addr.String())))
				})
				if !free {
					continue
				}
				nameable := spec.AllocStaticUpperBand
				if b.InStatic(addr) {
					nameable = spec.AllocStaticWholeLowerBand
				}
				check.Deciding(func() { Expect(a).To(check.BeAccepted()) }, nameable)
				check.Deciding(func() { Expect(clusterIPOf(a)).To(Equal(addr)) }, spec.AllocStaticExact)
				Expect(cp.Delete(ctx, a.Service.Name)).To(check.BeAccepted())
			}
			size := new(big.Int).Lsh(big.NewInt(1), uint(cidr.Addr().BitLen()-cidr.Bits()))
			for _, addr := range []netip.Addr{b.Network.Prev(), check.AddressPlus(b.Network, size)} {
				check.Deciding(func() { refuseAddress(ctx, cp, addr) }, spec.AllocStaticOutOfRange)
			}
		})

	check.It(spec.AllocNodePortStaticAnyBand, "assigns a requested nodePort from either the lower or the upper band",
		func(ctx context.Context, cp *check.ControlPlane) {
			first, last := cp.NodePorts()
			if check.NodePortBand(first, last) == 0 {
				check.DoesNotBind("the node port range %d-%d is too small to be split into bands", first, last)
			}
			port, a := cp.RequestUnusedNodePort(ctx, func(port int) check.Response {
				return cp.Create(ctx, check.Service("lower", onNodePort(port)))
			})
			Expect(a).To(check.BeAccepted())
			Expect(nodePorts(a.Service), check.As("the node ports").Got(a)).To(Equal([]int{port}))
			createOnChosenPort(ctx, cp)
		})

	check.It(spec.AllocNodePortDeleteReleases, "releases a node port of the lower band for reuse when its Service is deleted",
		func(ctx context.Context, cp *check.ControlPlane) {
			port := int(cp.FreeNodePorts(ctx, 1)[0])
			Expect(cp.Create(ctx, check.Service("first", onNodePort(port)))).To(check.BeAccepted())
			Expect(cp.Create(ctx, check.Service("duplicate", onNodePort(port)))).To(check.BeRefusedNodePort())
			Expect(cp.Delete(ctx, "first")).To(check.BeAccepted())
			check.Converge(ctx, fmt.Sprintf("reuse of node port %d", port), named, func(g Gomega) {
				g.Expect(cp.Create(ctx, check.Service("again", onNodePort(port)))).To(check.BeAccepted())
			})
		})

	check.It(spec.AllocNodePortConcurrentStatic, "assigns a lower-band nodePort that 32 clients request concurrently to exactly one of them",
		func(ctx context.Context, cp *check.ControlPlane) {
			port := int(cp.FreeNodePorts(ctx, 1)[0])
			oneWins(ctx, cp, func(int) *corev1.Service { return check.Service(cp.Name("racer"), onNodePort(port)) }, check.BeRefusedNodePort())
		})
})

// distinct are the different ones of addresses, in the order in which they came.
func distinct(addrs []netip.Addr) (different []netip.Addr) {
	seen := map[netip.Addr]bool{}
	for _, addr := range addrs {
		if !seen[addr] {
			seen[addr] = true
			different = append(different, addr)
		}
	}
	return different
}

// lastNameable is the last address of a range. In ranges larger than a /16, whether it can be named is a requirement of its own.
func lastNameable(b check.Bands) netip.Addr {
	if b.Usable.Cmp(big.NewInt(largestFill)) < 0 {
		return b.Last
	}
	return netip.Addr{}
}

// freeNumbers is how many addresses or node ports of each band nobody has.
type freeNumbers struct {
	what         string
	lower, upper int
}

// freeAddresses counts those of an address range.
func freeAddresses(ctx context.Context, cp *check.ControlPlane, cidr netip.Prefix) freeNumbers {
	ginkgo.GinkgoHelper()
	b := check.BandsOf(cidr)
	if b.Offset == 0 {
		check.DoesNotBind("the Service CIDR %s is too small to be split into bands", cidr)
	}
	free := freeNumbers{what: "Service CIDR " + cidr.String(), lower: b.Offset, upper: math.MaxInt32}
	if b.DynamicCount().Cmp(big.NewInt(math.MaxInt32)) < 0 { // more makes no difference to a sample
		free.upper = int(b.DynamicCount().Int64())
	}
	for addr := range cp.AddressesInUse(ctx, cidr) {
		switch {
		case b.InStatic(addr):
			free.lower--
		case b.InDynamic(addr):
			free.upper--
		}
	}
	return free
}

// haveRoom ends the check as not judged where others leave too little of the upper band: the lower one may be used then.
func (f freeNumbers) haveRoom() {
	ginkgo.GinkgoHelper()
	if f.upper < 3*samplePorts {
		check.LeaveUnjudged(check.ByFreeRange, "only %d values are free in the dynamic band of the %s, but the check needs up to %d at once", max(0, f.upper), f.what, samplePorts)
	}
}

// sampleSize is how many have to be handed out until one of the lower band is among them, if there are no bands. Beyond a /16
// that takes too long, and the bounds of the band offset are wider.
func (f freeNumbers) sampleSize() int {
	ginkgo.GinkgoHelper()
	f.haveRoom()
	if f.lower <= 0 {
		check.LeaveUnjudged(check.ByFreeRange, "the static band of the %s is full", f.what)
	}
	n := check.TrialsUntil(float64(f.lower) / (float64(f.lower) + float64(f.upper)))
	return max(min(n, largestSample), check.OrderedBy())
}

// holdUpperAddresses requests up to n random addresses of the upper band, and returns those that it got.
func holdUpperAddresses(ctx context.Context, cp *check.ControlPlane, n int) (held []netip.Addr) {
	ginkgo.GinkgoHelper()
	for range n {
		addr := randomAddress(cp, cp.CIDR())
		if clusterIP(cp.Create(ctx, check.Service(cp.Name("held"), check.Unserved(), check.WithClusterIP(addr.String())))) == addr {
			held = append(held, addr)
		}
	}
	return held
}

// churnAddresses is comeAndGo for cluster IPs. Dry runs cannot replace it: kube-apiserver returns the network address for them
// (allocateNextService in pkg/registry/core/service/ipallocator/ipallocator.go, v1.37.1).
func churnAddresses(ctx context.Context, cp *check.ControlPlane, n, clients int) []netip.Addr {
	ginkgo.GinkgoHelper()
	return comeAndGo(ctx, cp, n, clients, spec.AllocDeleteReleases, func() *corev1.Service { return check.Service(cp.Name("sample"), check.Unserved()) },
		func(svc *corev1.Service) []netip.Addr { return []netip.Addr{clusterIP(check.Response{Service: svc})} })
}

// comeAndGo creates Services and deletes each at once, until at least n addresses or ports were handed out. The first of them, as many as tell an
// order, come to one client in that order; the rest to as many clients as clients says. If the range runs out, that counts against release.
func comeAndGo[T any](ctx context.Context, cp *check.ControlPlane, n, clients int, release spec.ID, service func() *corev1.Service, of func(*corev1.Service) []T) []T {
	ginkgo.GinkgoHelper()
	var mu sync.Mutex
	var all []T
	var full *check.Response           // the rejection for lack of room, if there was one
	names := make([][]string, clients) // of deleted Services, the oldest first
	once := func(client int) bool {
		svc, own := service(), &names[client]
		if len(*own) == sampleNames {
			svc.Name, *own = (*own)[0], (*own)[1:]
		}
		a := cp.Create(ctx, svc)
		if a.Code == http.StatusConflict { // a controller's finalizer still holds the previous one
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
