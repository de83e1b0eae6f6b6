// Package schedule plans a run on kind from recorded durations: which cluster runs each check (Units), and how the clusters are
// divided among shards (Shard) and cores (Machine). It uses integers only, so that every machine computes the same plan.
package schedule

import (
	"cmp"
	"hash/crc32"
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

// Unit is a cluster and the checks that run on it.
type Unit struct {
	// Cluster holds the cluster's options, without the spare nodes that checks reserve for themselves. Unit.Options adds those nodes.
	Cluster kindcluster.Options
	// CarriesTraffic is true if checks may send traffic on this cluster.
	CarriesTraffic bool
	Items          []durations.Item
}

// ServiceCIDR returns the cluster's Service CIDR, or two joined by a comma.
func (u *Unit) ServiceCIDR() string { return spec.ServiceCIDRs(u.Cluster.ServiceCIDRs).String() }

// SendsTraffic reports whether any check of the unit sends traffic.
func (u *Unit) SendsTraffic() bool {
	return u.CarriesTraffic && slices.ContainsFunc(u.Items, func(i durations.Item) bool { return i.Traffic })
}

// Options returns the options to create the cluster with, including enough spare nodes for its checks.
func (u *Unit) Options() kindcluster.Options {
	c := u.Cluster
	c.Spares, _ = u.spareNodeCounts()
	c.APIOnly = !u.CarriesTraffic
	return c
}

// spareNodeCounts sizes the pool of extra nodes for the checks that reconfigure kube-proxy. With enough nodes, they finish well before the other checks;
// most is how many they can use. A single-node cluster gets none, because kind leaves the control plane tainted once there are other nodes.
func (u *Unit) spareNodeCounts() (enough, most int) {
	const maxSpares = 3
	if u.Cluster.Workers == 0 || u.Cluster.ProxyMode == kindcluster.NoProxy {
		return 0, 0
	}
	var busy, total time.Duration
	for _, i := range u.Items {
		n := i.OwnNodes()
		enough, most, busy, total = max(enough, n), most+n, busy+time.Duration(n)*i.Alone, total+i.Time
	}
	most = max(0, min(most, maxSpares, u.Cluster.MaxNodes()-1-u.Cluster.Workers))
	return min(max(enough, 1+int(busy/max(1, total*2/3))), most), most
}

// Nodes counts the nodes of the cluster.
func (u *Unit) Nodes() int { return 1 + u.Cluster.Workers + u.Options().Spares }

// Time is the expected time to create and test the cluster.
func (u *Unit) Time() time.Duration {
	_, spares := u.spareNodeCounts() // use the upper bound, so that adding an item never lowers the estimate
	total := durations.Creation(1 + u.Cluster.Workers + spares)
	for _, i := range u.Items {
		total += i.Time
	}
	return total
}

func (u *Unit) withItems(items []durations.Item) Unit {
	return Unit{u.Cluster, u.CarriesTraffic, items}
}

// Units assigns the selected checks of a whole run to clusters, and omits the clusters that get none.
func Units(s runner.Selection, clusters []kindcluster.Options) []Unit {
	s.Shard = environment.Shard{}
	units, cidrs := make([]Unit, len(clusters)), make([]string, len(clusters))
	for i, c := range clusters {
		units[i] = Unit{Cluster: c, CarriesTraffic: carriesTraffic(clusters, i)}
		cidrs[i] = units[i].ServiceCIDR()
	}
	taken := map[string]bool{} // assigned checks that need no specific Service CIDR; each runs only on the last suitable cluster
	for i := range slices.Backward(units) {
		u, meant := &units[i], checkClassesFor(clusters, i)
		s.ServiceCIDRs, s.Elsewhere = cidrs[i:i+1], slices.DeleteFunc(slices.Clone(cidrs), func(c string) bool { return c == cidrs[i] })
		var first []durations.Item
		for _, item := range durations.Items(s) {
			switch {
			case (i == 0 || slices.Contains(meant, item.SharingOn(item.ServiceCIDR, cidrs[i]))) && !taken[item.Key()]:
				u.Items, taken[item.Key()] = append(u.Items, item), item.ServiceCIDR == ""
			case item.First && !item.Traffic:
				first = append(first, item)
			}
		}
		if u.SendsTraffic() { // traffic clusters run first, so repeat the high-priority API checks here to get early results
			u.Items = append(u.Items, first...)
		}
		// Sort so that any contiguous part, such as a shard, needs few API servers and gets a fair share of the long checks.
		slices.SortStableFunc(u.Items, func(a, b durations.Item) int {
			return cmp.Or(compareTrueFirst(a.First, b.First), cmp.Compare(a.ServiceCIDR, b.ServiceCIDR), cmp.Compare(nameHash(a.Name), nameHash(b.Name)))
		})
	}
	return slices.DeleteFunc(units, func(u Unit) bool { return len(u.Items) == 0 })
}

func nameHash(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) }

func compareTrueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// carriesTraffic reports whether checks may send traffic on the i-th cluster. Every cluster with worker nodes carries traffic. If no cluster has
// workers, the first dual-stack cluster does, or else the first cluster.
func carriesTraffic(clusters []kindcluster.Options, i int) bool {
	if slices.ContainsFunc(clusters, func(o kindcluster.Options) bool { return o.Workers > 0 }) {
		return clusters[i].Workers > 0
	}
	return i == max(0, slices.IndexFunc(clusters, func(o kindcluster.Options) bool { return len(o.ServiceCIDRs) > 1 }))
}

// checkClassesFor returns the classes of checks that the i-th cluster is meant for: checks of its Service CIDR, and checks that no earlier cluster
// can run. It returns nil for the first cluster, which gets all checks that no other cluster takes.
func checkClassesFor(clusters []kindcluster.Options, i int) []harness.Sharing {
	if i == 0 {
		return nil
	}
	here := clusters[i]
	var traffic, dualStackTraffic bool // whether an earlier cluster carries any traffic, and dual-stack traffic
	for k := range i {
		if carriesTraffic(clusters, k) {
			traffic, dualStackTraffic = true, dualStackTraffic || len(clusters[k].ServiceCIDRs) > 1
		}
	}
	all := []harness.Sharing{harness.OwnRange}
	if len(here.ServiceCIDRs) > 1 && !dualStackTraffic {
		all = append(all, harness.BothFamilies)
	}
	if carriesTraffic(clusters, i) && !traffic {
		all = append(all, harness.WithNodes)
	}
	return all
}
