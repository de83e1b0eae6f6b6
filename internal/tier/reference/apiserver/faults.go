package apiserver

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// Faults is the set of enabled faults (deliberate bugs).
type Faults = fault.Set

// These types pair a fault with its change to the request rules or the control plane rules. Request faults apply only to Services.
type (
	requestFaultEdit fault.Edit[requestBook]
	clusterFaultEdit fault.Edit[clusterBook]
)

var (
	allRequestFaults = slices.Concat(responseFaults, requestBodyFaults, queryParameterFaults, createFaults, updateFaults, dryRunFaults, patchFaults, serverSideApplyFaults,
		deleteFaults, listFaults, watchFaults)
	allClusterFaults = slices.Concat(startupAndPodSelectionFaults, serviceCIDRAndControllerFaults, ipAddressFaults, openAPISchemaFaults, sliceAndQuotaFaults)
)

func (s *Server) loadBooks() {
	s.serviceBook, s.otherBook = fault.Apply(requestRules.NewBook(), allRequestFaults, s.options.Faults), requestRules.NewBook()
	s.cluster = fault.Apply(clusterRules.NewBook(), allClusterFaults, s.options.Faults)
}

// faultsOfRules returns the faults (deliberate bugs) to enable in package service. If the HealthCheckNodePort feature is disabled,
// it simulates the missing feature by adding the fault that never assigns a health check node port.
func (s *Server) faultsOfRules() Faults {
	if !s.lacks(spec.FeatureHealthCheckNodePort) {
		return s.options.Faults
	}
	return s.options.Faults.With(fault.Named("health-check-never"))
}

// removeKeys recursively deletes the map entries of a JSON document for which the predicate returns true.
func removeKeys(document any, chosen func(key string, value any) bool) {
	switch d := document.(type) {
	case map[string]any:
		for k, v := range d {
			if chosen(k, v) {
				delete(d, k)
				continue
			}
			removeKeys(v, chosen)
		}
	case []any:
		for _, v := range d {
			removeKeys(v, chosen)
		}
	}
}
