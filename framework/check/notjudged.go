package check

import (
	"fmt"
	"strings"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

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
	if harness.Active.Slow {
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

// needed ends the check if the candidate (the implementation under test) lacks a capability that declaration d requires.
func needed(what *candidate.Description, d *Declaration) {
	ginkgo.GinkgoHelper()
	switch o, missing := harness.Active.MissingCapabilityOutcome(what, d); o.State {
	case verdict.Inconclusive:
		current.reason = o.Reason
		Abort("%s", o.Evidence)
	case verdict.Inapplicable:
		skip(o.Reason, o.Evidence)
	case verdict.LeftOut:
		if path, ok := harness.OmissionByCapability[missing]; ok {
			recordOmission(path)
		}
		LeaveUnjudged(o.TestedBy, "%s", o.Evidence)
	default:
	}
	if len(d.ServiceCIDRs) > 0 && len(harness.Active.ServiceCIDRs) == 0 && !what.Has(spec.ChosenServiceCIDR) {
		LeaveUnjudged("--service-cidr "+strings.Join(d.ServiceCIDRs, " or "), "%s does not offer the capability %s", what.Implementation, spec.ChosenServiceCIDR)
	}
}
