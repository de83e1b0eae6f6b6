package check

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/servicefield"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Claims reports whether the implementation supports an optional feature that the check uses but does not test. If so, the report records the use.
func (cp *ControlPlane) Claims(feature string) bool {
	if !state.IsClaimed(feature) {
		return false
	}
	state.NoteFeatureUse(feature)
	return true
}

// MayUse reports whether a Service with these options uses only claimed features. Table-driven checks use it to skip entries,
// because a request with an unclaimed feature would end the whole check as not applicable.
func (cp *ControlPlane) MayUse(options ...ServiceOption) bool {
	return !slices.ContainsFunc(servicefield.Features(Service("trial", options...)), func(f string) bool { return !harness.Usable(f) })
}

// featuresOf returns the optional features that a request needs, sorted.
func featuresOf(contentType string, body []byte, options []RequestOption) []string {
	if contentType == runtime.ContentTypeProtobuf {
		body = apiclient.ProtobufToJSON(body)
	}
	features := servicefield.Features(servicefield.Decode(body)...)
	if strings.HasPrefix(contentType, string(types.ApplyPatchType)) {
		features = append(features, spec.FeatureServerSideApply)
	}
	if len(options) > 0 {
		query := url.Values{}
		for _, o := range options {
			o(query)
		}
		if query.Has("dryRun") {
			features = append(features, spec.FeatureDryRun)
		}
		if query.Has("fieldValidation") {
			features = append(features, spec.FeatureFieldValidation)
		}
	}
	slices.Sort(features)
	return features
}

// withoutUnclaimedFeatures returns the Service without the external IPs, load balancer and node ports that the implementation
// does not claim. Expect leaves out the cases that would use them.
func (n *Network) withoutUnclaimedFeatures(svc *corev1.Service) *corev1.Service {
	ginkgo.GinkgoHelper()
	n.noteFeatureAddresses(spec.FeatureExternalIPs, svc.Spec.ExternalIPs...)
	if harness.Active.Features == nil && harness.Active.Profiles == nil && harness.Admission() == nil {
		return svc
	}
	svc = svc.DeepCopy()
	var lost []string
	if len(svc.Spec.ExternalIPs) > 0 && !state.IsClaimed(spec.FeatureExternalIPs) {
		svc.Spec.ExternalIPs, lost = nil, append(lost, spec.FeatureExternalIPs)
	}
	if svc.Spec.Type == corev1.ServiceTypeLoadBalancer && !harness.Usable(spec.FeatureLoadBalancer) {
		svc.Spec.Type, svc.Spec.LoadBalancerClass, svc.Spec.AllocateLoadBalancerNodePorts = corev1.ServiceTypeNodePort, nil, nil
		lost = append(lost, spec.FeatureLoadBalancer)
	}
	if svc.Spec.Type == corev1.ServiceTypeNodePort && !state.IsClaimed(spec.FeatureNodePort) {
		svc.Spec.Type, lost = corev1.ServiceTypeClusterIP, append(lost, spec.FeatureNodePort)
	}
	if svc.Spec.Type == corev1.ServiceTypeLoadBalancer && !state.IsClaimed(spec.FeatureNodePort) {
		svc.Spec.AllocateLoadBalancerNodePorts = new(false)
	}
	if svc.Spec.ExternalTrafficPolicy != "" && svc.Spec.Type == corev1.ServiceTypeClusterIP && len(svc.Spec.ExternalIPs) == 0 && len(lost) > 0 {
		state.Skip(verdict.UsesUnclaimed, state.UnclaimedReason(lost...))
	}
	return svc
}

// noteFeatureAddresses records which feature, such as external IPs, gives a Service these addresses.
func (n *Network) noteFeatureAddresses(feature string, addresses ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, text := range addresses {
		if a, err := netip.ParseAddr(text); err == nil {
			n.featureByAddress[a] = feature
		}
	}
}

