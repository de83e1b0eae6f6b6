package bundle

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/report/internal/legacy"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
)

// This file holds the frozen rules for verifying old bundles. The rules need package report, which package legacy cannot import.

func formatOf(r *report.Report) legacy.Format { return legacy.Of(r.SchemaVersion, r.Revision) }

// legacyReasons lists the texts for "not applicable" in reports below revision 4, each with the condition under which it is true. The list
// is frozen: later reports have a reason code.
var legacyReasons = []legacyReason{
	newLegacyReason(skippedCheck.isForOtherVersion, "applies to Kubernetes %s, not to %s"),
	newLegacyReason(skippedCheck.isLegacyFeatureUnclaimed, "feature %s is not claimed"),
	newLegacyReason(skippedCheck.isLegacyProfileUnclaimed, "profile %s is not claimed"),
	newLegacyReason(skippedCheck.isFeatureRejected, "admission control rejects the feature %s: %s",
		"the admission of this candidate refuses the feature %s: %s"),
	newLegacyReason(skippedCheck.usesRejectedFeature, "it uses %s, which admission control rejects: %s",
		"it uses %s, which the admission of this candidate refuses: %s"),
	newLegacyReason(skippedCheck.usesUnclaimedFeature, "it uses %s, which is not claimed or declared"),
	newLegacyReason(skippedCheck.lacksLegacyCapability, "%s does not offer the capability %s"),
	newLegacyReason(skippedCheck.isLegacyExemptByDeclaration, "it applies only if %s is declared as %q, but the implementation declares %q",
		"it is judged where %s is declared to be %q; here it is %q"),
	newLegacyReason(skippedCheck.declaresNoLoadBalancers, "the implementation does not provision load balancers (load-balancers: none)",
		"nobody makes load balancers here (load-balancers)"),
	newLegacyReason(skippedCheck.hasLoadBalancerClass, "applies to the default load balancer implementation, not to that of class %s"),
	newLegacyReason(skippedCheck.hasUnusableCIDR,
		"kube-apiserver requires at least %d addresses in the primary Service CIDR, so it rejects %s",
		"kube-apiserver takes no primary Service CIDR of fewer than %d addresses such as %s",
		"kube-apiserver requires an IPv6 prefix of at least 64 bits, so it cannot allocate from %s",
		"kube-apiserver allocates from no IPv6 Service CIDR with a prefix shorter than 64 bits such as %s",
		"kube-apiserver %s allows at most 2^20 addresses in a Service CIDR, so it rejects %s",
		"kube-apiserver %s takes no Service CIDR of more than 2^20 addresses such as %s"),
	newLegacyReason(skippedCheck.hasInvalidCIDRs,
		"kube-apiserver requires two Service CIDRs to be of different IP families, so it rejects %s and %s",
		"kube-apiserver takes two Service CIDRs only if they are of different families, not %s and %s",
		"kube-apiserver accepts at most two Service CIDRs, not %d",
		"kube-apiserver takes at most two Service CIDRs, not %d"),
	newLegacyReason(skippedCheck.cidrHasNoBands, "the Service CIDR %s is too small to be split into bands",
		"the range %s has no bands"),
	newLegacyReason(acceptForCheckPrefix("alloc-node-port-"), "the node port range %d-%d is too small to be split into bands",
		"the node-port range %d-%d has no bands"),
	newLegacyReason(acceptForCheckPrefix("alloc-upper-band-first"), "another check fills %s, to test its documented band sizes",
		"numbers are stated of %s, and the check of these fills it"),
	newLegacyReason(skippedCheck.mayNeedUnsupportedFeatureGates, "kube-apiserver %s does not start with the feature gates %v"),
	newLegacyReason(acceptForCheckPrefix("proxy-loadbalancer-node-"),
		"none of %d connections reached the endpoint from a node IP, as with direct server return, so the forwarding node cannot be identified",
		"the endpoint sees none of %d connections from a node's address, as with direct replies: by which node they came cannot be seen"),
}

