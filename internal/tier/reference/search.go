package reference

import (
	"fmt"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/dns"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
	"github.com/service-conformance/conformance/internal/tier/traffic"
)

const clusterDomain = "cluster.local"

// searchListRule returns the DNS search list of a pod.
type searchListRule = func(p *candidate.Pod) []string

var dnsSearchList = rulebook.Rule(registry, "pod-search-list", func(p *candidate.Pod) []string {
	return []string{p.Namespace + ".svc." + clusterDomain, "svc." + clusterDomain, clusterDomain}
}, spec.ProxyDNSSearchPath, spec.ProxyDNSSearchPathHostNetwork)

// resolveWithSearchList resolves a short name with the DNS search list of the pod q.From. The caller must hold world.mu.
func (d *dataPlane) resolveWithSearchList(zone *dns.Zone, q candidate.Question) (candidate.Resolution, error) {
	p := d.pods[q.From]
	if p == nil {
		return candidate.Resolution{}, fmt.Errorf("pod %s not found among those of this check", q.From)
	}
	return traffic.Search(q, dnsSearchList.In(d.world.book).Do(&p.Pod), clusterDomain, func(q candidate.Question) (candidate.Resolution, error) {
		return d.answerFromRandomReplica(q, zone.Resolve(q)), nil
	})
}

var dnsSearchListFaults = []faultEdit{
	{fault.New("search-list-default-namespace", "The search list of every Pod starts with the namespace \"default\" instead of its own.",
		spec.ProxyDNSSearchPath, spec.ProxyDNSSearchPathHostNetwork), changeSearchList(func(_ *candidate.Pod, right []string) []string {
		return append([]string{"default.svc." + clusterDomain}, right[1:]...)
	})},
	{fault.New("search-list-without-domain", "The search list of a Pod lacks the cluster domain itself.",
		spec.ProxyDNSSearchPath, spec.ProxyDNSSearchPathHostNetwork), changeSearchList(func(_ *candidate.Pod, right []string) []string { return right[:2] })},
	{fault.New("search-list-of-node", "A hostNetwork Pod gets the search list of its node despite dnsPolicy ClusterFirstWithHostNet.",
		spec.ProxyDNSSearchPathHostNetwork), changeSearchList(func(p *candidate.Pod, right []string) []string {
		if p.HostNetwork {
			return []string{"example.com"}
		}
		return right
	})},
}

func changeSearchList(change func(p *candidate.Pod, right []string) []string) func(*book) {
	return func(b *book) {
		dnsSearchList.In(b).Wrap(func(right searchListRule) searchListRule {
			return func(p *candidate.Pod) []string { return change(p, right(p)) }
		})
	}
}
