package engine

import (
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// scope determines which requirements and probes a check can test, given the testbed and the features that the implementation claims.
type scope struct {
	*testbed
	// subjectRequirement is the requirement under test. If it is set, scenarios may use the core profile even if the implementation does not claim
	// that profile. A failure of a core requirement is then reported under subjectRequirement.
	subjectRequirement   spec.ID
	supportByRequirement map[spec.ID]bool
	restriction          environment.Restriction // the last cluster restriction that caused a case to be skipped
}

// twoNodeRequirements are the requirements that need at least two nodes to be tested.
var twoNodeRequirements = []spec.ID{
	spec.ProxyInternalLocalNodeEndpoints, spec.ProxyInternalLocalDrops, spec.ProxyExternalLocalNodeEndpoints, spec.ProxyExternalLocalDrops,
	spec.ProxyTerminatingLocalUsed, spec.ProxyHealthCheckLocalEndpoints, spec.ProxyEndpointWithoutNodeRemote,
}

// supports reports whether scenarios may depend on all the given requirements: the implementation claims them, and this cluster can test them.
func (sc *scope) supports(ids ...spec.ID) bool {
	for _, id := range ids {
		if id == coverage.HostBackends {
			if !sc.net.Has(spec.TwoNodes) || sc.hasRestriction(environment.NoHostNetwork) {
				return false
			}
			continue
		}
		if _, known := sc.supportByRequirement[id]; !known {
			ok := sc.net.CanTest(id) || sc.subjectRequirement != "" && sc.net.CanRelyOn(id)
			switch spec.Default().Get(id).Feature {
			case spec.FeatureExternalIPs, spec.FeatureLoadBalancer:
				ok = ok && len(sc.env.Externals) > 0
			case spec.FeatureSourceRanges: // the source ranges are built from the external client's address, so that client must exist
				ok = ok && sc.net.Has(spec.ExternalClient)
			case spec.FeatureDualStack:
				ok = ok && sc.net.CIDROf(sc.net.OtherFamily()).IsValid()
			case spec.FeatureTrafficDistribution:
				ok = ok && (!sc.omitsTopologyHints || id == spec.ProxyTrafficDistributionLocalFirst)
			}
			sc.supportByRequirement[id] = ok && (sc.net.Has(spec.TwoNodes) || !slices.Contains(twoNodeRequirements, id))
		}
		if !sc.supportByRequirement[id] {
			return false
		}
	}
	return true
}

// hasRestriction reports whether the cluster has restriction r, such as no host-network pods. If so, r is saved to explain a check that tests nothing.
func (sc *scope) hasRestriction(r environment.Restriction) bool {
	if !check.Restricted(r) {
		return false
	}
	sc.restriction = r
	return true
}

// SupportsAll reports whether the implementation claims all the given requirements, and this cluster can test them.
func (sc *scope) SupportsAll(ids []spec.ID) bool { return sc.supports(ids...) }

func (sc *scope) hasExternalClient(from scenario.From) bool {
	return len(sc.env.Externals) > 0 && (sc.net.Has(spec.RoutedClient) || from == scenario.FromBalancer || from == scenario.FromOutside && sc.net.Has(spec.ExternalClient))
}

// canSend reports whether the environment and the implementation's claimed features allow testing probe p with the expected outcome out.
func (sc *scope) canSend(p scenario.Probe, out *oracle.Outcome) bool {
	if p.From == scenario.FromOutside && p.To != scenario.ToNodePort && p.To != scenario.ToHealth && !sc.net.Has(spec.RoutedClient) {
		return false
	}
	if p.To == scenario.ToIngress && sc.env.AwaitIngress == nil && sc.hasRestriction(environment.OverwrittenStatus) || p.From == scenario.FromHost && sc.hasRestriction(environment.NoHostNetwork) {
		return false
	}
	return sc.supports(out.Requirements()...) && (!p.From.External() || sc.hasExternalClient(p.From))
}

// Lifecycle returns the builder of the states that follow a scenario's main change, such as deleting the Service. On a cluster
// with real workloads, those states never request the address of a deleted Service.
func (sc *scope) Lifecycle() *coverage.Lifecycle {
	sc.initOracleCluster()
	return &coverage.Lifecycle{Cluster: &sc.cluster, Inherit: !sc.net.InUse(), CanSend: func(p scenario.Probe, out *oracle.Outcome) bool {
		return sc.canSend(p, out) && (p.From != scenario.FromHost || sc.net.Declared(spec.HostAccess) == "served")
	}}
}
