package check

import (
	"context"
	"maps"
	"math/big"
	"net/netip"
	"strings"
	"sync"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/check/workspace"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result"
)

// headroomFactor keeps room for other clients: a check that needs n addresses or ports of a shared range runs only if
// headroomFactor*n are free. With this value, a check that needs 64 addresses fits in a /24.
const headroomFactor = 3

// NeedAddresses ends the check as not tested if the Service CIDR is too full for n more addresses: other clients could
// be starved, and a rejection would not be a bug. If only other checks fill the range, this check is retried later.
func (cp *ControlPlane) NeedAddresses(ctx context.Context, n int) {
	ginkgo.GinkgoHelper()
	if !cp.CIDR().IsValid() {
		return
	}
	owners, usable := cp.AddressOwners(ctx, cp.CIDR()), BandsOf(cp.CIDR()).Usable
	fits := func(want int) bool { return usable.Cmp(big.NewInt(int64(len(owners)+want))) >= 0 }
	crowded := !fits(headroomFactor * n)
	maps.DeleteFunc(owners, func(_ netip.Addr, owner string) bool { return strings.HasPrefix(owner, workspace.NamespacePrefix) })
	switch {
	case !fits(headroomFactor * n):
		LeaveUnjudged(result.ByFreeRange, "Service CIDR %s has %d free addresses, but the check needs %d at once", cp.CIDR(), usable.Int64()-int64(len(owners)), n)
	case crowded:
		TooSlow("other checks hold too many addresses of Service CIDR %s, and this one needs %d at once", cp.CIDR(), n)
	}
}

// NeedNodePorts ends the check as not tested if the node port range is too full for n more ports; see NeedAddresses.
func (cp *ControlPlane) NeedNodePorts(ctx context.Context, n int) {
	ginkgo.GinkgoHelper()
	first, last := cp.NodePorts()
	if free := last - first + 1 - len(cp.NodePortsInUse(ctx)); free < headroomFactor*n {
		LeaveUnjudged(result.ByFreeRange, "node port range %d-%d has %d free ports, but the check needs %d at once", first, last, free, n)
	}
}

// AddressesInUse returns the cluster IPs within cidr of all Services in all namespaces.
func (cp *ControlPlane) AddressesInUse(ctx context.Context, cidr netip.Prefix) map[netip.Addr]bool {
	ginkgo.GinkgoHelper()
	used := map[netip.Addr]bool{}
	for addr := range cp.AddressOwners(ctx, cidr) {
		used[addr] = true
	}
	return used
}

// AddressOwners returns the "namespace/name" of the Service that has each cluster IP within cidr.
func (cp *ControlPlane) AddressOwners(ctx context.Context, cidr netip.Prefix) map[netip.Addr]string {
	ginkgo.GinkgoHelper()
	list, err := cp.workspace.Client.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	Must(err)
	owners := map[netip.Addr]string{}
	for i := range list.Items {
		s := &list.Items[i]
		for _, ip := range s.Spec.ClusterIPs {
			if addr, err := netip.ParseAddr(ip); err == nil && cidr.Contains(addr) {
				owners[addr] = s.Namespace + "/" + s.Name
			}
		}
	}
	return owners
}

// bulkNamespace tracks the namespace that gets the next of a check's hundreds of Services (see InBulk). An empty name means the check's main namespace.
type bulkNamespace struct {
	mu           sync.Mutex
	name         string
	serviceCount int
	added        []string // the namespaces that InBulk has created
	of           sync.Map // maps a Service name to its namespace, for Services outside the check's main namespace
}

// InBulk returns an option for a check that creates hundreds of Services. On a user's cluster, it spreads them over
// several namespaces, because each namespace may have a quota.
func (cp *ControlPlane) InBulk(ctx context.Context) ServiceOption {
	const perNamespace = contract.ServicesPerNamespace - 20 // leave room for the check's other Services
	return func(svc *corev1.Service) {
		b := &cp.bulk
		b.mu.Lock()
		defer b.mu.Unlock()
		b.serviceCount++
		if cp.description.Preexisting && b.serviceCount > perNamespace {
			b.name, b.serviceCount = cp.NewNamespace(ctx), 1
			b.added = append(b.added, b.name)
		}
		svc.Namespace = b.name
		if b.name != "" {
			b.of.Store(svc.Name, b.name)
		}
	}
}
