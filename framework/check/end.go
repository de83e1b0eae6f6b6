package check

import (
	"fmt"
	"strings"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/host"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file has the ways to end a check that can neither pass nor fail.

// Abort ends the check with the verdict unknown: the environment or the prober failed, nothing is said about the candidate.
func Abort(format string, args ...any) {
	ginkgo.GinkgoHelper()
	state.Abort(format, args...)
}

// TooSlow is Abort for a machine that was too busy. The check is retried at the end of the run, when it may be less so.
func TooSlow(format string, args ...any) {
	ginkgo.GinkgoHelper()
	state.MarkTransient()
	Abort(format, args...)
}

// Must aborts the check if err is set: for the arrangements of a check, which say nothing about the candidate.
// A *candidate.UnavailableError skips the check instead.
func Must(err error) {
	if err != nil {
		ginkgo.GinkgoHelper()
		state.Must(err)
	}
}

// LeaveUnjudged ends the check as not tested: the requirement applies, but this run cannot test it. The first argument tells the
// user what would make it testable, such as BySlow, and may be empty.
func LeaveUnjudged(by, format string, args ...any) {
	ginkgo.GinkgoHelper()
	state.LeaveOut("", by, format, args...)
}

// DoesNotBind ends the check as not applicable: the requirement does not apply to this implementation.
func DoesNotBind(format string, args ...any) {
	ginkgo.GinkgoHelper()
	state.Skip(verdict.Unsupported, fmt.Sprintf(format, args...))
}

// NeedOtherServiceCIDR ends the check as not tested, because the Service CIDR is unsuitable. The first argument describes a
// suitable CIDR, such as "of at most a /20", and is appended to the advice "another --service-cidr".
func NeedOtherServiceCIDR(which, format string, args ...any) {
	ginkgo.GinkgoHelper()
	state.LeaveOut(verdict.OtherServiceCIDR, strings.TrimSpace(result.ByAnotherRange+" "+which), format, args...)
}

// NeedSlow ends the check as not tested, unless the run asks for slow checks. If faster checks test the same requirement, see Deepens.
func NeedSlow(format string, args ...any) {
	ginkgo.GinkgoHelper()
	if !harness.Active.Slow {
		state.LeaveOut(verdict.NeedsSlow, result.BySlow, format, args...)
	}
}

// Restricted reports whether the cluster has restriction r, such as NoHostNetwork. If so, the report lists an omission, and the check must skip those cases.
func Restricted(r environment.Restriction) bool {
	if !harness.Admission().Restricts(r) {
		return false
	}
	state.RecordOmission(state.OmissionForRestriction(r))
	return true
}

// NeedUnrestricted ends the check as not tested if the cluster has restriction r.
func NeedUnrestricted(r environment.Restriction) {
	ginkgo.GinkgoHelper()
	if Restricted(r) {
		state.EndForOmission(state.OmissionForRestriction(r))
	}
}

// BeginWait is for an API check that has a time limit of its own. Call the returned function when the limit has expired. It ends
// the check as inconclusive if the machine was short of memory or CPU meanwhile. Converge and traffic checks need no such call.
func BeginWait() (timedOut func(what string)) {
	shortage := host.Meter()
	return func(what string) {
		ginkgo.GinkgoHelper()
		if short := shortage(false); short != "" {
			state.NoteShortage(short)
			TooSlow("%s; %s", short, what)
		}
	}
}

// endCheckOnError ends the check if err is not nil. The check is skipped for a candidate.UnavailableError, and is otherwise inconclusive.
func endCheckOnError(err error, format string, args ...any) {
	ginkgo.GinkgoHelper()
	switch {
	case candidate.IsUnavailable(err):
		state.EndUnavailable(err)
	case err != nil:
		state.NoteError(err)
		Abort("%s: %v", fmt.Sprintf(format, args...), err)
	}
}
