package check

import (
	"fmt"
	"slices"

	"github.com/onsi/gomega"
	"github.com/onsi/gomega/format"
	"github.com/onsi/gomega/matchers"
	"github.com/onsi/gomega/types"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/result/verdict"
)

// noteCases records the cases of an assertion that is about to fail. Like Ginkgo, it keeps the first failure.
func noteCases(cases ...verdict.Case) {
	note(func(l *ledger) {
		if l.cases == nil {
			l.cases = cases
		}
	})
}

// recordingGomega counts assertions, accepts a Subject beside the actual value, and records failures as data.
type recordingGomega struct {
	gomega.Gomega
	// last receives the failures of an attempt that may be repeated. Without it, a failure ends the check.
	last **failedAssertion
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
	if g.last == nil {
		Asserted()
	}
	a := &assertion{g: g, offset: offset, actual: actual, extra: extra}
	if len(extra) > 0 {
		if subject, ok := extra[0].(*Subject); ok {
			a.subject, a.extra = subject, extra[1:]
		}
	}
	return a
}

// assertion leaves the message of a failure to Gomega. It formats nothing if the matcher is satisfied.
type assertion struct {
	g       *recordingGomega
	offset  int
	actual  any
	extra   []any
	subject *Subject
}

func (a *assertion) To(m types.GomegaMatcher, description ...any) bool {
	return a.match(m, true, description)
}

func (a *assertion) Should(m types.GomegaMatcher, description ...any) bool {
	return a.match(m, true, description)
}

func (a *assertion) NotTo(m types.GomegaMatcher, description ...any) bool {
	return a.match(m, false, description)
}

func (a *assertion) ToNot(m types.GomegaMatcher, description ...any) bool {
	return a.match(m, false, description)
}

func (a *assertion) ShouldNot(m types.GomegaMatcher, description ...any) bool {
	return a.match(m, false, description)
}

func (a *assertion) WithOffset(offset int) gomega.Assertion {
	a.offset = offset
	return a
}

func (a *assertion) Error() gomega.Assertion {
	return a.g.Gomega.ExpectWithOffset(a.offset, a.actual, a.extra...).Error()
}

func (a *assertion) match(m types.GomegaMatcher, want bool, description []any) bool {
	if !slices.ContainsFunc(a.extra, func(v any) bool { return v != nil }) { // otherwise Gomega inspects those first
		matched, err := m.Match(a.actual)
		if matched == want && err == nil {
			return true
		}
		if failed := (&failedAssertion{a, m, want, description}); a.g.last != nil {
			*a.g.last = failed
		} else {
			noteCases(failed.record(""))
		}
		m = decided{m, matched, err}
	}
	inner := a.g.Gomega.ExpectWithOffset(a.offset+2, a.actual, a.extra...)
	if want {
		return inner.To(m, description...)
	}
	return inner.NotTo(m, description...)
}

// decided is a matcher that has already run.
type decided struct {
	types.GomegaMatcher
	matched bool
	err     error
}

func (d decided) Match(any) (bool, error) { return d.matched, d.err }

// failedAssertion holds everything that is needed to record a failure as a verdict.Case.
type failedAssertion struct {
	*assertion
	matcher     types.GomegaMatcher
	want        bool
	description []any
}

// record returns the case of a failure. step is the wait that it ended, if any.
func (f *failedAssertion) record(step string) (c verdict.Case) {
	defer func() { // a panic would turn the failure into an unknown result
		if recover() != nil {
			c = verdict.Case{Step: step, Subject: descriptionText(f.description), Observed: verdict.Observation{Text: format.Object(f.actual, 0)}}
		}
	}()
	c = compare(f.actual, f.matcher, f.want)
	c.Step = step
	label, subject := descriptionText(f.description), f.subject
	if subject != nil && subject.kind != "" && subject.name.format == "" {
		c.Facts.Observed, subject = subject.kind, nil
	}
	if held, ok := f.actual.(bool); ok && subject != nil {
		label = "" // the subject replaces the description of a boolean assertion
	} else if ok && label != "" {
		// What must be true is described as expected, and what must be false as observed.
		c.Expected.Text, c.Observed.Text, label = label, "this was not the case", ""
		if held {
			c.Expected.Text, c.Observed.Text = "this does not happen", c.Expected.Text
		}
	}
	if object, ok := f.actual.(metav1.Object); ok && subject == nil && c.Subject != "" {
		subject, c.Subject, c.Facts.Field = &Subject{name: phrase{format: c.Subject}, object: object}, "", ""
	}
	if _, ok := f.actual.(Response); ok && label != "" {
		label = "the response (" + label + ")"
	}
	if subject == nil {
		subject = As("%s", label)
	} else if subject.object != nil {
		subject.remark = label
	}
	if subject.response != nil {
		noteMismatch(*subject.response, "", nil)
	}
	switch actual := f.actual.(type) {
	case Response:
		subject.response = &actual
	case int:
		if subject.response != nil && subject.response.Code == actual { // see StatusCode
			c.Observed = subject.response.observation()
			if equal, ok := f.matcher.(*matchers.EqualMatcher); ok && f.want {
				code, _ := equal.Expected.(int)
				c.Expected = Response{Code: code}.observation()
			}
		}
	}
	return subject.complete(c)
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
