// Package workload counts what the checks ask of the reference implementations in this process. The same work is what
// takes time on a real cluster, so hack/budget holds the counts to a budget.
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
