package report

import (
	"cmp"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Exemption says why a check is out of scope: one ordinary cluster cannot run it, or it only retests a requirement more thoroughly. Leaving such a
// check untested does not lower a verdict to "conformant in part". If the check does run, its result always counts.
type Exemption string

// The exemptions.
const (
	OtherServiceCIDR    Exemption = "service-cidr"    // the check is about a Service CIDR that the cluster does not have
	OtherNodePortRange  Exemption = "node-port-range" // the check is about a node port range that the cluster does not have
	OtherIPFamilies     Exemption = "ip-families"     // the check needs dual-stack on a single-stack cluster, or the reverse
	ThirdNode           Exemption = "three-nodes"
	RoutedClient        Exemption = "routed-client"    // the check needs an external client with routes through the nodes
	ComponentControl    Exemption = "control"          // the check needs control of API servers, controllers, nodes, Pod status or the proxy
	AfterKnownDeviation Exemption = "known-deviation"  // the check stopped at a known deviation that Kubernetes has too
	SCTPTraffic         Exemption = "sctp"             // the check sends SCTP traffic, and SCTP is not explicitly claimed
	OptionalFeature     Exemption = "optional-feature" // the run cannot test an optional feature that is claimed only through a wider profile
	Restricted          Exemption = "restricted"       // the cluster forbids or overwrites what the check needs; see candidate.Restriction
	MoreDepth           Exemption = "depth"            // the check is slow and only retests what other checks cover; not allowed in a certificate
)

// exemptionByCapability maps each capability that a cluster may lack to the exemption of the checks that need it.
var exemptionByCapability = map[spec.Capability]Exemption{
	spec.ChosenServiceCIDR: OtherServiceCIDR, spec.SmallServiceCIDR: OtherServiceCIDR, spec.LargeServiceCIDR: OtherServiceCIDR,
	spec.DualStack: OtherIPFamilies, spec.SingleStack: OtherIPFamilies,
	spec.ThreeNodes: ThirdNode, spec.RoutedClient: RoutedClient, spec.OutsideBackends: RoutedClient,

	spec.RestartControlPlane: ComponentControl, spec.SeveralAPIServers: ComponentControl,
	spec.RestartControllers: ComponentControl, spec.ServiceCIDRController: ComponentControl,
	spec.OwnNodes: ComponentControl, spec.NarrowLinks: ComponentControl, spec.VirtualClock: ComponentControl, spec.PodObjects: ComponentControl,
	spec.ProxyConfiguration: ComponentControl, spec.ProxyStops: ComponentControl, spec.RawSockets: ComponentControl,
}

// Exemption returns why the requirements that c left untested are out of scope, or "" if they are in scope. The result depends on the check's definition d, the
// tested implementation, the features that it claims, and the other results.
func (r *Report) Exemption(c *CheckVerdict, d *catalogues.Check) Exemption {
	if x := r.singleClusterExemption(c, d); x != "" {
		return x
	}
	switch description := &r.Candidate; {
	case description.Admission != nil && len(description.Admission.Restrictions) > 0 && r.hasReason(c, verdict.Restricted):
		return Restricted
	case c.Verdict != result.NotJudged:
	case slices.Contains(d.Needs, spec.SCTP) && description.Has(spec.DataPlane) && !description.Has(spec.SCTP) && !r.Selection.names(spec.FeatureSCTP):
		return SCTPTraffic
	case r.hasReason(c, verdict.NeedsLoadBalancer) && slices.Contains([]spec.ID{spec.ProxyLoadBalancerFromCluster, spec.ProxyExternalLocalFromCluster}, c.Requirements[0]) && !description.Has(spec.KubeProxy):
		return OptionalFeature // the proxy leaves traffic from inside the cluster to the load balancer
	case r.hasReason(c, verdict.NeedsLoadBalancer) && c.Requirements[0] == spec.ProxyPolicyKeepsExternalIP:
		return OptionalFeature // the proxy serves no external IP to clients inside the cluster
	case r.hasReason(c, verdict.NeedsSlow) && (r.Selection == nil || !r.Selection.Slow) && r.coveredByOtherChecks(d):
		return MoreDepth
	}
	if r.skipsOnlyOptionalFeatures(c) {
		return OptionalFeature
	}
	return ""
}

// skipsOnlyOptionalFeatures reports whether every requirement that c left untested is waived (see verdict.Claim.Waives). Load balancers count as
// optional if the run is forbidden to create them. If c did not run, only its first requirement counts.
func (r *Report) skipsOnlyOptionalFeatures(c *CheckVerdict) bool {
	if r.Selection == nil || !c.leftUntested() {
		return false
	}
	claim := verdict.Claim{Profiles: r.Selection.Profiles, Features: r.Selection.Features}
	provisions := r.Candidate.Careful && r.hasReason(c, verdict.NeedsLoadBalancer)
	waived := func(id spec.ID) bool {
		q := r.catalogue().Get(id)
		return q != nil && (claim.Waives(q) || provisions && q.Feature == spec.FeatureLoadBalancer && claim.Implies(q))
	}
	if c.Verdict == result.NotJudged {
		return waived(c.Requirements[0])
	}
	return !slices.ContainsFunc(c.Requirements, func(id spec.ID) bool { return c.VerdictOn(id) == result.NotJudged && !waived(id) })
}

// coveredByOtherChecks reports whether check d is unnecessary: each claimed requirement that d only retests in more depth (d.Deepens) has fully passed or
// failed in some check. It returns false if none of those requirements is claimed.
func (r *Report) coveredByOtherChecks(d *catalogues.Check) bool {
	open := slices.Clone(d.Deepens)
	if r.Selection != nil {
		claim := verdict.Claim{Profiles: r.Selection.Profiles, Features: r.Selection.Features}
		open = slices.DeleteFunc(open, func(id spec.ID) bool { q := r.catalogue().Get(id); return q != nil && !claim.Includes(q) })
	}
	undecided := func(id spec.ID) bool {
		return !slices.ContainsFunc(r.checksOf(id), func(c *CheckVerdict) bool {
			return slices.ContainsFunc(c.Recorded(), func(o result.Outcome) bool {
				return o.Requirement == id && (o.State == verdict.Held || o.State == verdict.Violated)
			})
		})
	}
	return len(open) > 0 && !slices.ContainsFunc(open, undecided)
}

// singleClusterExemption returns why one ordinary cluster cannot test the requirements that a result left untested, or "".
func (r *Report) singleClusterExemption(c *CheckVerdict, d *catalogues.Check) Exemption {
	switch {
	case !c.leftUntested():
		return ""
	case c.endedAtKnownDeviation() && c.KnownDeviation.Universal:
		return AfterKnownDeviation
	case c.Verdict != result.NotJudged:
		return ""
	}
	return cmp.Or(r.capabilityExemption(d), r.controlPlaneExemption(c, d), r.rangeExemption(c, d))
}

func (r *Report) capabilityExemption(d *catalogues.Check) Exemption {
	if i := slices.IndexFunc(d.Needs, r.mayLack); i >= 0 {
		return exemptionByCapability[d.Needs[i]]
	}
	return ""
}

// controlPlaneExemption returns the exemption of a check that needs a different control plane, or "". A check that needs another Service CIDR
// is exempt only if it passed on some CIDR, or if it must add ServiceCIDR objects, which a cluster need not allocate from.
func (r *Report) controlPlaneExemption(c *CheckVerdict, d *catalogues.Check) Exemption {
	// On an existing cluster, only an extra API server that the suite starts can be restarted, and that server has no nodes to carry traffic.
	if r.Candidate.Shared != nil && slices.Contains(d.Needs, spec.DataPlane) && slices.Contains(d.Needs, spec.RestartControlPlane) {
		return ComponentControl
	}
	passedElsewhere := func(other CheckVerdict) bool { return other.Check == c.Check && other.Verdict == result.Conformant }
	if r.hasReason(c, verdict.OtherServiceCIDR) && (slices.Contains(d.Needs, spec.ManageServiceCIDRs) || slices.ContainsFunc(r.Checks, passedElsewhere)) {
		return OtherServiceCIDR
	}
	return ""
}

// rangeExemption exempts a check that is about a Service CIDR or a node port range that the cluster does not have.
func (r *Report) rangeExemption(c *CheckVerdict, d *catalogues.Check) Exemption {
	if !r.mayLack(spec.ChosenServiceCIDR) {
		return ""
	}
	nodePorts := spec.DefaultNodePorts.String()
	if shared := r.Candidate.Shared; shared != nil {
		nodePorts = shared.NodePorts
	}
	switch {
	case d.FixedCIDRs && slices.Contains(d.ServiceCIDRs, c.ServiceCIDR) && !slices.Contains(r.clusterServiceCIDRs(), c.ServiceCIDR):
		return OtherServiceCIDR
	case d.NodePorts != "" && d.NodePorts != nodePorts:
		return OtherNodePortRange
	}
	return ""
}

// mayLack reports whether the tested implementation lacks the given capability and is allowed to lack it.
func (r *Report) mayLack(need spec.Capability) bool {
	description := &r.Candidate
	if exemptionByCapability[need] == "" || description.Has(need) || description.SetupErrors[need] != "" {
		return false
	}
	switch need {
	case spec.DualStack:
		return description.Has(spec.SingleStack) && !r.Selection.names(spec.FeatureDualStack)
	case spec.SingleStack:
		return description.Has(spec.DualStack)
	default:
		return true
	}
}

// clusterServiceCIDRs returns the Service CIDRs of the clusters of the run. The two CIDRs of a dual-stack cluster are joined by a comma.
func (r *Report) clusterServiceCIDRs() (all []string) {
	if r.Selection != nil {
		all = slices.Clone(r.Selection.ServiceCIDRs)
	}
	if shared := r.Candidate.Shared; shared != nil {
		all = append(all, shared.ServiceCIDRs)
	}
	return all
}

func (c *CheckVerdict) leftUntested() bool {
	return slices.ContainsFunc(c.Requirements, func(id spec.ID) bool { return c.VerdictOn(id) == result.NotJudged })
}

// exemptChecks sets OutOfScope on the results that one ordinary cluster cannot test. The report stores that field, so readers need no check
// definitions to compute it. Package bundle verifies it.
func (r *Report) exemptChecks(definitions func() map[string][]catalogues.Check) {
	for i := range r.Checks {
		c := &r.Checks[i]
		if !c.leftUntested() {
			continue
		}
		for _, d := range definitions()[c.Check] {
			if c.OutOfScope == "" {
				c.OutOfScope = r.Exemption(c, &d)
			}
		}
	}
}
