package contract

import (
	"context"
	"time"
)

// Disturbable is implemented by a leased ControlPlane or DataPlane on a cluster that other users and controllers can change too.
type Disturbable interface {
	// Disturbance describes how something other than the implementation has interfered with the check, such as by
	// deleting its namespace, or returns "". If use.Outage is set, it first waits until the API server is up.
	Disturbance(ctx context.Context, use Use) (string, error)
}

// OutageDelay is the longest time between a request and an API server outage for which the request is a suspected cause.
const OutageDelay = 3 * time.Second

// Use tells Disturbable.Disturbance how a check ended, and which kinds of interference to look for.
type Use struct {
	// LeftOut says that the check ended without testing its requirement.
	LeftOut bool `json:"leftOut,omitempty"`
	// Namespaces are the check's namespaces. It counts as interference if one has been deleted.
	Namespaces []string `json:"namespaces,omitempty"`
	// Failed says that the check did not pass, and Outage that an API server outage could explain the failure.
	Failed bool `json:"failed,omitempty"`
	Outage bool `json:"outage,omitempty"`
	// LastWrite is the time of the check's last write. If it is set, only an API server outage within OutageDelay of it is reported.
	LastWrite time.Time `json:"lastWrite,omitzero"`
}
