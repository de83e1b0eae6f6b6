package candidate

import (
	"context"
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
)

// Disturbable is a lease of a cluster that other users and controllers can change too.
type Disturbable interface {
	// Disturbance returns evidence that something other than the implementation has interfered with the lease, or "". While the
	// API server is down, it waits.
	Disturbance(ctx context.Context, use Use) (string, error)
}

// OutageDelay is how long after a request an outage may be noticed and still count as right after it.
const OutageDelay = 3 * time.Second

// Use describes how a check has used its lease.
type Use struct {
	// LeftOut says that the check ended without testing its requirement.
	LeftOut bool `json:"leftOut,omitempty"`
	// Namespaces must still exist.
	Namespaces []string `json:"namespaces,omitempty"`
	// Failed says that the check did not pass, and Outage that an outage of the API server could explain that.
	Failed bool `json:"failed,omitempty"`
	Outage bool `json:"outage,omitempty"`
	// LastWrite, if set, asks only whether the API server went down within OutageDelay of that time.
	LastWrite time.Time `json:"lastWrite,omitzero"`
}

// LimitNodes removes the capabilities that need more than n nodes.
func (d *Description) LimitNodes(n int) {
	for i, c := range []spec.Capability{spec.TwoNodes, spec.ThreeNodes} {
		if n < i+2 && d.Has(c) {
			d.Lacks = append(slices.Clip(d.Lacks), c)
		}
	}
}
