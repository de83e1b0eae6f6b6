package spec

// Part is one of the two components that implement Services. They are told apart because the author of a proxy is not responsible for the API server.
type Part string

// The two components.
const (
	ControlPlanePart Part = "control plane" // the API server, its controllers, DNS and the environment variables of containers
	DataPlanePart    Part = "data plane"    // the service proxy
)

// Part returns the component that the requirement applies to.
func (r *Requirement) Part() Part {
	switch r.Feature {
	case FeatureEndpointControllers, FeatureServiceDNS, FeatureServiceEnvironment:
		return ControlPlanePart
	}
	if r.Area == Proxy {
		return DataPlanePart
	}
	return ControlPlanePart
}
