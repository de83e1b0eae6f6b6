package contract

import "github.com/service-conformance/conformance/framework/spec"

// OptionalPath is a way from inside the cluster to an external or load balancer IP. A proxy need not serve it.
type OptionalPath struct {
	// Client is "pod" or "host".
	Feature, Client, Protocol string
}

// String returns the name of the path in candidate.Description.Unserved.
func (p OptionalPath) String() string {
	return p.Feature + " from a " + p.Client + " over " + p.Protocol
}

// OptionalPaths returns the paths that a run tries before its checks.
func OptionalPaths() (all []OptionalPath) {
	for _, feature := range []string{spec.FeatureExternalIPs, spec.FeatureLoadBalancer} {
		for _, protocol := range []string{"TCP", "UDP"} {
			all = append(all, OptionalPath{feature, "pod", protocol}, OptionalPath{feature, "host", protocol})
		}
	}
	return all
}
