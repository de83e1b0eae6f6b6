package invariant

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/gomegatext"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Violation is an API response that differs from what a correct API server would return for a Service.
type Violation struct {
	// Breaks lists the violated requirements, the most specific first. The violation is reported under a requirement of the highest level (MUST first).
	Breaks []spec.ID
	// Field is the wrong Service field, and Kind says how it is wrong, such as bug.Duplicate. An empty Kind means that the status code is wrong.
	Field, Kind string
	// Subject, Expected and Observed are the text of the failure message. An empty Observed defaults to a description of the response.
	Subject, Expected, Observed string
	// Within is how long a correct server may keep giving this response. A reproduction script repeats the request for that long.
	Within time.Duration

	// wrong is the request with the wrong response, with which history ends.
	wrong   *history.Request
	history history.History
}

// Key returns a string that identifies the bug. It includes the requirement level, so a violated SHOULD cannot hide a violated MUST.
func (v *Violation) Key() string {
	return fmt.Sprint(v.Breaks[0], " ", highestLevel(v.Breaks), " ", recap.FieldName(v.Field), " ", v.Kind)
}

// Trial calls run, which tests one of a check's many cases, and returns the wrong API responses that were detected automatically or passed to Add
// meanwhile. Those violations fail the check only if passed to Report. The requests that run sends are left out of the reports of other failures.
func (m *Monitor) Trial(run func()) (found []Violation) {
	forget := m.log.Aside()
	earlier := m.swapViolations(nil)
	defer func() { // deferred, so that the violations are kept even if run aborts the check
		rest := m.swapViolations(nil)
		m.swapViolations(append(earlier, rest...))
	}()
	run()
	forget()
	return m.swapViolations(nil)
}

// Violations returns the wrong API responses that have been recorded so far in the current call of Trial.
func (m *Monitor) Violations() []Violation {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.violations)
}

func (m *Monitor) swapViolations(violations []Violation) []Violation {
	m.mu.Lock()
	defer m.mu.Unlock()
	violations, m.violations = m.violations, violations
	return violations
}

// Add records the violation v for the request with the wrong response.
func (m *Monitor) Add(wrong *history.Request, v Violation) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if slices.ContainsFunc(m.violations, func(w Violation) bool { return w.Key() == v.Key() }) || v.requirement() == "" {
		return
	}
	v.locate(m.log.History(), wrong)
	m.violations = append(m.violations, v)
}

// locate ends the history of v with the wrong request. If that is nil, the last request stands in for it.
func (v *Violation) locate(h history.History, wrong *history.Request) {
	v.history, v.wrong = h.UpTo(wrong), cmp.Or(wrong, history.Last[*history.Request](h))
}

func highestLevel(ids []spec.ID) int {
	return bug.Level(slices.MaxFunc(ids, func(a, b spec.ID) int { return bug.Level(a) - bug.Level(b) }))
}

// applies reports whether the implementation has the feature and the version that the violated rule is about.
func (v *Violation) applies() bool {
	rule := spec.Default().Get(v.Breaks[0])
	return (!spec.IsOptional(rule.Feature) || harness.Usable(rule.Feature)) && harness.HasVersion(new(harness.Active.Candidate.Describe()), rule.Versions)
}

// requirement returns the requirement to report, or "" if the violated ones do not apply to the implementation.
func (v *Violation) requirement() (best spec.ID) {
	if !v.applies() {
		return ""
	}
	rank := func(id spec.ID) int {
		if slices.Contains(state.Declaration().Requirements, id) {
			return 2*bug.Level(id) + 1
		}
		return 2 * bug.Level(id)
	}
	for _, id := range v.Breaks {
		if harness.Active.Unclaimed(id) == "" && (best == "" || rank(id) > rank(best)) {
			best = id
		}
	}
	return best
}