// unclaimedPrerequisite returns the feature (such as UDP) or declared behavior (such as hairpin) that case c needs and the implementation lacks, or "".
func (n *Network) unclaimedPrerequisite(c *Case) string {
	if i := slices.IndexFunc(n.featuresOfCase(c), func(f string) bool { return !state.IsClaimed(f) }); i >= 0 {
		return n.featuresOfCase(c)[i]
	}
	switch {
	case n.topology.IsPodAddress(c.To): // host access and hairpin support, tested below, matter only for Services
		return ""
	case c.From.Node != "" && !n.isHTTPRequestToNode(c) && n.Declared(spec.HostAccess) != "served":
		return string(spec.HostAccess)
	case n.topology.Pod(c.From.Pod).IsBackend() && !n.declaresHairpinFor(c.To.Addr()):
		return string(spec.Hairpin)
	}
	return ""
}

func (n *Network) featuresOfCase(c *Case) (features []string) {
	switch c.Protocol {
	case corev1.ProtocolUDP:
		features = append(features, spec.FeatureUDP)
	case corev1.ProtocolSCTP:
		features = append(features, spec.FeatureSCTP)
	}
	if n.topology.IsNodePort(c.To, c.Path) {
		features = append(features, spec.FeatureNodePort)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if f := n.featureByAddress[c.To.Addr()]; f != "" {
		features = append(features, f)
	}
	return features
}

// isPathFeature reports whether a feature is determined by the destination or protocol of a single case, like NodePort or UDP.
// The other features are properties of a Service, and apply to all cases that target it.
func isPathFeature(feature string) bool {
	switch feature {
	case spec.FeatureUDP, spec.FeatureSCTP, spec.FeatureNodePort, spec.FeatureExternalIPs, spec.FeatureLoadBalancer:
		return true
	}
	return false
}

// featureSetsOfFailedCases returns the distinct sets of optional features that the failed cases use.
func (n *Network) featureSetsOfFailedCases(cases []Case, outcomes [][]candidate.Outcome) (kinds [][]string) {
	for i := range cases {
		if cases[i].Want.Met(outcomes[i]) {
			continue
		}
		used := slices.Concat(n.featuresOfCase(&cases[i]), n.declared.Claiming, slices.DeleteFunc(state.FeaturesUsed(), isPathFeature))
		slices.Sort(used)
		used = slices.Compact(used)
		if !slices.ContainsFunc(kinds, func(k []string) bool { return slices.Equal(k, used) }) {
			kinds = append(kinds, used)
		}
	}
	return kinds
}

// isHTTPRequestToNode reports whether a case is an HTTP request to a node itself, such as for the health of its proxy.
func (n *Network) isHTTPRequestToNode(c *Case) bool {
	return c.Path != "" && n.topology.IsNodeAddress(c.To.Addr())
}

// declaresHairpinFor reports whether the implementation declares that a backend can reach itself through the Service address a.
func (n *Network) declaresHairpinFor(a netip.Addr) bool {
	n.mu.Lock()
	isClusterIP := n.usedClusterIPs[a.String()]
	n.mu.Unlock()
	isClusterIP = isClusterIP || slices.ContainsFunc(n.plane.ServiceCIDRs(), func(cidr netip.Prefix) bool { return cidr.Contains(a) })
	served := n.Declared(spec.Hairpin)
	return served == "every-address" || served == "cluster-ip" && isClusterIP
}

// CanTest reports whether the requirements apply to the implementation, and the environment can test them.
func (cp *ControlPlane) CanTest(ids ...spec.ID) bool { return harness.Active.CanTest(ids...) }

// CanRelyOn is like CanTest, except that the core profile need not be claimed. An implementation that claims only its own part,
// such as load balancers, runs in a cluster that provides the rest.
func (cp *ControlPlane) CanRelyOn(ids ...spec.ID) bool {
	withCore := harness.Active
	if harness.Active.Profiles != nil {
		withCore.Profiles = append(slices.Clip(harness.Active.Profiles), spec.ProfileCore)
	}
	return withCore.CanTest(ids...)
}

// NeedClaimed ends the check as not applicable unless the implementation claims the features of the requirements.
func NeedClaimed(ids ...spec.ID) {
	ginkgo.GinkgoHelper()
	for _, id := range ids {
		if feature := spec.Default().Get(id).Feature; !state.IsClaimed(feature) {
			state.Skip(verdict.UsesUnclaimed, state.UnclaimedReason(feature))
		} else if spec.IsOptional(feature) {
			state.NoteFeatureUse(feature)
		}
	}
}
