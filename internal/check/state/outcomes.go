package state

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/describe"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/gomegatext"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/timeline"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

const noAssertionReason = "the check made no assertion about it in this environment"

// finalOutcome returns how the check ended, and drops the recorded failures that this leaves without evidence.
func (r *running) finalOutcome(report *ginkgo.SpecReport) result.Outcome {
	if r.shortage != "" {
		r.failures = slices.DeleteFunc(r.failures, func(f Finding) bool { return inDataPlane(f.Requirement) })
	}
	e := ending{
		state: report.State, message: gomegatext.Plain(report.Failure.Message), inCleanup: report.Failure.FailureNodeType != types.NodeTypeIt,
		interrupted: interrupted(report.State), timedOut: errors.Is(context.Cause(r.ctx), errTimedOut), timeout: r.declared.Timeout,
		withheld: r.withheld.Load(), onlyRecorded: r.finished && len(r.failures) > 0, afterWrongWrite: r.followsWrongWrite(r.broken...),
		reason: r.reason, unknown: r.unknown, disturbed: r.disturbed, shortage: r.shortage, wrongWrite: r.wrongWrite, judgedBy: r.result.JudgedBy,
		confirmed: r.confirmed, unjudged: r.unjudged, transient: r.transient, hadEnvironmentError: r.hadEnvironmentError,
	}
	if report.State == types.SpecStatePanicked {
		e.panicked = panicOutcome(&report.Failure)
	}
	end := e.conclude()
	if end.Reason == verdict.Disturbed {
		r.dropUnconfirmed()
	}
	if end.setAside != "" {
		Record("not met", "%s", end.setAside)
	}
	r.transient = r.transient || end.retry
	return end.Outcome
}

// record builds r.result from Ginkgo's report and from the passes and failures that the finished check recorded.
func (r *running) record(report *ginkgo.SpecReport) {
	end := r.finalOutcome(report)
	outcomes := r.failedOutcomes(end)
	if len(outcomes) > 0 {
		r.result.Failure = r.buildFailure(outcomes, end, location(report.Failure.Location))
		r.failedAt = report.Failure.TimelineLocation.Time
		r.addFailureContext(outcomes)
	}
	for _, id := range r.declared.Requirements {
		if !slices.ContainsFunc(outcomes, func(o result.Outcome) bool { return o.Requirement == id }) {
			o := r.outcomeOf(id, end)
			o.Requirement = id
			outcomes = append(outcomes, o)
		}
	}
	if end.Reason == verdict.Panicked && !slices.ContainsFunc(outcomes, func(o result.Outcome) bool { return o.Reason == verdict.Panicked }) {
		outcomes[0].Reason = verdict.Panicked // every requirement had its result before the panic
	}
	r.result = r.result.WithOutcomes(outcomes)
	if !slices.ContainsFunc(outcomes, func(o result.Outcome) bool { return o.State != verdict.Held }) {
		r.result.Outcomes = nil // everything passed, so the outcomes would only repeat the verdict
	}
}

// failedOutcomes returns an outcome for each claimed requirement that failed. Those of the assertion that ended the check come
// first. Failures that were recorded earlier (r.findings) are included regardless of how the check ended.
func (r *running) failedOutcomes(end result.Outcome) (all []result.Outcome) {
	add := func(id spec.ID, message string, cases []verdict.Case, incidental, setUp bool) {
		if setUp {
			message = "the set-up failed, before the change that the check is about\n" + message
		}
		if i := slices.IndexFunc(all, func(o result.Outcome) bool { return o.Requirement == id }); i >= 0 {
			all[i].Observations = slices.Concat(all[i].Observations, cases)
		} else if harness.Active.Unclaimed(id) == "" {
			incidental = incidental || !slices.Contains(r.declared.Requirements, id)
			all = append(all, result.Outcome{Requirement: id, State: verdict.Violated, Evidence: message, Observations: cases, Incidental: incidental, SetUp: setUp})
		}
	}
	if end.State == verdict.Violated {
		for _, id := range r.broken {
			add(id, end.Evidence, r.cases, false, r.brokenInSetUp)
		}
	}
	for _, f := range r.failures {
		add(f.Requirement, f.Message, f.Observations, r.diagnosed, false)
	}
	return all
}

