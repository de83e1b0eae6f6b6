package bundle

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/bands"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// skippedCheck is a "not applicable" result that is being verified. reasonArgs holds the arguments parsed from its reason text.
type skippedCheck struct {
	*resultVerifier
	result     *report.CheckVerdict
	check      *catalogues.Check
	reasonArgs []string
}

// isSkipJustified reports whether c's reason for being "not applicable" is true, given the check's definition d and the claimed features.
func (a *resultVerifier) isSkipJustified(c *report.CheckVerdict, d *catalogues.Check) bool {
	return skippedCheck{a, c, d, nil}.isReasonCodeTrue(c.Recorded()[0].Reason)
}

// isReasonCodeTrue reports whether the "not applicable" reason code is true for some version, feature or CIDR that it could refer to.
func (s skippedCheck) isReasonCodeTrue(code verdict.Reason) bool {
	try := func(condition func(skippedCheck) bool, reasonArgs ...string) bool {
		s.reasonArgs = reasonArgs
		return condition(s)
	}
	switch code {
	case verdict.OtherVersion:
		return slices.ContainsFunc(s.check.Versions, func(v string) bool { return try(skippedCheck.isForOtherVersion, v, s.Candidate.Version) })
	case verdict.Unclaimed:
		return slices.ContainsFunc(s.check.Requirements, func(id spec.ID) bool {
			q := s.index.Requirements.Get(id)
			return try(skippedCheck.isFeatureUnclaimed, q.Feature) || try(skippedCheck.isProfileUnclaimed, string(q.Profile)) || try(skippedCheck.isFeatureRejected, q.Feature)
		})
	case verdict.UsesUnclaimed:
		return try(skippedCheck.usesUnclaimedFeature, string(spec.HostAccess)) || try(skippedCheck.usesUnclaimedFeature, string(spec.Hairpin)) ||
			slices.ContainsFunc(s.index.Requirements.Requirements, func(q spec.Requirement) bool {
				return try(skippedCheck.usesRejectedFeature, q.Feature) || try(skippedCheck.usesUnclaimedFeature, q.Feature)
			})
	case verdict.NoCapability:
		return slices.ContainsFunc(s.check.Needs, func(n spec.Capability) bool {
			return try(skippedCheck.lacksCapability, s.Candidate.Implementation, string(n))
		})
	case verdict.Unsupported:
		for d := range requirementPrefixByDeclaration {
			if slices.ContainsFunc(spec.Declarables[d], func(needed string) bool {
				return try(skippedCheck.isExemptByDeclaration, string(d), needed, s.Candidate.Declarations[d])
			}) {
				return true
			}
		}
		cidrs := strings.Split(s.result.ServiceCIDR, ",")
		if shared := s.Candidate.Shared; shared != nil && s.result.ServiceCIDR == "" {
			cidrs = strings.Split(shared.ServiceCIDRs, ",")
		}
		return slices.ContainsFunc(cidrs, func(cidr string) bool {
			return try(skippedCheck.hasUnusableCIDR, cidr) || try(skippedCheck.cidrHasNoBands, cidr)
		}) ||
			s.hasInvalidCIDRs() || s.declaresNoLoadBalancers() || try(skippedCheck.hasLoadBalancerClass, s.Candidate.LoadBalancer.Class) || s.lacksSingleAddressPool() || s.mayNeedUnsupportedFeatureGates() ||
			try(acceptForCheckPrefix("alloc-node-port-")) || try(acceptForCheckPrefix("alloc-upper-band-first")) || try(acceptForCheckPrefix("proxy-loadbalancer-node-"))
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

func (a *resultVerifier) claimsFeature(feature string) bool {
	return a.claim.Allows(feature, a.index.Requirements) && !slices.Contains(a.claim.Unserved, feature)
}

func (a *resultVerifier) claimsRequirement(id spec.ID) bool {
	return a.claim.Includes(a.index.Requirements.Get(id))
}

// firstUnclaimedRequirement returns the first requirement of a check that the implementation does not claim to meet, or nil.
func (a *resultVerifier) firstUnclaimedRequirement(c *report.CheckVerdict) *spec.Requirement {
	for _, id := range c.Requirements {
		if !a.claimsRequirement(id) {
			return a.index.Requirements.Get(id)
		}
	}
	return nil
}

func (s skippedCheck) isForOtherVersion() bool {
	admits, err := spec.ParseVersions(s.reasonArgs[0])
	return err == nil && slices.Contains(s.check.Versions, s.reasonArgs[0]) && s.reasonArgs[1] == s.Candidate.Version && !admits(s.reasonArgs[1])
}

func (s skippedCheck) reasonNamesUnclaimedFeature() bool {
	q := s.firstUnclaimedRequirement(s.result)
	return q != nil && q.Feature == s.reasonArgs[0] && !s.claimsFeature(q.Feature)
}

func (s skippedCheck) reasonNamesUnclaimedProfile() bool {
	q := s.firstUnclaimedRequirement(s.result)
	return q != nil && string(q.Profile) == s.reasonArgs[0] && s.claimsFeature(q.Feature)
}

func (s skippedCheck) isFeatureUnclaimed() bool {
	return s.reasonNamesUnclaimedFeature() && !s.claimsRequirement(s.result.Requirements[0])
}

func (s skippedCheck) isProfileUnclaimed() bool {
	return s.reasonNamesUnclaimedProfile() && !slices.ContainsFunc(s.result.Requirements, s.claimsRequirement)
}

func (s skippedCheck) isFeatureRejected() bool {
	return s.rejectionMessage(s.reasonArgs[0]) != "" &&
		slices.ContainsFunc(s.check.Requirements, func(id spec.ID) bool { return s.index.Requirements.Get(id).Feature == s.reasonArgs[0] })
}

func (s skippedCheck) usesRejectedFeature() bool {
	return s.acceptUnverified(s.rejectionMessage(s.reasonArgs[0]) != "")
}

// usesUnclaimedFeature reports whether the features named in the skip reason are unclaimed. Only a run could show that the check really uses them.
func (s skippedCheck) usesUnclaimedFeature() bool {
	if q := s.index.Requirements.Get(s.check.Requirements[0]); q.ID == spec.ProxyHairpin && slices.Contains(s.claim.Profiles, q.AlsoIn) {
		return false // a claimed profile requires hairpin traffic, whatever the implementation declares
	}
	everywhere := map[spec.Declarable]string{spec.HostAccess: "served", spec.Hairpin: "every-address"}
	for name := range strings.SplitSeq(s.reasonArgs[0], ", ") {
		if value, ok := everywhere[spec.Declarable(name)]; ok {
			if s.Candidate.Declarations[spec.Declarable(name)] == value || !slices.Contains(s.check.Needs, spec.DataPlane) {
				return false
			}
		} else if s.claimsFeature(name) || !slices.ContainsFunc(s.index.Requirements.Requirements, func(q spec.Requirement) bool { return q.Feature == name }) {
			return false
		}
	}
	return s.acceptUnverified(slices.ContainsFunc(s.result.Requirements, s.claimsRequirement))
}

func (s skippedCheck) lacksCapability() bool {
	c, missing := &s.Candidate, spec.Capability(s.reasonArgs[1])
	if s.reasonArgs[0] != c.Implementation || !slices.Contains(s.check.Needs, missing) {
		return false
	}
	if q := spec.Default().Get(s.check.Requirements[0]); missing == spec.KubeProxy && q != nil && q.AlsoIfClaimed != "" && (s.claim.Names(q.AlsoIfClaimed) || s.claim.Names(spec.ProfileProxy)) {
		return false
	}
	// On several clusters, the report lists their combined capabilities. So one cluster, such as one without nodes, may still have lacked this one.
	if c.Has(missing) && len(s.cidrsByCheck[s.check.Name]) > 1 && slices.Contains(s.check.Needs, spec.DataPlane) {
		return s.acceptUnverified(result.NotApplicableWithout(&candidate.Description{}, missing))
	}
	return !c.Has(missing) && result.NotApplicableWithout(c, missing)
}

// requirementPrefixByDeclaration maps each behavior that an implementation can declare to the ID prefix of the requirements it can exempt.
var requirementPrefixByDeclaration = map[spec.Declarable]string{
	spec.AffinityTimeout: "proxy-affinity-", spec.LoadBalancers: "proxy-loadbalancer-", spec.ProxyHealth: "proxy-node-drain-", spec.UDPFlows: "proxy-udp-",
}

func (s skippedCheck) declaresValue(d spec.Declarable, value string) bool {
	prefix, ok := requirementPrefixByDeclaration[d]
	return ok && strings.HasPrefix(s.check.Name, prefix) && s.Candidate.Declarations[d] == value
}

func (s skippedCheck) declaresAnotherValue() bool {
	d, needed, value := spec.Declarable(s.reasonArgs[0]), s.reasonArgs[1], s.reasonArgs[2]
	return s.declaresValue(d, value) && value != needed && slices.Contains(spec.Declarables[d], needed)
}

func (s skippedCheck) isExemptByDeclaration() bool {
	return s.acceptUnverified(spec.RequiredBy(s.claim.Profiles, spec.Declarable(s.reasonArgs[0])) == "" && s.reasonArgs[2] != "" && s.declaresAnotherValue())
}

func (s skippedCheck) declaresNoLoadBalancers() bool {
	return s.acceptUnverified(s.declaresValue(spec.LoadBalancers, "none"))
}

func (s skippedCheck) lacksSingleAddressPool() bool {
	return len(s.Candidate.LoadBalancer.SingleAddressPool) == 0 && s.check.Stable == "proxy-loadbalancer-created-8"
}

func (s skippedCheck) hasLoadBalancerClass() bool {
	return s.reasonArgs[0] != "" && s.reasonArgs[0] == s.Candidate.LoadBalancer.Class && strings.HasPrefix(s.check.Name, "proxy-loadbalancer-class-")
}

// cidrInReason returns the Service CIDR at the end of the skip reason, and whether the check could have run on that CIDR.
func (s skippedCheck) cidrInReason() (netip.Prefix, bool) {
	p, err := netip.ParsePrefix(s.reasonArgs[len(s.reasonArgs)-1])
	return p, err == nil && (s.result.ServiceCIDR == "" || slices.Contains(strings.Split(s.result.ServiceCIDR, ","), p.String()))
}

// hasUnusableCIDR reports whether the CIDR in the skip reason is outside the sizes that every kube-apiserver accepts, 2^3 to 2^20 addresses.
func (s skippedCheck) hasUnusableCIDR() bool {
	p, ok := s.cidrInReason()
	hostBits := p.Addr().BitLen() - p.Bits()
	return ok && s.result.ServiceCIDR != "" && (hostBits < 3 || hostBits > 20)
}

func (s skippedCheck) hasInvalidCIDRs() bool {
	_, err := spec.ParseServiceCIDRs(s.result.ServiceCIDR)
	return err != nil && slices.Contains(s.check.ServiceCIDRs, s.result.ServiceCIDR)
}

func (s skippedCheck) cidrHasNoBands() bool {
	p, ok := s.cidrInReason()
	return s.acceptUnverified(ok && s.check.Suite == string(spec.Allocation) && bands.Of(p).Offset == 0)
}

func (s skippedCheck) mayNeedUnsupportedFeatureGates() bool {
	return s.acceptUnverified(slices.Contains(s.check.Needs, spec.SeveralAPIServers) || slices.Contains(s.check.Needs, spec.RestartControlPlane))
}

func acceptForCheckPrefix(prefix string) func(skippedCheck) bool {
	return func(s skippedCheck) bool { return s.acceptUnverified(strings.HasPrefix(s.check.Name, prefix)) }
}
