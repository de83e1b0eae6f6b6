package reference

import (
	"time"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

var dnsReplicaFaults = []faultEdit{
	{fault.New("dns-replica-never-updates", "One of two DNS replicas keeps its first answer to each query for ever.", spec.ProxyDNSClusterIP, spec.ProxyDNSReverse), func(b *book) {
		dnsCacheTTL.In(b).Replace(func(replica int, configured time.Duration) time.Duration {
			return configured + time.Duration(replica)*1000*time.Hour
		})
	}},
}
