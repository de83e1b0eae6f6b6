package reference

import (
	"fmt"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/reference/dns"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
	"github.com/service-conformance/conformance/internal/tier/traffic"
)

const clusterDomain = "cluster.local"

// A searching rule returns the search list of a pod.
type searching = func(p *candidate.Pod) []string

var searchList = rulebook.Rule(registry, "pod-search-list", func(p *candidate.Pod) []string {
	return []string{p.Namespace + ".svc." + clusterDomain, "svc." + clusterDomain, clusterDomain}
}, spec.ProxyDNSSearchPath, spec.ProxyDNSSearchPathHostNetwork)

// search resolves a short name for a pod of the lease. The lock of the world is held.
func (d *dataPlane) search(zone *dns.Zone, q candidate.Question) (candidate.Resolution, error) {
	p := d.pods[q.From]
	if p == nil {
		return candidate.Resolution{}, fmt.Errorf("pod %s not found among those of this check", q.From)
	}
	return traffic.Search(q, searchList.In(d.world.book).Do(&p.Pod), clusterDomain, func(q candidate.Question) (candidate.Resolution, error) {
		return d.fromReplica(q, zone.Resolve(q)), nil
	})
}

// What can be wrong with the search list of a pod.
var searchFaults = []wrong{
	{rulebook.Fault("search-list-default-namespace", "The search list of every Pod starts with the namespace \"default\" instead of its own.",
		spec.ProxyDNSSearchPath, spec.ProxyDNSSearchPathHostNetwork), searchingIn(func(_ *candidate.Pod, right []string) []string {
		return append([]string{"default.svc." + clusterDomain}, right[1:]...)
	})},
	{rulebook.Fault("search-list-without-domain", "The search list of a Pod lacks the cluster domain itself.",
		spec.ProxyDNSSearchPath, spec.ProxyDNSSearchPathHostNetwork), searchingIn(func(_ *candidate.Pod, right []string) []string { return right[:2] })},
	{rulebook.Fault("search-list-of-node", "A hostNetwork Pod gets the search list of its node despite dnsPolicy ClusterFirstWithHostNet.",
		spec.ProxyDNSSearchPathHostNetwork), searchingIn(func(p *candidate.Pod, right []string) []string {
		if p.HostNetwork {
			return []string{"example.com"}
		}
		return right
	})},
}

// searchingIn is a fault that changes the search list.
func searchingIn(change func(p *candidate.Pod, right []string) []string) func(*book) {
	return func(b *book) {
		searchList.In(b).Wrap(func(right searching) searching {
			return func(p *candidate.Pod) []string { return change(p, right(p)) }
		})
	}
}
