package spec

import (
	"slices"
	"strings"
)

// Profile is a part of the specification that a candidate claims as a whole. Every requirement belongs to exactly one. Each optional feature is a profile of its
// own, of the same name.
type Profile string

// The profiles that are not optional features.
const (
	// ProfileCore is required of every implementation: what the documents promise, except optional features.
	ProfileCore Profile = "core"
	// ProfileAPI is what a replacement for kube-apiserver must also do, by API conventions or by kube-apiserver's known behavior.
	ProfileAPI Profile = "kubernetes-api"
	// ProfileProxy is what a replacement for kube-proxy must also do.
	ProfileProxy Profile = "kube-proxy"
	// These cover the documented behavior of each kube-proxy mode.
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

// ClaimableProfiles returns Profiles and the profiles that consist of others.
func (c *Catalogue) ClaimableProfiles() []Profile {
	return slices.SortedFunc(slices.Values(append(c.Profiles(), ProfileDistribution)), CompareProfiles)
}

// baseProfiles are the profiles that are not optional features, in display order.
var baseProfiles = []Profile{ProfileCore, ProfileAPI, ProfileProxy, ProfileIPTables, ProfileNFTables, ProfileIPVS}

// profileOfFeature has the profiles of the features that are specific to kube-proxy.
var profileOfFeature = map[string]Profile{
	"KubeProxy": ProfileProxy, "KubeProxyIPTables": ProfileIPTables, "KubeProxyNFTables": ProfileNFTables, "KubeProxyIPVS": ProfileIPVS,
}

var optionalFeatures = []string{
	FeatureDryRun, FeatureDualStack, FeatureEndpointControllers, FeatureExternalIPs, FeatureExternalName, FeatureFieldValidation, FeatureHeadlessService,
	FeatureHealthCheckNodePort, FeatureLoadBalancer, FeatureNodePort, FeatureOpenAPI, FeatureSCTP, FeatureServerSideApply, FeatureServiceCIDR, FeatureServiceDNS,
	FeatureServiceEnvironment, FeatureSessionAffinity, FeatureSourceRanges, FeatureTrafficDistribution, FeatureUDP, FeatureWarnings,
}

// IsOptional reports whether an implementation may omit a feature.
func IsOptional(feature string) bool { return slices.Contains(optionalFeatures, feature) }

// profile returns the profile of a requirement. Its Basis must already be set.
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

// Profiles returns the profiles of all requirements: the base profiles first, then the optional features by name.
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
