package kit

import (
	"sync/atomic"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/check/progress"
)

// ByWriters runs f(0) … f(n-1), a few at a time. A hundred concurrent requests would make a slow API server time out, even for other checks.
func ByWriters(n int, f func(i int)) {
	const writers = 6
	var done atomic.Int64
	check.Concurrently(writers, func(w int) {
		for i := w; i < n; i += writers {
			f(i)
			progress.Count(int(done.Add(1)), n, "objects")
		}
	})
}

// These constants simulate a large cluster with few pods, each of which listens on many ports and backs many Services. A
// Service is identified by the combination of its target port and its ten endpoints, although neither is unique by itself.
const (
	Thousand             = 1000
	TenEndpoints         = 10
	ScaleBackendCount    = TenEndpoints + 2 // the number of backend pods, from which each Service picks its endpoints
	ScalePortsPerBackend = 17
	ScaleFirstTargetPort = check.BackendPort + 1
)
