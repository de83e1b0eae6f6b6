package bundle

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/model/bands"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
)

// skippedCheck is a "not applicable" result that is being verified against the definition of its check.
type skippedCheck struct {
	*resultVerifier
	result *report.CheckVerdict
	check  *catalogues.Check
}

// isSkipJustified reports whether c's reason for being "not applicable" is true, given the check's definition d and the claimed features.
func (a *resultVerifier) isSkipJustified(c *report.CheckVerdict, d *catalogues.Check) bool {
	s := skippedCheck{a, c, d}
	switch c.Recorded()[0].Reason {
	case verdict.OtherVersion:
		return slices.ContainsFunc(d.Versions, func(constraint string) bool {
			admits, err := kubeversion.ParseConstraint(constraint)
			return err == nil && !admits(a.Candidate.Version)
		})
	case verdict.Unclaimed:
		return s.isUnclaimed()
	case verdict.UsesUnclaimed:
		return a.acceptUnverified(s.mayUseUnclaimedFeature())
	case verdict.NoCapability:
		return slices.ContainsFunc(d.Needs, s.lacksCapability)
	case verdict.Unsupported:
		return s.isUnsupported()
	default:
		return false
	}
}

// acceptUnverified is for a "not applicable" reason that only repeating the run could confirm. It returns plausible, and counts the result if true.
func (a *resultVerifier) acceptUnverified(plausible bool) bool {
	if plausible {
		a.unverifiableCount++
	}
	return plausible
}

// rejectionMessage returns the message with which admission control rejected an optional feature, or "".
func (a *resultVerifier) rejectionMessage(feature string) string {
	if a.Candidate.Admission == nil || !spec.IsOptional(feature) {
		return ""
	}
	return a.Candidate.Admission.Refused[feature]
}

// lastCatalogueProbingSourceRanges is the last catalogue under which a run left out source ranges that the proxy ignored.
const lastCatalogueProbingSourceRanges = 32

// mayBeUnserved reports whether the run could have left out a feature because the proxy does not serve it.
func (a *resultVerifier) mayBeUnserved(feature string) bool {
	if feature == string(spec.HostAccess) {
		return a.Candidate.Declarations[spec.HostAccess] == ""
	}
	if slices.ContainsFunc(contract.OptionalPaths(), func(p contract.OptionalPath) bool { return p.String() == feature }) {
		return !a.Candidate.Has(spec.KubeProxy)
	}
	version := catalogues.Version(a.Catalogue)
	probed := slices.Contains(verdict.ProbedFeatures(), feature) ||
		feature == spec.FeatureSourceRanges && version > 0 && version <= lastCatalogueProbingSourceRanges
	return probed && !a.claim.ListsFeature(feature)
}

func (a *resultVerifier) claimsFeature(feature string) bool {
	return a.claim.Allows(feature, a.index.Requirements) && !slices.Contains(a.claim.Unserved, feature)
}

func (a *resultVerifier) claimsRequirement(id spec.ID) bool {
	return a.claim.Includes(a.index.Requirements.Get(id))
}

// isUnclaimed reports whether the claim excludes the check's main feature or all its requirements, or admission control rejects one of its features.
func (s skippedCheck) isUnclaimed() bool {
	ids := s.check.Requirements
	if slices.ContainsFunc(ids, func(id spec.ID) bool { return s.rejectionMessage(s.index.Requirements.Get(id).Feature) != "" }) {
		return true
	}
	return !s.claimsRequirement(ids[0]) && (!s.claimsFeature(s.index.Requirements.Get(ids[0]).Feature) || !slices.ContainsFunc(ids, s.claimsRequirement))
}

// mayUseUnclaimedFeature reports whether some feature is rejected or unclaimed. Only a run could show that the check really uses it.
func (s skippedCheck) mayUseUnclaimedFeature() bool {
	all := s.index.Requirements.Requirements
	if slices.ContainsFunc(all, func(q spec.Requirement) bool { return s.rejectionMessage(q.Feature) != "" }) {
		return true
	}
	if q := s.index.Requirements.Get(s.check.Requirements[0]); q.ID == spec.ProxyHairpin && slices.Contains(s.claim.Profiles, q.AlsoIn) {
		return false // a claimed profile requires hairpin traffic, whatever the implementation declares
	}
	declared := s.Candidate.Declarations
	lacksPath := slices.Contains(s.check.Needs, spec.DataPlane) && (declared[spec.HostAccess] != "served" || declared[spec.Hairpin] != "every-address")
	lacksFeature := slices.ContainsFunc(all, func(q spec.Requirement) bool { return !s.claimsFeature(q.Feature) })
	return (lacksPath || lacksFeature) && slices.ContainsFunc(s.result.Requirements, s.claimsRequirement)
}

