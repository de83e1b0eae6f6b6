// Package workload counts the API requests and pods that the checks cause in the reference implementation. On a real cluster
// these operations determine the running time, so hack/budget enforces a limit on the counts.
package workload

import "sync/atomic"

// The counts since the process started.
var (
	// Requests counts API requests.
	Requests atomic.Int64
	// Pods counts started backends and clients.
	Pods atomic.Int64
)
