package spec

import (
	"slices"
	"strings"
)

// Profile is a part of the specification that a candidate claims as a whole. Every requirement belongs to exactly one. Each optional feature is a profile of its
// own, of the same name.
type Profile string

// The profiles that are no optional feature.
const (
	// ProfileCore is what every implementation owes: what the documents say, optional features left aside.
	ProfileCore Profile = "core"
	// ProfileAPI is what a drop-in API server does besides: by conventions, or as kube-apiserver is known to.
	ProfileAPI Profile = "kubernetes-api"
	// ProfileProxy is what a drop-in kube-proxy does besides.
	ProfileProxy Profile = "kube-proxy"
	// The rest is what is documented of the modes of kube-proxy.
	ProfileIPTables Profile = "kube-proxy-iptables"
	ProfileNFTables Profile = "kube-proxy-nftables"
	ProfileIPVS     Profile = "kube-proxy-ipvs"
)

// ProfileDistribution is what every Kubernetes user relies on. It has no requirements of its own: claiming it claims
// its Parts, and covers every other feature that the cluster offers (Requirement.AlsoIn).
const ProfileDistribution Profile = "distribution"

// Parts returns the profiles that p consists of, or nil if it has requirements of its own.
func (p Profile) Parts() []Profile {
	if p != ProfileDistribution {
		return nil
	}
	return []Profile{
		ProfileCore, FeatureEndpointControllers, FeatureExternalName, FeatureHeadlessService, FeatureNodePort, FeatureServiceDNS, FeatureSessionAffinity, FeatureUDP,
	}
}

// Covers reports whether a requirement counts toward the profile.
func (p Profile) Covers(r *Requirement) bool {
	return r != nil && (r.Profile == p || r.AlsoIn == p || slices.Contains(p.Parts(), r.Profile))
}

// alsoIn puts everything into the distribution profile that is not about kube-proxy itself.
func (r *Requirement) alsoIn() Profile {
	if profileOfFeature[r.Feature] != "" || slices.Contains(ProfileDistribution.Parts(), r.Profile) {
		return ""
	}
	return ProfileDistribution
}

// RequiredBy returns the value that the claimed profiles require in place of a declaration, or "" if they leave the choice.
func RequiredBy(claimed []Profile, d Declarable) string {
	if d == AffinityTimeout && slices.Contains(claimed, ProfileDistribution) {
		return "settable"
	}
	return ""
}

// ExpandProfiles returns the claimed profiles together with their parts. An empty claim, which means all, stays empty.
func ExpandProfiles(claimed []Profile) []Profile {
	all := slices.Clone(claimed)
	for _, p := range claimed {
		all = append(all, p.Parts()...)
	}
	return all
}

// ClaimableProfiles is Profiles with those that consist of others.
func (c *Catalogue) ClaimableProfiles() []Profile {
	return slices.SortedFunc(slices.Values(append(c.Profiles(), ProfileDistribution)), CompareProfiles)
}

// baseProfiles are the profiles that are no optional feature, in the order in which people read of them.
var baseProfiles = []Profile{ProfileCore, ProfileAPI, ProfileProxy, ProfileIPTables, ProfileNFTables, ProfileIPVS}

// profileOfFeature are features that are about kube-proxy and its modes.
var profileOfFeature = map[string]Profile{
	"KubeProxy": ProfileProxy, "KubeProxyIPTables": ProfileIPTables, "KubeProxyNFTables": ProfileNFTables, "KubeProxyIPVS": ProfileIPVS,
}

// optionalFeatures are the features that an implementation may do without.
var optionalFeatures = []string{
	FeatureDryRun, FeatureDualStack, FeatureEndpointControllers, FeatureExternalIPs, FeatureExternalName, FeatureFieldValidation, FeatureHeadlessService,
	FeatureHealthCheckNodePort, FeatureLoadBalancer, FeatureNodePort, FeatureOpenAPI, FeatureSCTP, FeatureServerSideApply, FeatureServiceCIDR, FeatureServiceDNS,
	FeatureServiceEnvironment, FeatureSessionAffinity, FeatureSourceRanges, FeatureTrafficDistribution, FeatureUDP, FeatureWarnings,
}

// IsOptional reports whether an implementation may do without a feature.
func IsOptional(feature string) bool { return slices.Contains(optionalFeatures, feature) }

// profile is the one that a requirement belongs to, whose basis is known.
func (r *Requirement) profile() Profile {
	switch p, ofKubeProxy := profileOfFeature[r.Feature]; {
	case ofKubeProxy:
		return p
	case IsOptional(r.Feature):
		return Profile(r.Feature)
	case r.Basis == OnDocument:
		return ProfileCore
	case r.Area == Proxy:
		return ProfileProxy
	}
	return ProfileAPI
}

// Profiles returns the profiles of all requirements: first those that are no optional feature, then these by name.
func (c *Catalogue) Profiles() []Profile {
	var all []Profile
	for _, r := range c.Requirements {
		if !slices.Contains(all, r.Profile) {
			all = append(all, r.Profile)
		}
	}
	slices.SortFunc(all, CompareProfiles)
	return all
}

// profileOrder lists the profiles that precede the optional features.
var profileOrder = slices.Insert(slices.Clone(baseProfiles), 1, ProfileDistribution)

// CompareProfiles orders profiles as Profiles does.
func CompareProfiles(a, b Profile) int {
	at := func(p Profile) int {
		if i := slices.Index(profileOrder, p); i >= 0 {
			return i
		}
		return len(profileOrder)
	}
	if d := at(a) - at(b); d != 0 {
		return d
	}
	return strings.Compare(string(a), string(b))
}
