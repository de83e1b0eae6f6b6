package spec

// Part is one of the two components that implement Services. The author of a proxy is not responsible for the API server.
type Part string

// The parts.
const (
	ControlPlanePart Part = "control plane" // the API server, its controllers, DNS and the environment variables of containers
	DataPlanePart    Part = "data plane"    // the service proxy
)

// Part returns the implementation that the requirement is about.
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
