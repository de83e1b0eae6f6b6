package kit

import (
	"sync/atomic"

	"github.com/service-conformance/conformance/framework/check"
)

// ByWriters runs f(0) … f(n-1), a few at a time. A slow API server gives up requests, those of other checks too, when
// it has a hundred to answer at once.
func ByWriters(n int, f func(i int)) {
	const writers = 6
	var done atomic.Int64
	check.Concurrently(writers, func(w int) {
		for i := w; i < n; i += writers {
			f(i)
			check.Progress(int(done.Add(1)), n, "objects")
		}
	})
}

// The size of a large cluster. The pods are few: each answers on many ports, and serves many Services. On which port, and which ten of the pods are
// endpoints, is no Service's alone, but both together are.
const (
	Thousand     = 1000
	TenEndpoints = 10
	TenOf        = TenEndpoints + 2
	PortsOfEach  = 17
	FirstOfPorts = check.BackendPort + 1
)
