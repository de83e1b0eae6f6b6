package report

import (
	"cmp"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Exemption says why a check is out of scope: one ordinary cluster cannot run it, or it only adds depth. Leaving it untested
// does not make a verdict "in part". A check that does run always counts.
type Exemption string

// The exemptions.
const (
	OtherServiceCIDR    Exemption = "service-cidr"    // the check is about a Service CIDR that the cluster does not have
	OtherNodePortRange  Exemption = "node-port-range" // or about another node port range
	OtherIPFamilies     Exemption = "ip-families"     // it needs dual-stack on a single-stack cluster, or the reverse
	ThirdNode           Exemption = "three-nodes"
	RoutedClient        Exemption = "routed-client"    // an external client with routes through the nodes
	ComponentControl    Exemption = "control"          // the check needs control of API servers, controllers, nodes, Pod status or the proxy
	AfterKnownDeviation Exemption = "known-deviation"  // it stopped where it also stops on Kubernetes
	SCTPTraffic         Exemption = "sctp"             // it sends SCTP traffic, and the claim does not name SCTP
	OptionalFeature     Exemption = "optional-feature" // the run cannot test an optional feature that the claim only implies
	Restricted          Exemption = "restricted"       // the cluster forbids or overwrites what it needs, see candidate.Restriction
	MoreDepth           Exemption = "depth"            // it is slow, and other checks have decided what it deepens; never in a certificate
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

// Exemption returns why what a result left untested is out of scope, or "". It follows from the catalogue's definition
// of the check, the candidate, the claim and the other results.
func (r *Report) Exemption(c *CheckVerdict, d *catalogues.Check) Exemption {
	if r.format().NoReasons {
		return r.legacyExemption(c, d)
	}
	if x := r.beyondOneCluster(c, d); x != "" {
		return x
	}
	switch description := &r.Candidate; {
	case description.Admission != nil && len(description.Admission.Restrictions) > 0 && r.hasReason(c, verdict.Restricted):
		return Restricted
	case c.Verdict != check.NotJudged:
	case slices.Contains(d.Needs, spec.SCTP) && description.Has(spec.DataPlane) && !description.Has(spec.SCTP) && !r.Selection.names(spec.FeatureSCTP):
		return SCTPTraffic
	case r.hasReason(c, verdict.NeedsSlow) && (r.Selection == nil || !r.Selection.Slow) && r.decidedWithout(d):
		return MoreDepth
	}
	if r.waives(c) {
		return OptionalFeature
	}
	return ""
}

// waives reports whether the check's untested requirements belong to an optional feature that need not be tested, or would
// provision a load balancer although none is claimed. For a check that did not run, only its first requirement counts.
func (r *Report) waives(c *CheckVerdict) bool {
	if r.Selection == nil || !c.leftUntested() {
		return false
	}
	claim := verdict.Claim{Profiles: r.Selection.Profiles, Features: r.Selection.Features}
	provisions := r.Candidate.Careful && r.hasReason(c, verdict.NeedsLoadBalancer)
	waived := func(id spec.ID) bool {
		q := r.catalogue().Get(id)
		return q != nil && (claim.Waives(q) || provisions && q.Feature == spec.FeatureLoadBalancer && claim.Implies(q))
	}
	if c.Verdict == check.NotJudged {
		return waived(c.Requirements[0])
	}
	return !slices.ContainsFunc(c.Requirements, func(id spec.ID) bool { return c.VerdictOn(id) == check.NotJudged && !waived(id) })
}

// decidedWithout reports whether other checks have decided every requirement that a check deepens. "Held in part" does not
// count. Requirements outside the claim are ignored, but at least one must be inside it.
func (r *Report) decidedWithout(d *catalogues.Check) bool {
	open := slices.Clone(d.Deepens)
	if r.Selection != nil {
		claim := verdict.Claim{Profiles: r.Selection.Profiles, Features: r.Selection.Features}
		open = slices.DeleteFunc(open, func(id spec.ID) bool { q := r.catalogue().Get(id); return q != nil && !claim.Includes(q) })
	}
	undecided := func(id spec.ID) bool {
		return !slices.ContainsFunc(r.checksOf(id), func(c *CheckVerdict) bool {
			return slices.ContainsFunc(c.found().Recorded(), func(o check.Outcome) bool {
				return o.Requirement == id && (o.State == verdict.Held || o.State == verdict.Violated)
			})
		})
	}
	return len(open) > 0 && !slices.ContainsFunc(open, undecided)
}

// beyondOneCluster returns why one ordinary cluster cannot test the requirements that a result left untested, or "".
func (r *Report) beyondOneCluster(c *CheckVerdict, d *catalogues.Check) Exemption {
	switch {
	case !c.leftUntested():
		return ""
	case c.endedAtKnownDeviation() && c.KnownDeviation.Universal:
		return AfterKnownDeviation
	case c.Verdict != check.NotJudged:
		return ""
	}
	return cmp.Or(r.lackedCapability(d), r.otherControlPlane(c, d), r.otherRange(c, d))
}

func (r *Report) lackedCapability(d *catalogues.Check) Exemption {
	if i := slices.IndexFunc(d.Needs, r.mayLack); i >= 0 {
		return exemptionByCapability[d.Needs[i]]
	}
	return ""
}

// otherControlPlane exempts a check that needs another control plane. The result's own reason is trusted only if it asks for another
// Service CIDR, and the check passed on one or depends on added ServiceCIDRs, which no cluster has to allocate from.
func (r *Report) otherControlPlane(c *CheckVerdict, d *catalogues.Check) Exemption {
	// The API servers that checks start beside a cluster have no nodes.
	if r.Candidate.Shared != nil && slices.Contains(d.Needs, spec.DataPlane) && slices.Contains(d.Needs, spec.RestartControlPlane) {
		return ComponentControl
	}
	passedElsewhere := func(other CheckVerdict) bool { return other.Check == c.Check && other.Verdict == check.Conformant }
	if r.hasReason(c, verdict.OtherServiceCIDR) && (slices.Contains(d.Needs, spec.ManageServiceCIDRs) || slices.ContainsFunc(r.Checks, passedElsewhere)) {
		return OtherServiceCIDR
	}
	return ""
}

// otherRange exempts a check that is about a Service CIDR or a node port range that the cluster does not have.
func (r *Report) otherRange(c *CheckVerdict, d *catalogues.Check) Exemption {
	if !r.mayLack(spec.ChosenServiceCIDR) {
		return ""
	}
	nodePorts := spec.DefaultNodePorts.String()
	if shared := r.Candidate.Shared; shared != nil {
		nodePorts = shared.NodePorts
	}
	switch {
	case d.FixedCIDRs && slices.Contains(d.ServiceCIDRs, c.ServiceCIDR) && !slices.Contains(r.ownCIDRs(), c.ServiceCIDR):
		return OtherServiceCIDR
	case d.NodePorts != "" && d.NodePorts != nodePorts:
		return OtherNodePortRange
	}
	return ""
}

// mayLack reports whether the candidate lacks a capability and need not have it.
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

// ownCIDRs returns the Service CIDRs of the clusters of the run. Those of a dual-stack cluster are joined by a comma.
func (r *Report) ownCIDRs() (all []string) {
	if r.Selection != nil {
		all = slices.Clone(r.Selection.ServiceCIDRs)
	}
	if shared := r.Candidate.Shared; shared != nil {
		all = append(all, shared.ServiceCIDRs)
	}
	return all
}

// leftUntested reports whether the check left one of its requirements untested.
func (c *CheckVerdict) leftUntested() bool {
	return slices.ContainsFunc(c.Requirements, func(id spec.ID) bool { return c.VerdictOn(id) == check.NotJudged })
}

// exemptChecks marks the results that are out of scope. The marks are stored, like known deviations, so that reading a
// report needs no index of its catalogue. Package bundle verifies them.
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
