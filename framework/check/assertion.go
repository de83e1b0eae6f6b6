package check

import (
	"fmt"
	"slices"

	"github.com/onsi/gomega"
	"github.com/onsi/gomega/format"
	"github.com/onsi/gomega/matchers"
	"github.com/onsi/gomega/types"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/check/describe"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// recordingGomega wraps Gomega to count assertions and record failures in structured form. Its Expect accepts a Subject as second argument.
type recordingGomega struct {
	gomega.Gomega
	// lastFailure receives the latest failed assertion while polling. It is nil outside of polling, where a failure ends the check.
	lastFailure **failedAssertion
}

func countAssertions() {
	if _, done := gomega.Default.(*recordingGomega); !done {
		gomega.Default = &recordingGomega{Gomega: gomega.Default}
	}
}

// Inner lets Gomega configure the instance that is wrapped.
func (g *recordingGomega) Inner() gomega.Gomega { return g.Gomega }

func (g *recordingGomega) Expect(actual any, extra ...any) gomega.Assertion {
	return g.ExpectWithOffset(0, actual, extra...)
}

func (g *recordingGomega) ExpectWithOffset(offset int, actual any, extra ...any) gomega.Assertion {
	if g.lastFailure == nil {
		Asserted()
	}
	a := &recordingAssertion{g: g, callerSkip: offset, actual: actual, extraValues: extra}
	if len(extra) > 0 {
		if subject, ok := extra[0].(*Subject); ok {
			a.subject, a.extraValues = subject, extra[1:]
		}
	}
	return a
}

// recordingAssertion is a gomega.Assertion that records a failure and then lets Gomega write the message. On success it formats nothing.
type recordingAssertion struct {
	g           *recordingGomega
	callerSkip  int
	actual      any
	extraValues []any
	subject     *Subject
}

func (a *recordingAssertion) To(m types.GomegaMatcher, description ...any) bool {
	return a.match(m, true, description)
}

func (a *recordingAssertion) Should(m types.GomegaMatcher, description ...any) bool {
	return a.match(m, true, description)
}

func (a *recordingAssertion) NotTo(m types.GomegaMatcher, description ...any) bool {
	return a.match(m, false, description)
}

func (a *recordingAssertion) ToNot(m types.GomegaMatcher, description ...any) bool {
	return a.match(m, false, description)
}

func (a *recordingAssertion) ShouldNot(m types.GomegaMatcher, description ...any) bool {
	return a.match(m, false, description)
}

func (a *recordingAssertion) WithOffset(offset int) gomega.Assertion {
	a.callerSkip = offset
	return a
}

func (a *recordingAssertion) Error() gomega.Assertion {
	return a.g.Gomega.ExpectWithOffset(a.callerSkip, a.actual, a.extraValues...).Error()
}

func (a *recordingAssertion) match(m types.GomegaMatcher, want bool, description []any) bool {
	if !slices.ContainsFunc(a.extraValues, func(v any) bool { return v != nil }) { // if an extra value is not nil, Gomega fails without running the matcher
		matched, err := m.Match(a.actual)
		if matched == want && err == nil {
			return true
		}
		if failed := (&failedAssertion{a, m, want, description}); a.g.lastFailure != nil {
			*a.g.lastFailure = failed
		} else {
			state.NoteCases(failed.toCase(""))
		}
		m = evaluatedMatcher{m, matched, err}
	}
	inner := a.g.Gomega.ExpectWithOffset(a.callerSkip+2, a.actual, a.extraValues...)
	if want {
		return inner.To(m, description...)
	}
	return inner.NotTo(m, description...)
}

// evaluatedMatcher returns the stored result of a matcher, so that Gomega does not run the matcher a second time.
type evaluatedMatcher struct {
	types.GomegaMatcher
	matched bool
	err     error
}

func (d evaluatedMatcher) Match(any) (bool, error) { return d.matched, d.err }

type failedAssertion struct {
	*recordingAssertion
	matcher     types.GomegaMatcher
	wantMatch   bool
	description []any
}

// toCase converts the failed assertion to a verdict.Case. The optional parameter step says what the check was waiting for.
func (f *failedAssertion) toCase(step string) (c verdict.Case) {
	defer func() { // a panic while formatting would make the check inconclusive instead of failed
		if recover() != nil {
			c = verdict.Case{Step: step, Subject: descriptionText(f.description), Observed: verdict.Observation{Text: format.Object(f.actual, 0)}}
		}
	}()
	c = describe.Mismatch(f.actual, f.matcher, f.wantMatch, refineMismatch)
	c.Step = step
	label, subject := descriptionText(f.description), f.subject
	if subject != nil && subject.kind != "" && subject.name.format == "" {
		c.Facts.Observed, subject = subject.kind, nil
	}
	if held, ok := f.actual.(bool); ok && subject != nil {
		label = "" // the subject replaces the description of a boolean assertion
	} else if ok && label != "" {
		// The description of a BeTrue assertion says what was expected, and that of a BeFalse assertion says what was observed.
		c.Expected.Text, c.Observed.Text, label = label, "this was not the case", ""
		if held {
			c.Expected.Text, c.Observed.Text = "this does not happen", c.Expected.Text
		}
	}
	if object, ok := f.actual.(metav1.Object); ok && subject == nil && c.Subject != "" {
		subject, c.Subject, c.Facts.Field = &Subject{name: lazyText{format: c.Subject}, object: object}, "", ""
	}
	if _, ok := f.actual.(Response); ok && label != "" {
		label = "the response (" + label + ")"
	}
	if subject == nil {
		subject = As("%s", label)
	} else if subject.object != nil {
		subject.assertionDescription = label
	}
	if subject.response != nil {
		noteMismatch(*subject.response, "", nil)
	}
	switch actual := f.actual.(type) {
	case Response:
		subject.response = &actual
	case int:
		if subject.response != nil && subject.response.Code == actual { // the actual value comes from StatusCode
			c.Observed = subject.response.observation()
			if equal, ok := f.matcher.(*matchers.EqualMatcher); ok && f.wantMatch {
				code, _ := equal.Expected.(int)
				c.Expected = Response{Code: code}.observation()
			}
		}
	}
	return subject.completeCase(c)
}

func descriptionText(description []any) string {
	if len(description) == 0 {
		return ""
	}
	if describe, ok := description[0].(func() string); ok {
		return describe()
	}
	return fmt.Sprintf(fmt.Sprint(description[0]), description[1:]...)
}
