package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// SlowAsked reports whether the running check may take minutes: the run includes slow checks, and is not limited to what the MUSTs need (Setup.Essential).
func SlowAsked() bool { return setup.Slow && !setup.Essential }

// SmokeAsked reports whether the run is a smoke test, in which time matters more than depth.
func SmokeAsked() bool { return setup.Smoke }

// omitsAdvisory reports whether a time-saving run (Setup.Essential) skips check d, because d tests no MUST requirement and is slow or must run alone.
func (s *Setup) omitsAdvisory(d *Declaration) bool {
	return s.Essential && (d.Slow || d.alone) && !slices.ContainsFunc(d.Requirements, func(id spec.ID) bool { return spec.Default().Get(id).Level == spec.Must })
}

// DoesNotBind ends the check as not applicable: the requirement does not apply to this implementation.
func DoesNotBind(format string, args ...any) {
	ginkgo.GinkgoHelper()
	skip(verdict.Unsupported, fmt.Sprintf(format, args...))
}

// skip ends the check as not applicable, with a machine-readable reason and a text for the user.
func skip(reason verdict.Reason, text string) {
	ginkgo.GinkgoHelper()
	note(func(*ledger) { current.reason = reason })
	ginkgo.Skip(text)
}

// NeedOtherServiceCIDR ends the check as not tested, because the Service CIDR is unsuitable. The first argument describes a
// suitable CIDR, such as "of at most a /20", and is appended to the advice "another --service-cidr".
func NeedOtherServiceCIDR(which, format string, args ...any) {
	ginkgo.GinkgoHelper()
	note(func(*ledger) { current.reason = verdict.OtherServiceCIDR })
	LeaveUnjudged(strings.TrimSpace(result.ByAnotherRange+" "+which), format, args...)
}

// NeedSlow ends the check as not tested, unless the run asks for slow checks. If faster checks test the same requirement, see Deepens.
func NeedSlow(format string, args ...any) {
	ginkgo.GinkgoHelper()
	if setup.Slow {
		return
	}
	note(func(*ledger) { current.reason = verdict.NeedsSlow })
	LeaveUnjudged(result.BySlow, format, args...)
}

// LeaveUnjudged ends the check as not tested: the requirement applies, but this run cannot test it. The first argument tells the
// user what would make it testable, such as BySlow, and may be empty.
func LeaveUnjudged(by, format string, args ...any) {
	ginkgo.GinkgoHelper()
	note(func(*ledger) { current.unjudged, current.result.JudgedBy = true, by })
	ginkgo.Skip(fmt.Sprintf(format, args...))
}

// cannot ends the check because the environment cannot provide something. err, a *candidate.UnavailableError, selects "not tested" or "not applicable".
func cannot(err error) {
	ginkgo.GinkgoHelper()
	u := candidate.AsUnavailable(err)
	if u.Restriction != "" {
		endForOmission(omissionForRestriction(u.Restriction))
	}
	if u.NotBound {
		DoesNotBind("%s", u.Reason)
	}
	LeaveUnjudged(u.JudgedBy, "%s", u.Reason)
}

// Runnable reports whether, in the configured run, the implementation meets all the declared needs of the check. The check may still
// find out while it runs that it cannot be completed.
func (d *Declaration) Runnable(what *candidate.Description) bool { return setup.CanRun(d, what) }

// CanRun is like Declaration.Runnable, but uses s instead of the configured run.
func (s *Setup) CanRun(d *Declaration, what *candidate.Description) bool {
	reason, _ := s.inapplicable(what, d)
	return reason == "" && !d.needsUnknownVersion(what) && (!d.Slow || s.Slow) && !s.omitsAdvisory(d) && (d.disruptive == "" || !inUse(what)) &&
		len(s.missingCapabilities(what, d)) == 0
}

const versionUnknown, byKnownVersion = "it depends on the Kubernetes version, which is unknown", "an API server that reports its version"

// needsUnknownVersion reports whether the check applies only to some Kubernetes versions, and the cluster's version is unknown.
func (d *Declaration) needsUnknownVersion(what *candidate.Description) bool {
	return slices.ContainsFunc(d.versions, func(v string) bool { return v != "" }) && spec.UnreadableVersion(what.Version)
}

// missingCapabilityOutcome returns the outcome of check d if the implementation lacks a capability that d needs, and the missing capability.
// The state verdict.Held (passed) means that d can run: nothing is missing, and d does not depend on an unknown Kubernetes version.
func (s *Setup) missingCapabilityOutcome(what *candidate.Description, d *Declaration) (result.Outcome, spec.Capability) {
	missing := s.missingCapabilities(what, d)
	if len(missing) == 0 && d.needsUnknownVersion(what) {
		return result.Outcome{State: verdict.LeftOut, Evidence: versionUnknown, TestedBy: byKnownVersion}, ""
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
	if name := d.alsoIfClaimed(); n == spec.KubeProxy && name != "" {
		reason = fmt.Sprintf("it applies only to kube-proxy, and to a proxy whose claim names %s", name)
	}
	if inapplicable >= 0 {
		return result.Outcome{State: verdict.Inapplicable, Reason: verdict.NoCapability, Evidence: reason}, n
	}
	return result.Outcome{State: verdict.LeftOut, Evidence: cmp.Or(omissionByCapability[n].Reason, reason), TestedBy: cmp.Or(omissionByCapability[n].TestedBy, result.RemedyByCapability[n])}, n
}

// needed ends the check if the candidate (the implementation under test) lacks a capability that declaration d requires.
func needed(what *candidate.Description, d *Declaration) {
	ginkgo.GinkgoHelper()
	switch o, missing := setup.missingCapabilityOutcome(what, d); o.State {
	case verdict.Inconclusive:
		current.reason = o.Reason
		Abort("%s", o.Evidence)
	case verdict.Inapplicable:
		skip(o.Reason, o.Evidence)
	case verdict.LeftOut:
		if path, ok := omissionByCapability[missing]; ok {
			recordOmission(path)
		}
		LeaveUnjudged(o.TestedBy, "%s", o.Evidence)
	default:
	}
	if len(d.ServiceCIDRs) > 0 && len(setup.ServiceCIDRs) == 0 && !what.Has(spec.ChosenServiceCIDR) {
		LeaveUnjudged("--service-cidr "+strings.Join(d.ServiceCIDRs, " or "), "%s does not offer the capability %s", what.Implementation, spec.ChosenServiceCIDR)
	}
}
