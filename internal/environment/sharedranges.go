package environment

// SharedRanges are the ranges of a cluster whose API server is the only one.
type SharedRanges struct {
	// ServiceCIDRs is its Service range, or two joined by a comma.
	ServiceCIDRs string `json:"serviceCIDRs"`
	// NodePorts is its node-port range ("first-last").
	NodePorts string `json:"nodePorts"`
}

// Meant reports whether a check that has these ranges for itself has those that are shared; empty ranges are any.
func (s *SharedRanges) Meant(serviceCIDRs, nodePorts string) bool {
	return s != nil && (serviceCIDRs == "" || serviceCIDRs == s.ServiceCIDRs) && (nodePorts == "" || nodePorts == s.NodePorts)
}
