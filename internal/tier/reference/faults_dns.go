package reference

import (
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

var dnsReplicaFaults = []faultEdit{
	{fault.New("dns-replica-never-updates", "One of two DNS replicas keeps its first answer to each query for ever.",
		spec.ProxyDNSClusterIP, spec.ProxyDNSReverse), dnsCacheTTL.Replaced(func(replica int, configured time.Duration) time.Duration {
		return configured + time.Duration(replica)*1000*time.Hour
	})},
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
	return dnsSearchList.Wrapped(func(right searchListRule) searchListRule {
		return func(p *candidate.Pod) []string { return change(p, right(p)) }
	})
}