func (s skippedCheck) lacksCapability(missing spec.Capability) bool {
	c := &s.Candidate
	if q := spec.Default().Get(s.check.Requirements[0]); missing == spec.KubeProxy && q != nil && q.AlsoIfClaimed != "" && (s.claim.Names(q.AlsoIfClaimed) || s.claim.Names(spec.ProfileProxy)) {
		return false
	}
	// On several clusters, the report lists their combined capabilities. So one cluster, such as one without nodes, may still have lacked this one.
	if c.Has(missing) && len(s.cidrsByCheck[s.check.Name]) > 1 && slices.Contains(s.check.Needs, spec.DataPlane) {
		return s.acceptUnverified(result.NotApplicableWithout(&candidate.Description{}, missing))
	}
	return !c.Has(missing) && result.NotApplicableWithout(c, missing)
}

// isUnsupported reports whether a declaration, a Service CIDR or a load balancer setting can rule the check out.
func (s skippedCheck) isUnsupported() bool {
	for d, prefix := range requirementPrefixByDeclaration {
		if s.isAbout(prefix) && s.Candidate.Declarations[d] != "" && spec.RequiredBy(s.claim.Profiles, d) == "" {
			return s.acceptUnverified(true)
		}
	}
	cidrs := s.result.ServiceCIDR
	if shared := s.Candidate.Shared; shared != nil && cidrs == "" {
		cidrs = shared.ServiceCIDRs
	}
	if _, err := spec.ParseServiceCIDRs(s.result.ServiceCIDR); slices.ContainsFunc(strings.Split(cidrs, ","), s.isUnsuitableCIDR) ||
		err != nil && slices.Contains(s.check.ServiceCIDRs, s.result.ServiceCIDR) {
		return true
	}
	balancer := &s.Candidate.LoadBalancer
	if balancer.Class != "" && s.isAbout("proxy-loadbalancer-class-") || len(balancer.SingleAddressPool) == 0 && s.check.Stable == "proxy-loadbalancer-created-8" {
		return true
	}
	mayNeedFeatureGates := slices.Contains(s.check.Needs, spec.SeveralAPIServers) || slices.Contains(s.check.Needs, spec.RestartControlPlane)
	return s.acceptUnverified(mayNeedFeatureGates || s.Candidate.Declarations[spec.LoadBalancers] == "none" && s.isAbout("proxy-loadbalancer-") ||
		slices.ContainsFunc([]string{"alloc-node-port-", "alloc-upper-band-first", "proxy-loadbalancer-node-"}, s.isAbout))
}

// requirementPrefixByDeclaration maps each behavior that an implementation can declare to the ID prefix of the requirements it can exempt.
var requirementPrefixByDeclaration = map[spec.Declarable]string{
	spec.AffinityTimeout: "proxy-affinity-", spec.LoadBalancers: "proxy-loadbalancer-", spec.ProxyHealth: "proxy-node-drain-", spec.UDPFlows: "proxy-udp-",
}

// isAbout reports whether the ID of the check's main requirement has the prefix.
func (s skippedCheck) isAbout(prefix string) bool { return strings.HasPrefix(s.check.Name, prefix) }

// isUnsuitableCIDR reports whether a Service CIDR of the check is outside the sizes that every kube-apiserver accepts, 2^3 to 2^20 addresses,
// or is too small to have bands.
func (s skippedCheck) isUnsuitableCIDR(cidr string) bool {
	p, err := netip.ParsePrefix(cidr)
	if err != nil {
		return false
	}
	hostBits := p.Addr().BitLen() - p.Bits()
	return s.result.ServiceCIDR != "" && (hostBits < 3 || hostBits > 20) || s.acceptUnverified(s.check.Suite == string(spec.Allocation) && bands.Of(p).Offset == 0)
}
