package invariant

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
	"github.com/service-conformance/conformance/internal/check/workspace"
	"github.com/service-conformance/conformance/internal/model/bands"
	"github.com/service-conformance/conformance/internal/model/writes"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// bandInvariant verifies that dynamic cluster IPs and node ports come from the upper (dynamic) band of their range while that band has room. It
// counts every value that might be in use as taken, so it detects nothing once the band looks nearly full. Checks that fill a band cover that case.
type bandInvariant struct {
	workspace *workspace.Workspace
	exclusive bool // no other client creates Services
	pools     []*bandedPool
	// rangesChanged is set if the cluster has additional ServiceCIDRs, or the check has written a ServiceCIDR or IPAddress. Cluster IPs are then not verified.
	rangesChanged atomic.Bool
	// maxPendingAllocations is an upper bound on the number of addresses or ports that are held by writes in flight, or leaked by failed writes.
	maxPendingAllocations atomic.Int64
	mu                    sync.Mutex
}

// bandedPool is a range that the server allocates from, split into a lower and an upper band: a Service CIDR or the node port range.
type bandedPool struct {
	requirement              spec.ID // the requirement that the upper band is used first
	upperBandText            string
	upperBandSize            int
	inLowerBand, inUpperBand func(writes.Value) bool
	// takenValues holds each value of the upper band that was ever seen in use, because a server may be slow to notice a release.
	takenValues      map[writes.Value]bool
	isViolationFound bool
}

// sharedServerHeadroom is how many values of the upper band must look free on a shared server before a lower-band allocation counts as a bug.
// Other clients may release that many values between the allocation and the listing of their Services.
const sharedServerHeadroom = 128

func (b *bandInvariant) initPools() {
	for _, cidr := range b.workspace.Lease.ServiceCIDRs() {
		split := bands.Of(cidr)
		size, _ := split.DynamicCount().Float64()
		b.pools = append(b.pools, &bandedPool{
			requirement: spec.AllocUpperBandFirst, upperBandText: fmt.Sprint(split.DynamicFirst, "-", split.Last),
			upperBandSize: int(min(size, math.MaxInt32)), takenValues: map[writes.Value]bool{},
			inLowerBand: func(v writes.Value) bool { return split.InStatic(v.IP) }, inUpperBand: func(v writes.Value) bool { return split.InDynamic(v.IP) },
		})
	}
	first, last := b.workspace.Lease.NodePorts()
	start := first + bands.OfNodePorts(first, last)
	b.pools = append(b.pools, &bandedPool{
		requirement: spec.AllocNodePortUpperBandFirst, upperBandText: fmt.Sprint(start, "-", last), upperBandSize: last - start + 1, takenValues: map[writes.Value]bool{},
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
				p.takenValues[v] = true
			}
		}
	}
}

// findViolations returns a violation for each pool whose lower band the server used although the upper band had room.
func (b *bandInvariant) findViolations(ctx context.Context, stored *corev1.Service, w writes.Write) (found []Violation) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.markTaken(writes.Held(stored)...)
	for _, v := range writes.HeldOnlyBy(stored, w.Old, w.Requested) {
		for _, p := range b.pools {
			if !p.inLowerBand(v) || p.isViolationFound || v.IP.IsValid() && (b.rangesChanged.Load() || hasMalformedClusterIP(w.Requested)) {
				continue
			}
			p.isViolationFound = b.upperBandHasRoom(p) && b.markClusterValuesTaken(ctx) && b.upperBandHasRoom(p)
			if p.isViolationFound {
				found = append(found, Violation{
					Breaks: []spec.ID{p.requirement}, Kind: bug.WrongValue, Subject: "what the API server chose for Service " + stored.Name,
					Expected: "a value of the upper band " + p.upperBandText + ", which has free ones", Observed: v.String() + ", in the lower band",
				})
			}
		}
	}
	return found
}

// hasMalformedClusterIP reports whether the requested clusterIP is set but is not a plain IP address. The server may store such an
// address in another spelling, which would be mistaken for a dynamic allocation.
func hasMalformedClusterIP(requested *corev1.Service) bool {
	return requested.Spec.ClusterIP != "" && writes.FamilyOf(requested.Spec.ClusterIP) == ""
}

func (b *bandInvariant) upperBandHasRoom(p *bandedPool) bool {
	headroom := p.upperBandSize / 4 // allow for values that earlier checks made the server leak
	if !b.exclusive {
		headroom = max(headroom, sharedServerHeadroom)
	}
	return p.upperBandSize-len(p.takenValues)-int(b.maxPendingAllocations.Load()) > headroom
}

// markClusterValuesTaken marks the values of all Services and IPAddress objects as taken, and reports whether it could list them. Listing is rare: it follows a
// lower-band allocation, which a correct server makes only when the upper band is full.
func (b *bandInvariant) markClusterValuesTaken(ctx context.Context) bool {
	services, err := b.workspace.Client.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return false
	}
	for i := range services.Items {
		b.markTaken(writes.Held(&services.Items[i])...)
	}
	addresses, err := b.workspace.Client.NetworkingV1().IPAddresses().List(ctx, metav1.ListOptions{})
	if err != nil {
		return apierrors.IsNotFound(err)
	}
	for i := range addresses.Items {
		ip, _ := netip.ParseAddr(addresses.Items[i].Name) // an invalid name gives the zero Addr, which is in no band
		b.markTaken(writes.Value{IP: ip})
	}
	return true
}
