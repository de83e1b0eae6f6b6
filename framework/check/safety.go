package check

import (
	"net/http"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/hazard"
)

// byDisposable is what lets a check run that could affect other workloads.
const byDisposable = "--allow-disruptive, or --disposable for a test cluster"

// Disruptive keeps a check out of clusters in use. reason says what it does: "it floods the proxy with updates".
// A check needs it only for risks that no single API request shows, because unsafe requests are blocked there anyway.
func Disruptive(reason string) Option { return func(d *Declaration) { d.disruptive = reason } }

func inUse(what *candidate.Description) bool { return what.Careful && !what.Disposable }

// InUse reports whether other workloads use the cluster, so that a request which could affect them would be withheld.
func (cp *ControlPlane) InUse() bool {
	what := setup.Candidate.Describe()
	return inUse(&what)
}

func withheldBecause(reason string) string { return reason + ", which could affect other workloads" }

// guard blocks the unsafe requests of the running check. The first one ends the check as not tested.
func (cp *ControlPlane) guard(next http.RoundTripper) http.RoundTripper {
	r := current
	return &hazard.Guard{
		Next: next, Primary: cp.PrimaryFamily(), DryRun: claimed(spec.FeatureDryRun),
		Owns: func(namespace string) bool {
			cp.mu.Lock()
			defer cp.mu.Unlock()
			return slices.Contains(cp.spaces, namespace)
		},
		Blocked: func(reason string) {
			if r != nil && r.withheld.CompareAndSwap(nil, &reason) && r.stop != nil {
				r.stop()
			}
		},
	}
}
