package bundle

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// skippedCheck is a "not applicable" result that is being verified. values holds the arguments parsed from its reason text.
type skippedCheck struct {
	*resultVerifier
	result *report.CheckVerdict
	check  *catalogues.Check
	values []string
}

// justified reports whether the reason that c gives for being not applicable is true, given the check's definition d and the claim.
func (a *resultVerifier) justified(c *report.CheckVerdict, d *catalogues.Check) bool {
	if code := c.Recorded()[0].Reason; code != "" && !formatOf(a.Report).NoReasons {
		return skippedCheck{a, c, d, nil}.reasonCodeHolds(code)
	}
	return a.justifiedByText(c, d)
}

// reasonCodeHolds reports whether code is true of the check and the claim, for any version, feature or CIDR that it could refer to.
func (s skippedCheck) reasonCodeHolds(code verdict.Reason) bool {
	try := func(condition func(skippedCheck) bool, values ...string) bool {
		s.values = values
		return condition(s)
	}
	switch code {
	case verdict.OtherVersion:
		return slices.ContainsFunc(s.check.Versions, func(v string) bool { return try(skippedCheck.otherVersion, v, s.Candidate.Version) })
	case verdict.Unclaimed:
		return slices.ContainsFunc(s.check.Requirements, func(id spec.ID) bool {
			q := s.index.Requirements.Get(id)
			return try(skippedCheck.featureUnclaimed, q.Feature) || try(skippedCheck.profileUnclaimed, string(q.Profile)) || try(skippedCheck.featureRejected, q.Feature)
		})
	case verdict.UsesUnclaimed:
		return try(skippedCheck.usesUnclaimed, string(spec.HostAccess)) || try(skippedCheck.usesUnclaimed, string(spec.Hairpin)) ||
			slices.ContainsFunc(s.index.Requirements.Requirements, func(q spec.Requirement) bool {
				return try(skippedCheck.usesRejected, q.Feature) || try(skippedCheck.usesUnclaimed, q.Feature)
			})
	case verdict.NoCapability:
		return slices.ContainsFunc(s.check.Needs, func(n spec.Capability) bool {
			return try(skippedCheck.lacksCapability, s.Candidate.Implementation, string(n))
		})
	case verdict.Unsupported:
		for d := range requirementPrefixByDeclaration {
			if slices.ContainsFunc(spec.Declarables[d], func(needed string) bool {
				return try(skippedCheck.declaredOtherwise, string(d), needed, s.Candidate.Declarations[d])
			}) {
				return true
			}
		}
		cidrs := strings.Split(s.result.ServiceCIDR, ",")
		if shared := s.Candidate.Shared; shared != nil && s.result.ServiceCIDR == "" {
			cidrs = strings.Split(shared.ServiceCIDRs, ",")
		}
		return slices.ContainsFunc(cidrs, func(cidr string) bool { return try(skippedCheck.unusableCIDR, cidr) || try(skippedCheck.noBands, cidr) }) ||
			s.invalidCIDRs() || s.noLoadBalancers() || try(skippedCheck.hasLoadBalancerClass, s.Candidate.LoadBalancer.Class) || s.noSingleAddressPool() || s.gatesUnsupported() ||
			try(acceptForCheckPrefix("alloc-node-port-")) || try(acceptForCheckPrefix("alloc-upper-band-first")) || try(acceptForCheckPrefix("proxy-loadbalancer-node-"))
	default:
		return false
	}
}

