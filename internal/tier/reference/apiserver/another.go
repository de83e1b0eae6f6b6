package apiserver

import (
	"fmt"
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
	"github.com/service-conformance/conformance/internal/tier/reference/service"
)

// These are the Kubernetes feature gates that Server.Another accepts when it creates a second API server.
const (
	// strictIPFeatureGate controls whether ambiguous IP and CIDR forms, such as leading zeros, are rejected (KEP-4858).
	strictIPFeatureGate = "StrictIPCIDRValidation"
	// multiCIDRFeatureGate selects whether allocations are stored as IPAddress objects or in a bitmap (KEP-1880). The reference ignores it.
	multiCIDRFeatureGate = "MultiCIDRServiceAllocator"
)

// Another returns a second server that shares this one's storage and has the given feature gates. It is not listening yet.
// A gate that the reference does not know is an error.
func (s *Server) Another(gates map[string]bool) (*Server, error) {
	options := s.options
	options.Address = "127.0.0.1:0"
	a := &Server{options: options, store: s.store, snapshots: s.snapshots, minor: s.minor, endpointRules: s.endpointRules}
	a.cluster, a.serviceBook, a.otherBook = s.cluster, s.serviceBook, s.otherBook
	for _, gate := range slices.Sorted(maps.Keys(gates)) {
		switch gate {
		case strictIPFeatureGate:
			a.loose = !gates[gate]
		case multiCIDRFeatureGate:
		default:
			return nil, fmt.Errorf("the reference has no feature gate %s", gate)
		}
	}
	var err error
	if options.TLS {
		a.tls, err = newServerTLS(options.Address)
		if err != nil {
			return nil, err
		}
	}
	s.shared.Store(true)
	a.shared.Store(true)
	rules, err := shareAllocations.In(s.cluster).Do(s, a, gates)
	if err != nil {
		return nil, err
	}
	a.rules.Store(rules)
	return a, nil
}

// A second API server shares the first one's record of allocated IPs and node ports, whatever its feature gates. It frees nothing that is in use.
var shareAllocations = rulebook.Rule(clusterRules, "record-shared", func(s, another *Server, _ map[string]bool) (*service.Rules, error) {
	config := another.rulesConfig()
	config.Beside = s.rules.Load()
	return service.New(config)
}, spec.AllocRecordShared, spec.AllocNodePortRecordShared, spec.AllocRecordMigrates, spec.AllocRepairKeepsUsed)
