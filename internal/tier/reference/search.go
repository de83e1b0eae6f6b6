package reference

import (
	"fmt"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/dns"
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
