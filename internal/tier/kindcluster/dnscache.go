package kindcluster

import (
	"context"
	"regexp"
	"slices"

	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodebinaries"
)

// DNSIsUncached reports whether a kind cluster's CoreDNS is known to cache nothing in the cluster domain, as recent versions of
// kubeadm configure it.
func DNSIsUncached(ctx context.Context, cluster string) bool {
	planes, err := NewKind(cluster, "").nodesForComponent(nodebinaries.APIServer)
	if err != nil || len(planes) == 0 {
		return false
	}
	output, err := runOnNodes(ctx, planes[:1], func(int) string {
		return "kubectl --kubeconfig /etc/kubernetes/admin.conf -n kube-system get configmap coredns -o jsonpath='{.data.Corefile}'"
	})
	return err == nil && disablesClusterDomainCache(output[0])
}

var clusterZonePattern = regexp.MustCompile(`(?m)^\s*kubernetes (\S+)`)

// disablesClusterDomainCache reports whether a Corefile disables both the success and the denial cache for the cluster domain.
func disablesClusterDomainCache(corefile string) bool {
	zone := clusterZonePattern.FindStringSubmatch(corefile)
	return zone != nil && !slices.ContainsFunc([]string{"success", "denial"}, func(cache string) bool {
		return !regexp.MustCompile(`(?m)^\s*disable ` + cache + ` ` + regexp.QuoteMeta(zone[1]) + `\s*$`).MatchString(corefile)
	})
}
