package state

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/onsi/ginkgo/v2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Abort ends the check as inconclusive.
func Abort(format string, args ...any) {
	ginkgo.GinkgoHelper()
	reason := fmt.Sprintf(format, args...)
	note(func(r *running) { r.unknown = cmp.Or(r.unknown, reason) })
	ginkgo.Fail("unknown: " + reason)
}

// Must ends the check as inconclusive if err is set, or skips it for a *candidate.UnavailableError.
func Must(err error) {
	if err == nil {
		return
	}
	ginkgo.GinkgoHelper()
	if candidate.IsUnavailable(err) {
		EndUnavailable(err)
	}
	if transport.Transient(err) {
		MarkTransient()
	}
	if contract.IsSetupError(err) {
		note(func(r *running) { r.reason = verdict.SetupFailed })
	}
	NoteError(err)
	Abort("%v", err)
}

// MarkTransient says that what is about to make the check inconclusive may pass, so that the run retries the check.
func MarkTransient() { note(func(r *running) { r.transient = true }) }

// LeaveOut ends the check as not tested. The parameter by tells the user what would test it. Both reason and by may be empty.
func LeaveOut(reason verdict.Reason, by, format string, args ...any) {
	ginkgo.GinkgoHelper()
	note(func(r *running) { r.unjudged, r.reason, r.result.JudgedBy = true, cmp.Or(reason, r.reason), by })
	ginkgo.Skip(fmt.Sprintf(format, args...))
}

// EndForOmission ends the check as not tested, because it needs the kind of traffic that o says is unavailable.
func EndForOmission(o result.Omission) {
	ginkgo.GinkgoHelper()
	LeaveOut(o.Code, o.TestedBy, "%s", o.Reason)
}

// Skip ends the check as not applicable, with a machine-readable reason and a text for the user.
func Skip(reason verdict.Reason, text string) {
	ginkgo.GinkgoHelper()
	note(func(r *running) { r.reason = reason })
	ginkgo.Skip(text)
}

// EndUnavailable ends the check because the environment cannot provide something. err, a *candidate.UnavailableError, selects "not tested" or "not applicable".
func EndUnavailable(err error) {
	ginkgo.GinkgoHelper()
	u := candidate.AsUnavailable(err)
	if u.Restriction != "" {
		EndForOmission(OmissionForRestriction(u.Restriction))
	}
	if u.NotBound {
		Skip(verdict.Unsupported, u.Reason)
	}
	LeaveOut("", u.JudgedBy, "%s", u.Reason)
}

// NoteError records whether err is the environment's fault: it is not an API response, or it is a 401 or 403.
func NoteError(err error) {
	var status apierrors.APIStatus
	note(func(r *running) {
		r.hadEnvironmentError = r.hadEnvironmentError || !errors.As(err, &status) || apierrors.IsUnauthorized(err) || apierrors.IsForbidden(err)
	})
}

// OmissionForRestriction describes the cases that a cluster with restriction r cannot run.
func OmissionForRestriction(r environment.Restriction) result.Omission {
	return result.Omission{Path: r.Cases(), Reason: r.Cause(), TestedBy: result.ByUnrestricted, Code: verdict.Restricted}
}

// Withholder returns the function to call when a request of the running check is blocked. That ends the check as not tested,
// except during UnlessWithheld.
func Withholder() func(reason string) {
	r := current
	return func(reason string) {
		if !r.inSkippableStep.Load() && r.withheld.CompareAndSwap(nil, &reason) {
			r.stop()
		}
	}
}
