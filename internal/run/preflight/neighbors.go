package preflight

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/service-conformance/conformance/internal/run/schedule"
)

// neighborEntries has a number for each of the kernel's neighbor tables: IPv4 and IPv6. All network namespaces share the tables, and a full
// one drops packets.
type neighborEntries [2]int64

var (
	neighborSysctls = [2]string{"net.ipv4.neigh.default.gc_thresh3", "net.ipv6.neigh.default.gc_thresh3"}
	// neighborsPerPod was measured on pods that are wired like kindnet's.
	neighborsPerPod = neighborEntries{2, 4}
)

// defaultNeighborLimit is the default of gc_thresh3. It is assumed in a container, which cannot read the setting.
const defaultNeighborLimit = 1024

func (h *kindHost) neighborLimits() (limits neighborEntries) {
	for i, name := range neighborSysctls {
		limits[i] = int64(cmp.Or(h.sysctl(name), defaultNeighborLimit))
	}
	return limits
}

// neighborShortage is the part of Shortage that concerns the neighbor tables.
func (c Capacity) neighborShortage(m schedule.Machine, units []schedule.Unit) string {
	for table, limit := range c.neighborLimits {
		var needs []int64
		for i, u := range units {
			if slices.ContainsFunc(u.Cluster.ServiceCIDRs, func(p netip.Prefix) bool { return p.Addr().Is6() == (table == 1) }) {
				traffic, _ := countLoad(m, units, i)
				needs = append(needs, neighborsPerPod[table]*int64(estimateContainers(u.Nodes(), traffic)/containersPerPod))
			}
		}
		if need := sumOfLargest(needs, m.Clusters); limit > 0 && need > limit {
			return fmt.Sprintf("they need up to %d neighbor entries, and %s is taken to be %d", need, neighborSysctls[table], limit)
		}
	}
	return ""
}