// isSelected reports whether the violated requirement is selected for this run. It can be unselected because of --skip,
// because --focus names another requirement of a generated check, or because only the proxy suite runs.
func (v *Violation) isSelected() bool {
	d := *state.Declaration()
	if slices.Contains(d.Requirements, v.requirement()) || harness.Active.Select == nil {
		return true
	}
	d.Requirements, d.MayFail = slices.Concat(d.Requirements, v.Breaks), nil
	if d.Traffic {
		d.Suite = string(spec.Default().Get(v.requirement()).Area)
	}
	return harness.Active.Select(d)
}

// Report records a violation returned by Trial as a failure of its requirement. The check continues.
func (m *Monitor) Report(v Violation) {
	if f, reported := m.FindingOf(v); reported {
		state.FailAndContinue(f)
	}
}

// FindingOf returns the failure that a violation amounts to, and false if the run does not report it.
func (m *Monitor) FindingOf(v Violation) (state.Finding, bool) {
	if v.requirement() == "" || !v.isSelected() {
		return state.Finding{}, false
	}
	return findingForViolation(v), true
}

func findingForViolation(v Violation) state.Finding {
	request := v.wrong
	c := verdict.Case{
		Subject: v.Subject, Request: request.String(), Breaks: v.Breaks, Facts: recap.RequestFacts(request, v.Field),
		Expected: verdict.Observation{Text: v.Expected}, Observed: verdict.Observation{Text: v.Observed},
	}
	f := state.Finding{Requirement: v.requirement(), Message: gomegatext.Describe(v.Subject, v.Expected, v.Observed)}
	var expected []transcript.Condition
	c.Facts.Value = ""
	switch {
	case v.Kind == "" && request.Accepted(), v.Kind == bug.Duplicate:
		c.Facts.Observed, expected = cmp.Or(v.Kind, bug.Accepted), []transcript.Condition{transcript.Matching(transcript.Status, "^[45]")}
	case v.Kind == bug.Status(request.Code): // rejected, but with the wrong status
		c.Facts.Observed, expected = v.Kind, []transcript.Condition{transcript.Matching(transcript.Status, "^4")}
	case !request.Accepted():
		c.Facts.Observed, expected = cmp.Or(v.Kind, bug.Status(request.Code)), []transcript.Condition{transcript.Matching(transcript.Status, "^2")}
	default:
		c.Facts.Observed = v.Kind
	}
	h := v.history.With(history.Mismatch{Request: request, Message: f.Message, Expected: expected, Within: v.Within})
	f.Observations, f.History = []verdict.Case{c}, &h
	f.Context = state.ContextOfAPIFailure(h, &result.Outcome{Requirement: f.Requirement, Evidence: f.Message})
	return f
}

// isAlreadyReported reports whether a failed assertion of the check has already reported the same bug as v, at the same or a higher level.
func (m *Monitor) isAlreadyReported(v *Violation) bool {
	rejected := history.Last[history.Mismatch](m.log.History()).Request == v.wrong
	return !m.declared.Traffic && slices.ContainsFunc(state.FailedByAssertion(), func(id spec.ID) bool {
		return bug.Same(id, v.requirement(), slices.Contains(v.Breaks, id) || rejected)
	})
}

// Conclude reports the wrong API responses that were detected automatically, unless an assertion of the check has reported the same
// bug. Each worker process reports a bug only once, because otherwise one bug, such as a wrong default value, would fail every check.
func (m *Monitor) Conclude() {
	for _, v := range m.swapViolations(nil) {
		if m.isAlreadyReported(&v) || !v.isSelected() || !m.declared.BuiltIn() {
			continue
		}
		f := findingForViolation(v)
		facts := &f.Observations[0].Facts
		facts.When, facts.Request, facts.Invariant = "", "", true // cleared because they depend on which check sees the bug first
		if _, again := harness.Learned().Violations.Load(fmt.Sprint(f.Requirement, *facts)); !again && state.IsUndisturbed() {
			harness.Learned().Violations.Store(fmt.Sprint(f.Requirement, *facts), true)
			state.FailAndContinue(f)
		}
	}
}
