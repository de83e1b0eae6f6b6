package spec

import (
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/catalogue/provenance"
)

// Profile is a set of requirements that an implementation claims to support as a whole. Each optional feature is a profile with the same name.
// A requirement has one profile of its own (Requirement.Profile), and most requirements also count toward the composite ProfileDistribution.
type Profile string

// The profiles that are not optional features.
const (
	// ProfileCore is required of every implementation: what the Kubernetes documentation promises, except optional features.
	ProfileCore Profile = "core"
	// ProfileAPI is what a replacement for kube-apiserver must do beyond ProfileCore, according to API conventions or kube-apiserver's behavior.
	ProfileAPI Profile = "kubernetes-api"
	// ProfileProxy is what a replacement for kube-proxy must do beyond ProfileCore.
	ProfileProxy Profile = "kube-proxy"
	// These profiles cover the documented behavior of each kube-proxy mode.
	ProfileIPTables Profile = "kube-proxy-iptables"
	ProfileNFTables Profile = "kube-proxy-nftables"
	ProfileIPVS     Profile = "kube-proxy-ipvs"
)

// ProfileDistribution is the behavior that every Kubernetes user relies on. Claiming it also claims the profiles that Parts returns. The requirements
// of other profiles count toward it too, where the cluster offers their feature, except for the KubeProxy* features (see Requirement.AlsoIn).
const ProfileDistribution Profile = "distribution"

// Parts returns the profiles that p is composed of, or nil if p is not a composite profile.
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

// OfProxy reports whether r is about the handling of traffic, and not about the API server, DNS, the endpoint controllers or the kubelet.
func (r *Requirement) OfProxy() bool {
	return r.Area == Proxy && !slices.Contains([]string{FeatureServiceDNS, FeatureEndpointControllers, FeatureServiceEnvironment}, r.Feature)
}

// alsoIn computes r.AlsoIn: ProfileDistribution, or "" if r has a KubeProxy* feature or r.Profile is already one of ProfileDistribution.Parts().
func (r *Requirement) alsoIn() Profile {
	if kubeProxyFeatureProfiles[r.Feature] != "" || slices.Contains(ProfileDistribution.Parts(), r.Profile) {
		return ""
	}
	return ProfileDistribution
}

// RequiredBy returns the value that the claimed profiles require for the behavior d, or "" if the implementation may declare any value.
func RequiredBy(claimed []Profile, d Declarable) string {
	if d == AffinityTimeout && slices.Contains(claimed, ProfileDistribution) {
		return "settable"
	}
	return ""
}

// ExpandProfiles returns the claimed profiles together with their parts. An empty list, which claims all profiles, stays empty.
func ExpandProfiles(claimed []Profile) []Profile {
	all := slices.Clone(claimed)
	for _, p := range claimed {
		all = append(all, p.Parts()...)
	}
	return all
}

// ClaimableProfiles returns the result of Profiles plus the composite ProfileDistribution, in display order.
func (c *Catalogue) ClaimableProfiles() []Profile {
	return slices.SortedFunc(slices.Values(append(c.Profiles(), ProfileDistribution)), CompareProfiles)
}

// baseProfiles are the profiles that are not optional features, in display order.
var baseProfiles = []Profile{ProfileCore, ProfileAPI, ProfileProxy, ProfileIPTables, ProfileNFTables, ProfileIPVS}

var kubeProxyFeatureProfiles = map[string]Profile{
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
	switch p, ofKubeProxy := kubeProxyFeatureProfiles[r.Feature]; {
	case ofKubeProxy:
		return p
	case IsOptional(r.Feature):
		return Profile(r.Feature)
	case r.Basis == provenance.OnDocument && r.AlsoIfClaimed == "":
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

// CompareProfiles orders profiles for display: first those in profileOrder, and then the optional features by name.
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
