// Package contract is what the checks and the built-in tiers agree on beyond package candidate: optional interfaces, limits and addresses.
package contract

import (
	"context"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/service-conformance/conformance/internal/environment"
)

// IPAddressStore is what a ControlPlane implements that can create IPAddress objects without requests.
type IPAddressStore interface {
	// StoreIPAddress has the effect of a create request, and takes ownership of the object. It is safe for concurrent use.
	StoreIPAddress(*networkingv1.IPAddress) error
}

// Living is what a ControlPlane implements whose programs somebody watches.
type Living interface {
	// Alive returns nil while everything runs that the lease rests on; else it says which program ended by itself, and what it said last.
	Alive(ctx context.Context) error
}

// NamespaceLender is a ControlPlane or DataPlane that can give a check an existing namespace to reuse.
type NamespaceLender interface {
	// LentNamespace returns the namespace to reuse, or "". It has no Services at first. For a DataPlane, it also has no endpoints
	// and no pods with a check's labels. The caller deletes the Services that it creates there, and Release removes everything else.
	LentNamespace() string
}

// Accountable is a Candidate that can list what a run has left behind, in the cluster and on this machine.
type Accountable interface {
	// CloseAndAccount closes the candidate, and lists what the run left behind. The parameter run is the RunLabel value of its namespaces.
	CloseAndAccount(ctx context.Context, run string) (environment.Residue, error)
}