// outcomeOf returns the outcome of requirement id, which has not failed. The parameter end is the outcome of the whole check.
func (r *running) outcomeOf(id spec.ID, end result.Outcome) result.Outcome {
	gap := slices.IndexFunc(r.untestedRequirements, func(g result.Gap) bool { return g.Requirement == id })
	switch {
	case end.State != verdict.Inapplicable && harness.Active.Unclaimed(id) != "":
		return result.Outcome{State: verdict.Inapplicable, Reason: verdict.Unclaimed, Evidence: harness.Active.Unclaimed(id)}
	case end.State != verdict.Held && end.State != verdict.Violated:
		return end
	case gap >= 0:
		return result.Outcome{State: verdict.LeftOut, Reason: r.untestedRequirements[gap].Code,
			Evidence: r.untestedRequirements[gap].Reason, TestedBy: r.untestedRequirements[gap].TestedBy}
	case r.stoppedEarly, end.State == verdict.Violated && !slices.Contains(r.passedRequirements, id):
		if r.result.Failure == nil {
			return result.Outcome{State: verdict.Inconclusive,
				Evidence: "the check stopped at a failure outside the claim: " + cmp.Or(end.Evidence, findingsText(r.failures))}
		}
		return result.Outcome{State: verdict.NotReached}
	case !r.hasAssertedAbout(id):
		return result.Outcome{State: verdict.NoCase, Evidence: noAssertionReason}
	case r.partialProofReasons[id] != "":
		return result.Outcome{State: verdict.Bounded, Evidence: r.partialProofReasons[id]}
	}
	return result.Outcome{State: verdict.Held}
}

// buildFailure returns what a person needs to understand and repeat the failures of a check.
func (r *running) buildFailure(failures []result.Outcome, end result.Outcome, location string) *result.Failure {
	f := &result.Failure{Message: findingsText(r.failures), Location: location, Uses: r.unmetUses}
	if end.State == verdict.Violated {
		f.Message = strings.TrimSpace(failures[0].Evidence + "\n\n" + f.Message)
	}
	if r.session != nil {
		h := r.session.Log.History()
		if end.State != verdict.Violated && !r.declared.Traffic && r.failures[0].History != nil {
			h = *r.failures[0].History
		}
		r.describeFailure(f, h)
	}
	if end.State != verdict.Violated {
		r.addFindingsToFailure(f)
	}
	return f
}

// Judge turns Ginkgo's report of a spec into the check's result.
func Judge(report ginkgo.SpecReport) {
	if current == nil { // a check that never started: interrupted before
		return
	}
	r := &current.result
	r.Seconds = report.RunTime.Seconds()
	current.record(&report)
	if r.Verdict != result.NotApplicable {
		r.Omitted = current.omitted
	}
	if current.session != nil {
		h := current.session.Log.History()
		if current.declared.Timeline && r.Verdict != result.NotApplicable && r.Verdict != result.NotJudged {
			if t, requests := timeline.Of(h, harness.OnVirtualClock(), describe.Client); t != nil {
				r.Evidence = append(r.Evidence, result.Evidence{Name: "traffic timeline", Value: t.Summary(requests), Timeline: t})
			}
		}
		if harness.Active.Requests > 0 {
			r.Requests = recap.Commands(h, harness.Active.Requests)
		}
	}
	open := r.Verdict == result.Unknown && !r.Interrupted()
	// A disturbance counts even if another requirement had failed by then.
	cutShort := slices.ContainsFunc(r.Outcomes, func(o result.Outcome) bool { return o.Reason == verdict.Disturbed })
	emit(result.Event{Check: r.Check, ServiceCIDR: r.ServiceCIDR, Time: time.Now(), Result: r,
		Transient: open && current.transient, Disturbed: open && current.disturbed+current.shortage != "" || cutShort})
	current = nil
}

// interrupted reports whether the check ended because the run was interrupted: whatever it says then, it saw that and no more.
func interrupted(state types.SpecState) bool {
	if state.Is(types.SpecStateInterrupted | types.SpecStateAborted) {
		return true
	}
	// A check that notices first that its context has ended fails by itself; Ginkgo gives the cause as text only.
	cause := context.Cause(current.ctx)
	return state != types.SpecStatePassed && cause != nil && (errors.Is(cause, harness.ErrRunEnded) || strings.HasPrefix(cause.Error(), "Interrupted by"))
}

// location shortens a code location to the path inside the project.
func location(l types.CodeLocation) string {
	if i := strings.LastIndex(l.FileName, "/suites/proxy/"); i >= 0 { // which has a package for each subject
		return fmt.Sprintf("%s:%d", l.FileName[i+len("/suites/"):], l.LineNumber)
	}
	dir, file := filepath.Split(l.FileName)
	return fmt.Sprintf("%s/%s:%d", filepath.Base(dir), file, l.LineNumber)
}