// countUnverifiable returns plausible. If that is true, it also counts the result as one that only repeating the run could confirm.
func (a *resultVerifier) countUnverifiable(plausible bool) bool {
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

func (a *resultVerifier) claims(feature string) bool {
	return a.scope.Allows(feature, a.index.Requirements) && !slices.Contains(a.scope.Unserved, feature)
}

func (a *resultVerifier) includes(id spec.ID) bool {
	return a.scope.Includes(a.index.Requirements.Get(id))
}

// firstUnclaimedRequirement returns the first requirement of a check that is outside the claim, or nil.
func (a *resultVerifier) firstUnclaimedRequirement(c *report.CheckVerdict) *spec.Requirement {
	for _, id := range c.Requirements {
		if !a.includes(id) {
			return a.index.Requirements.Get(id)
		}
	}
	return nil
}

func (s skippedCheck) otherVersion() bool {
	admits, err := spec.ParseVersions(s.values[0])
	return err == nil && slices.Contains(s.check.Versions, s.values[0]) && s.values[1] == s.Candidate.Version && !admits(s.values[1])
}

func (s skippedCheck) leavesOutFeature() bool {
	q := s.firstUnclaimedRequirement(s.result)
	return q != nil && q.Feature == s.values[0] && !s.claims(q.Feature)
}

func (s skippedCheck) leavesOutProfile() bool {
	q := s.firstUnclaimedRequirement(s.result)
	return q != nil && string(q.Profile) == s.values[0] && s.claims(q.Feature)
}

func (s skippedCheck) featureUnclaimed() bool {
	return s.leavesOutFeature() && !s.includes(s.result.Requirements[0])
}

func (s skippedCheck) profileUnclaimed() bool {
	return s.leavesOutProfile() && !slices.ContainsFunc(s.result.Requirements, s.includes)
}

func (s skippedCheck) featureRejected() bool {
	return s.rejectionMessage(s.values[0]) != "" &&
		slices.ContainsFunc(s.check.Requirements, func(id spec.ID) bool { return s.index.Requirements.Get(id).Feature == s.values[0] })
}

func (s skippedCheck) usesRejected() bool {
	return s.countUnverifiable(s.rejectionMessage(s.values[0]) != "")
}

// usesUnclaimed reports whether the features in the reason are unclaimed. It cannot verify that the check uses them, which only a run shows.
func (s skippedCheck) usesUnclaimed() bool {
	if q := s.index.Requirements.Get(s.check.Requirements[0]); q.ID == spec.ProxyHairpin && slices.Contains(s.scope.Profiles, q.AlsoIn) {
		return false // that profile requires hairpin traffic, whatever the implementation declares
	}
	everywhere := map[spec.Declarable]string{spec.HostAccess: "served", spec.Hairpin: "every-address"}
	for name := range strings.SplitSeq(s.values[0], ", ") {
		if value, ok := everywhere[spec.Declarable(name)]; ok {
			if s.Candidate.Declarations[spec.Declarable(name)] == value || !slices.Contains(s.check.Needs, spec.DataPlane) {
				return false
			}
		} else if s.claims(name) || !slices.ContainsFunc(s.index.Requirements.Requirements, func(q spec.Requirement) bool { return q.Feature == name }) {
			return false
		}
	}
	return s.countUnverifiable(slices.ContainsFunc(s.result.Requirements, s.includes))
}

func (s skippedCheck) lacksCapability() bool {
	c, missing := &s.Candidate, spec.Capability(s.values[1])
	if s.values[0] != c.Implementation || !slices.Contains(s.check.Needs, missing) {
		return false
	}
	// A run on several clusters reports the capabilities of all. A cluster without nodes has none of kube-proxy's capabilities.
	if c.Has(missing) && len(s.cidrs[s.check.Name]) > 1 && slices.Contains(s.check.Needs, spec.DataPlane) {
		return s.countUnverifiable(check.NotApplicableWithout(&candidate.Description{}, missing))
	}
	return !c.Has(missing) && check.NotApplicableWithout(c, missing)
}

// requirementPrefixByDeclaration maps each declaration to the ID prefix of the requirements that it can make not applicable.
var requirementPrefixByDeclaration = map[spec.Declarable]string{
	spec.AffinityTimeout: "proxy-affinity-", spec.LoadBalancers: "proxy-loadbalancer-", spec.ProxyHealth: "proxy-node-drain-", spec.UDPFlows: "proxy-udp-",
}

func (s skippedCheck) declared(d spec.Declarable, value string) bool {
	prefix, ok := requirementPrefixByDeclaration[d]
	return ok && strings.HasPrefix(s.check.Name, prefix) && s.Candidate.Declarations[d] == value
}

func (s skippedCheck) declaresAnotherValue() bool {
	d, needed, value := spec.Declarable(s.values[0]), s.values[1], s.values[2]
	return s.declared(d, value) && value != needed && slices.Contains(spec.Declarables[d], needed)
}

func (s skippedCheck) declaredOtherwise() bool {
	return s.countUnverifiable(spec.RequiredBy(s.scope.Profiles, spec.Declarable(s.values[0])) == "" && s.values[2] != "" && s.declaresAnotherValue())
}

func (s skippedCheck) noLoadBalancers() bool {
	return s.countUnverifiable(s.declared(spec.LoadBalancers, "none"))
}

func (s skippedCheck) noSingleAddressPool() bool {
	return len(s.Candidate.LoadBalancer.SingleAddressPool) == 0 && s.check.Stable == "proxy-loadbalancer-created-8"
}

func (s skippedCheck) hasLoadBalancerClass() bool {
	return s.values[0] != "" && s.values[0] == s.Candidate.LoadBalancer.Class && strings.HasPrefix(s.check.Name, "proxy-loadbalancer-class-")
}

// cidrInReason returns the Service CIDR that ends the reason, if the check could have run on it.
func (s skippedCheck) cidrInReason() (netip.Prefix, bool) {
	p, err := netip.ParsePrefix(s.values[len(s.values)-1])
	return p, err == nil && (s.result.ServiceCIDR == "" || slices.Contains(strings.Split(s.result.ServiceCIDR, ","), p.String()))
}

// unusableCIDR reports whether the CIDR is outside the sizes that every kube-apiserver accepts, 2^3 to 2^20 addresses.
func (s skippedCheck) unusableCIDR() bool {
	p, ok := s.cidrInReason()
	hostBits := p.Addr().BitLen() - p.Bits()
	return ok && s.result.ServiceCIDR != "" && (hostBits < 3 || hostBits > 20)
}

func (s skippedCheck) invalidCIDRs() bool {
	_, err := spec.ParseServiceCIDRs(s.result.ServiceCIDR)
	return err != nil && slices.Contains(s.check.ServiceCIDRs, s.result.ServiceCIDR)
}

func (s skippedCheck) noBands() bool {
	p, ok := s.cidrInReason()
	return s.countUnverifiable(ok && s.check.Suite == string(spec.Allocation) && check.BandsOf(p).Offset == 0)
}

func (s skippedCheck) gatesUnsupported() bool {
	return s.countUnverifiable(slices.Contains(s.check.Needs, spec.SeveralAPIServers) || slices.Contains(s.check.Needs, spec.RestartControlPlane))
}

// acceptForCheckPrefix returns a condition that accepts the reason from any check whose name has the prefix.
func acceptForCheckPrefix(prefix string) func(skippedCheck) bool {
	return func(s skippedCheck) bool { return s.countUnverifiable(strings.HasPrefix(s.check.Name, prefix)) }
}
