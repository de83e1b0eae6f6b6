package check

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"net/netip"
	"sync"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/writes"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// bandInvariant verifies that the server allocates cluster IPs and node ports from the upper band of their range while that band has room. It counts
// every value that might be in use as taken, so it cannot verify the last few values. Checks that fill a band cover those.
type bandInvariant struct {
	cp    *ControlPlane
	pools []*bandedPool
	// rangesChanged is set once the check has written an IPAddress or a ServiceCIDR.
	rangesChanged atomic.Bool
	// maxPendingAllocations is an upper bound on the number of addresses or ports that are held by writes in flight, or leaked by failed writes.
	maxPendingAllocations atomic.Int64
	mu                    sync.Mutex
}

// bandedPool is a Service CIDR or the node port range.
type bandedPool struct {
	requirement              spec.ID
	upperBand                string
	size                     int
	inLowerBand, inUpperBand func(writes.Value) bool
	// taken holds each value of the upper band that was ever seen in use, because a server may be slow to notice a release.
	taken    map[writes.Value]bool
	violated bool
}

// sharedHeadroom is a safety margin on a shared server: other clients may release this many values before we can list their Services.
const sharedHeadroom = 128

func (b *bandInvariant) initPools(cp *ControlPlane) {
	b.cp = cp
	b.rangesChanged.Store(len(cp.further) > 0)
	for _, cidr := range cp.lease.ServiceCIDRs() {
		bands := BandsOf(cidr)
		size, _ := bands.DynamicCount().Float64()
		b.pools = append(b.pools, &bandedPool{
			requirement: spec.AllocUpperBandFirst, upperBand: fmt.Sprint(bands.DynamicFirst, "-", bands.Last), size: int(min(size, math.MaxInt32)), taken: map[writes.Value]bool{},
			inLowerBand: func(v writes.Value) bool { return bands.InStatic(v.IP) }, inUpperBand: func(v writes.Value) bool { return bands.InDynamic(v.IP) },
		})
	}
	first, last := cp.NodePorts()
	start := first + NodePortBand(first, last)
	b.pools = append(b.pools, &bandedPool{
		requirement: spec.AllocNodePortUpperBandFirst, upperBand: fmt.Sprint(start, "-", last), size: last - start + 1, taken: map[writes.Value]bool{},
		inLowerBand: func(v writes.Value) bool { return first <= int(v.Port) && int(v.Port) < start }, inUpperBand: func(v writes.Value) bool { return start <= int(v.Port) },
	})
}

// adjustPendingAllocations changes b.maxPendingAllocations by the most addresses or ports that a request with this body can allocate. sign is 1 or -1.
func (b *bandInvariant) adjustPendingAllocations(body []byte, sign int) {
	b.maxPendingAllocations.Add(int64(sign * (1 + bytes.Count(body, []byte(`"port"`)))))
}

func (b *bandInvariant) markTaken(values ...writes.Value) {
	for _, p := range b.pools {
		for _, v := range values {
			if p.inUpperBand(v) {
				p.taken[v] = true
			}
		}
	}
}

// check returns a violation for each pool whose lower band the server used although the upper band had room.
func (b *bandInvariant) check(ctx context.Context, stored *corev1.Service, w writes.Write) (found []Violation) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.markTaken(writes.Held(stored)...)
	for _, v := range writes.HeldOnlyBy(stored, w.Old, w.Requested) {
		for _, p := range b.pools {
			if !p.inLowerBand(v) || p.violated || v.IP.IsValid() && (b.rangesChanged.Load() || hasMalformedClusterIP(w.Requested)) {
				continue
			}
			p.violated = b.hasRoom(p) && b.markClusterValuesTaken(ctx) && b.hasRoom(p)
			if p.violated {
				found = append(found, Violation{
					Breaks: []spec.ID{p.requirement}, Kind: bug.WrongValue, Subject: "what the API server chose for Service " + stored.Name,
					Expected: "a value of the upper band " + p.upperBand + ", which has free ones", Observed: v.String() + ", in the lower band",
				})
			}
		}
	}
	return found
}

// hasMalformedClusterIP reports whether the requested clusterIP is set but is not a plain IP address. The server may store another spelling.
func hasMalformedClusterIP(requested *corev1.Service) bool {
	return requested.Spec.ClusterIP != "" && writes.FamilyOf(requested.Spec.ClusterIP) == ""
}

func (b *bandInvariant) hasRoom(p *bandedPool) bool {
	headroom := p.size / 4 // allow for values that earlier checks made the server leak
	if !b.cp.exclusive {
		headroom = max(headroom, sharedHeadroom)
	}
	return p.size-len(p.taken)-int(b.maxPendingAllocations.Load()) > headroom
}

// markClusterValuesTaken marks the values of all Services and IPAddress objects as taken, and reports whether it could list them. With a
// correct server, it is called only once an upper band is nearly full.
func (b *bandInvariant) markClusterValuesTaken(ctx context.Context) bool {
	services, err := b.cp.client.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return false
	}
	for i := range services.Items {
		b.markTaken(writes.Held(&services.Items[i])...)
	}
	addresses, err := b.cp.client.NetworkingV1().IPAddresses().List(ctx, metav1.ListOptions{})
	if err != nil {
		return apierrors.IsNotFound(err)
	}
	for i := range addresses.Items {
		ip, _ := netip.ParseAddr(addresses.Items[i].Name) // an invalid name gives the zero Addr, which is in no band
		b.markTaken(writes.Value{IP: ip})
	}
	return true
}
