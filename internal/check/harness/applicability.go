package harness

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
)

// Inapplicable says why the check does not apply to the implementation. The reason is empty if it does.
func (s *Setup) Inapplicable(what *candidate.Description, d *Declaration) (_ verdict.Reason, text string) {
	for _, v := range d.Versions {
		admits, err := kubeversion.ParseConstraint(v)
		if err == nil && !admits(what.Version) {
			return verdict.OtherVersion, fmt.Sprintf("applies to Kubernetes %s, not to %s", v, what.Version)
		}
	}
	// One claimed requirement is reason enough to run the check, unless it is about a feature that must not be used.
	first := spec.Default().Get(d.Requirements[0])
	usable := s.claims(first.Feature) && RefusedFeature(first.Feature) == "" && (first.Area != spec.Proxy || !slices.Contains(s.Unserved, first.Feature))
	if usable && slices.ContainsFunc(d.Requirements, func(id spec.ID) bool { return s.Unclaimed(id) == "" }) {
		return "", ""
	}
	return verdict.Unclaimed, s.Unclaimed(first.ID)
}

// CanTest reports whether the requirements are claimed, and the implementation has the version and capabilities that they need.
func (s *Setup) CanTest(ids ...spec.ID) bool {
	what := s.Candidate.Describe()
	proxy := what
	if what.Has(spec.KubeProxy) { // kube-proxy may be older than the API server
		proxy.Version = what.KubeProxyVersion()
	}
	return !slices.ContainsFunc(ids, func(id spec.ID) bool {
		r := spec.Default().Get(id)
		d := Declaration{Requirements: []spec.ID{id}, Needs: r.Needs, Versions: []string{r.Versions}}
		reason, _ := s.Inapplicable(&proxy, &d)
		return !s.CanRun(&d, &what) || reason != ""
	})
}

// CanRun reports whether the implementation meets all the declared needs of the check. The check may still find out while it runs
// that it cannot be completed.
func (s *Setup) CanRun(d *Declaration, what *candidate.Description) bool {
	reason, _ := s.Inapplicable(what, d)
	return reason == "" && !d.needsUnknownVersion(what) && (!d.Slow || s.Slow) && !s.OmitsAdvisory(d) && (d.Disruptive == "" || !InUse(what)) &&
		len(s.missingCapabilities(what, d)) == 0 && s.SkipReason(d) == ""
}

// SkipReason returns the reason with which the user's expectations file keeps check d from running, or "".
func (s *Setup) SkipReason(d *Declaration) string {
	for i := range s.KnownBugs {
		if k := &s.KnownBugs[i]; k.SkipReason != "" && k.Lists(d.Name) {
			return k.SkipReason
		}
	}
	return ""
}

// OmitsAdvisory reports whether a time-saving run (Setup.Essential) skips check d, because d tests no MUST requirement and is slow or must run alone.
func (s *Setup) OmitsAdvisory(d *Declaration) bool {
	return s.Essential && (d.Slow || d.Alone) && !slices.ContainsFunc(d.Requirements, func(id spec.ID) bool { return spec.Default().Get(id).Level == spec.Must })
}

// missingCapabilities returns what check d needs and the implementation lacks. A claim can stand in for being kube-proxy.
func (s *Setup) missingCapabilities(what *candidate.Description, d *Declaration) []spec.Capability {
	return slices.DeleteFunc(slices.Clone(d.Needs), func(n spec.Capability) bool {
		return what.Has(n) || n == spec.KubeProxy && d.alsoIfClaimed() != "" && (s.Claim().Names(d.alsoIfClaimed()) || s.Claim().Names(spec.ProfileProxy))
	})
}

