// Package workload counts the work that the checks cause in this process's reference implementations. On a real cluster
// the same work accounts for the running time, so hack/budget enforces a limit on the counts.
package workload

import "sync/atomic"

// The counts since the process started.
var (
	// Requests counts API requests.
	Requests atomic.Int64
	// Servers counts starts and restarts of API servers.
	Servers atomic.Int64
	// Pods counts started backends and clients.
	Pods atomic.Int64
)