type legacyReason struct {
	isJustified func(skippedCheck) bool
	patterns    func() []*regexp.Regexp
}

func newLegacyReason(isJustified func(skippedCheck) bool, formats ...string) legacyReason {
	return legacyReason{isJustified, sync.OnceValue(func() (all []*regexp.Regexp) {
		verbs := strings.NewReplacer("%s", "(.*?)", "%v", "(.*?)", "%d", `(\d+)`, "%q", `"(.*?)"`)
		for _, format := range formats {
			all = append(all, regexp.MustCompile("(?s)^"+verbs.Replace(regexp.QuoteMeta(format))+"$"))
		}
		return all
	})}
}

// maxReasonLength limits the length of the untrusted text that the patterns are matched against.
const maxReasonLength = 16 << 10

// isSkipJustifiedByText is like isSkipJustified, but for an old result that has a reason text and no reason code.
func (a *resultVerifier) isSkipJustifiedByText(c *report.CheckVerdict, d *catalogues.Check) bool {
	if len(c.Reason) > maxReasonLength {
		return false
	}
	for _, r := range legacyReasons {
		for _, pattern := range r.patterns() {
			if m := pattern.FindStringSubmatch(c.Reason); m != nil {
				return r.isJustified(skippedCheck{a, c, d, m[1:]})
			}
		}
	}
	// Schema 1 also used "not applicable" for whatever a run could not test, so accept any other text. Such a report is at best conformant in part.
	return a.acceptUnverified(formatOf(a.Report).NoUntested)
}

// isLegacyFeatureUnclaimed is like isFeatureUnclaimed, but below revision 3 any one unclaimed requirement justifies skipping the whole check.
func (s skippedCheck) isLegacyFeatureUnclaimed() bool {
	return s.isFeatureUnclaimed() || formatOf(s.Report).NoSymptoms && s.reasonNamesUnclaimedFeature()
}

func (s skippedCheck) isLegacyProfileUnclaimed() bool {
	return s.isProfileUnclaimed() || formatOf(s.Report).NoSymptoms && s.reasonNamesUnclaimedProfile()
}

func (s skippedCheck) lacksLegacyCapability() bool {
	if missing := spec.Capability(s.reasonArgs[1]); formatOf(s.Report).NoUntested {
		return s.acceptUnverified(slices.Contains(s.check.Needs, missing) || missing == spec.ChosenServiceCIDR)
	}
	return s.lacksCapability()
}

// isLegacyExemptByDeclaration reports whether a behavior that the implementation declared justifies the skip, under two older rules. Below revision 3, a
// declaration applied even if a claimed profile required another value. In schema 1, a missing declaration also justified a skip.
func (s skippedCheck) isLegacyExemptByDeclaration() bool {
	if f := formatOf(s.Report); f.NoSymptoms {
		return s.acceptUnverified(s.declaresAnotherValue() && (s.reasonArgs[2] != "" || f.NoUntested))
	}
	return s.isExemptByDeclaration()
}

// kubernetesFailsByDefault reports whether Kubernetes in its default configuration is known to fail the check. Reports below revision 3 store only one known
// deviation per result, so it looks in the catalogue for a deviation for every requirement that the check found violated.
func (a *resultVerifier) kubernetesFailsByDefault(c *report.CheckVerdict) bool {
	if formatOf(a.Report).NoScope || c.KnownDeviation == nil {
		return false
	}
	ids := []spec.ID{c.KnownDeviation.Requirement}
	if f := c.Failure; f.Diagnosed && (!f.SetUp || len(f.Violated) > 1) {
		ids = append(ids, f.Violated...)
	}
	return !slices.ContainsFunc(ids, func(id spec.ID) bool {
		return !slices.ContainsFunc(a.index.Deviations, func(d catalogues.Deviation) bool {
			x := report.Expectation{Requirement: d.Requirement, Check: d.Check, Versions: d.Versions, Universal: true}
			return d.Requirement == id && d.Default() && c.CoveredBy(&x, &a.Candidate, a.Started)
		})
	})
}