// MissingCapabilityOutcome returns the outcome of check d if the implementation lacks a capability that d needs, and the missing capability.
// The state verdict.Held (passed) means that d can run: nothing is missing, and d does not depend on an unknown Kubernetes version.
func (s *Setup) MissingCapabilityOutcome(what *candidate.Description, d *Declaration) (result.Outcome, spec.Capability) {
	missing := s.missingCapabilities(what, d)
	if len(missing) == 0 && d.needsUnknownVersion(what) {
		return result.Outcome{State: verdict.LeftOut, Evidence: VersionUnknown, TestedBy: ByKnownVersion}, ""
	}
	if len(missing) == 0 {
		return result.Outcome{State: verdict.Held}, ""
	}
	// Blame a failed environment setup only if it accounts for every missing capability.
	n := missing[0]
	missing = slices.DeleteFunc(missing, func(n spec.Capability) bool { return what.SetupErrors[n] != "" })
	if len(missing) == 0 {
		return result.Outcome{State: verdict.Inconclusive, Reason: verdict.SetupFailed, Evidence: contract.SetupFailed + what.SetupErrors[n]}, n
	}
	// If the data plane is missing, report only that, since the kind of proxy is unknown. Otherwise "not applicable" takes precedence over "not tested".
	if slices.Contains(missing, spec.DataPlane) {
		missing = []spec.Capability{spec.DataPlane}
	}
	inapplicable := slices.IndexFunc(missing, func(n spec.Capability) bool { return result.NotApplicableWithout(what, n) })
	n = missing[max(0, inapplicable)]
	reason := fmt.Sprintf("%s does not offer the capability %s", what.Implementation, n)
	if n == spec.DataPlane {
		reason = "there are no nodes on which to run test pods"
	}
	if name := d.alsoIfClaimed(); n == spec.KubeProxy && name != "" {
		reason = fmt.Sprintf("it applies only to kube-proxy, and to a proxy whose claim names %s", name)
	}
	if inapplicable >= 0 {
		return result.Outcome{State: verdict.Inapplicable, Reason: verdict.NoCapability, Evidence: reason}, n
	}
	return result.Outcome{State: verdict.LeftOut, Evidence: cmp.Or(OmissionByCapability[n].Reason, reason), TestedBy: cmp.Or(OmissionByCapability[n].TestedBy, result.RemedyByCapability[n])}, n
}

// The reason and the remedy for a check that is left out because the cluster does not report its version.
const (
	VersionUnknown = "it depends on the Kubernetes version, which is unknown"
	ByKnownVersion = "an API server that reports its version"
)

// needsUnknownVersion reports whether the check applies only to some Kubernetes versions, and the cluster's version is unknown.
func (d *Declaration) needsUnknownVersion(what *candidate.Description) bool {
	return slices.ContainsFunc(d.Versions, func(v string) bool { return v != "" }) && kubeversion.Unreadable(what.Version)
}

// HasVersion reports whether the implementation is known to meet a version constraint. Every implementation meets the empty one.
func HasVersion(what *candidate.Description, constraint string) bool {
	admits, err := kubeversion.ParseConstraint(constraint)
	return constraint == "" || err == nil && !kubeversion.Unreadable(what.Version) && admits(what.Version)
}

// The kinds of traffic that cannot be tested in some environments, each with its reason.
var (
	NoExternalClientOmission = result.Omission{Path: "external clients", Reason: "this machine cannot reach the node ports of the cluster", TestedBy: result.RemedyByCapability[spec.ExternalClient]}
	NoRoutedClientOmission   = result.Omission{
		Path:   "external clients to external IPs, load balancer IPs that a check sets, cluster IPs and pod IPs",
		Reason: "no external client has routes through the nodes", TestedBy: result.ByOutside,
	}
	OneSourceAddressOmission = result.Omission{Path: "external clients with several source IPs", Reason: "the external client has one address", TestedBy: result.ByOutside}
	NoThirdNodeOmission      = result.Omission{Path: "a third node", Reason: "fewer than three nodes can run test pods", TestedBy: result.RemedyByCapability[spec.ThreeNodes]}
	NoSecondNodeOmission     = result.Omission{Path: "traffic between nodes", Reason: "only one node can run test pods", TestedBy: result.RemedyByCapability[spec.TwoNodes]}
)

// OmissionByCapability names the traffic that is left out where a capability is missing.
var OmissionByCapability = map[spec.Capability]result.Omission{
	spec.TwoNodes: NoSecondNodeOmission, spec.ThreeNodes: NoThirdNodeOmission, spec.ExternalClient: NoExternalClientOmission, spec.RoutedClient: NoRoutedClientOmission,
}

// Omissions returns the kinds of traffic that cannot be tested in the described environment, each with its reason.
func Omissions(what *candidate.Description) (all []result.Omission) {
	switch {
	case !what.Has(spec.DataPlane):
		return nil
	case !what.Has(spec.ExternalClient):
		all = append(all, NoExternalClientOmission)
	case !what.Has(spec.RoutedClient):
		all = append(all, NoRoutedClientOmission, OneSourceAddressOmission)
	}
	switch {
	case !what.Has(spec.TwoNodes):
		all = append(all, NoSecondNodeOmission)
	case !what.Has(spec.ThreeNodes):
		all = append(all, NoThirdNodeOmission)
	}
	return all
}
