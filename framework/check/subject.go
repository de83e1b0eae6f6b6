package check

import (
	"cmp"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega/types"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/describe"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Subject describes what an assertion examined, for the failure message. Pass it to Expect after the actual value:
//
//	Expect(moved, check.As("clients that moved to another backend, of %d", n)).NotTo(BeZero())
//
// A Subject is formatted only if the assertion fails.
type Subject struct {
	name, step, expected, observed lazyText
	// object is the API object whose field is asserted on, and assertionDescription describes that assertion.
	object               any
	assertionDescription string
	response             *Response
	kind                 string // the kind of wrong result, such as bug.Leaked
}

type lazyText struct {
	format string
	args   []any
}

func (p lazyText) String() string { return fmt.Sprintf(p.format, p.args...) }

// As returns a Subject with the given name. In the failure message, the name replaces the assertion's description.
func As(format string, args ...any) *Subject { return &Subject{name: lazyText{format, args}} }

// After describes the step that the check performed before the assertion.
func (s *Subject) After(format string, args ...any) *Subject {
	s.step = lazyText{format, args}
	return s
}

// Expected sets what the failure message shows as expected, instead of a description of the matcher.
func (s *Subject) Expected(format string, args ...any) *Subject {
	s.expected = lazyText{format, args}
	return s
}

// Observed sets what the failure message shows as observed, instead of the actual value.
func (s *Subject) Observed(format string, args ...any) *Subject {
	s.observed = lazyText{format, args}
	return s
}

// Got attaches the API response that the assertion is about.
func (s *Subject) Got(response Response) *Subject {
	s.response = &response
	return s
}

// Fail ends the check like ginkgo.Fail, for an assertion that no matcher expresses.
func (s *Subject) Fail(message string) {
	ginkgo.GinkgoHelper()
	state.NoteCases(s.failedCase(message))
	ginkgo.Fail(message)
}

// Matching attaches the subject to matcher m. Use it with Eventually and Consistently, which do not accept a Subject as an argument.
func (s *Subject) Matching(m types.GomegaMatcher) types.GomegaMatcher { return subjectMatcher{m, s} }

type subjectMatcher struct {
	types.GomegaMatcher
	subject *Subject
}

func (m subjectMatcher) FailureMessage(actual any) string {
	state.NoteCases(m.subject.completeCase(describe.Mismatch(actual, m.GomegaMatcher, true, refineMismatch)))
	return m.GomegaMatcher.FailureMessage(actual)
}

// AssertAbout records a result for requirement id alone, and the check continues. failure is "" if id is met; otherwise s describes what failed.
func (s *Subject) AssertAbout(id spec.ID, failure string) {
	ginkgo.GinkgoHelper()
	switch {
	case !harness.Active.CanTest(id):
	case failure == "":
		state.Pass(id)
	default:
		state.FailAndContinue(Finding{Requirement: id, Message: failure, Observations: []verdict.Case{s.failedCase(failure)}})
	}
}

// failedCase returns the verdict.Case for a failure without a matcher. Its observed text is message, unless s provides one.
func (s *Subject) failedCase(message string) verdict.Case {
	c := verdict.Case{Observed: verdict.Observation{Text: message}}
	if s.response != nil {
		c.Observed = s.response.observation()
	}
	return s.completeCase(c)
}

// completeCase returns c with the subject's name, step and request filled in, and any texts set with Expected and Observed.
func (s *Subject) completeCase(c verdict.Case) verdict.Case {
	s.completeFacts(&c)
	name := s.name.String()
	if name != "" && c.Subject != "" { // a matcher has narrowed the assertion to a field
		if s.object != nil {
			name += "." + c.Subject
		} else {
			name = c.Subject + " (" + name + ")"
		}
	}
	c.Subject = cmp.Or(name, c.Subject)
	if object, ok := s.object.(metav1.Object); ok && object.GetName() != "" {
		c.Subject += " of " + reflect.TypeOf(object).Elem().Name() + " " + object.GetName()
	}
	if s.assertionDescription != "" && !strings.Contains(c.Subject, s.assertionDescription) {
		c.Subject += " (" + s.assertionDescription + ")"
	}
	c.Step = cmp.Or(s.step.String(), c.Step)
	c.Expected.Text, c.Observed.Text = cmp.Or(s.expected.String(), c.Expected.Text), cmp.Or(s.observed.String(), c.Observed.Text)
	if s.response != nil {
		c.Request = s.response.Request
	}
	return c
}

// Field reads a field of an API object by its path in the API, and returns it with its subject:
//
//	Expect(check.Field(svc, "spec.ports[%d].nodePort", i)).NotTo(BeZero())
//
// The value has the Go type of the field. A path that does not lead to a value panics, as the Go expression would.
func Field(object any, path string, indexes ...any) (any, *Subject) {
	v, next := reflect.ValueOf(object), 0
	for part := range strings.FieldsFuncSeq(path, func(r rune) bool { return r == '.' || r == '[' || r == ']' }) {
		v = reflect.Indirect(v)
		switch {
		case part == "%d":
			v, next = v.Index(indexes[next].(int)), next+1
		case v.Kind() == reflect.Slice:
			i, _ := strconv.Atoi(part)
			v = v.Index(i)
		default:
			v = describe.FieldNamed(v, part)
		}
		if !v.IsValid() {
			panic(fmt.Sprintf("%T has no value at %s", object, path))
		}
	}
	return v.Interface(), &Subject{name: lazyText{path, indexes}, object: object}
}

// StatusCode returns the HTTP status code of a response, and a Subject that describes it. Pass both to Expect, as with Field.
func StatusCode(a Response) (int, *Subject) { return a.Code, As("the response").Got(a) }

// Warnings returns the warnings of a response, and a Subject that describes them. Pass both to Expect, as with Field.
func Warnings(a Response) ([]string, *Subject) { return a.Warnings, As("Warning headers").Got(a) }

// Kind sets the kind of wrong result, such as bug.Leaked, if the matcher implies none. See `observed` in docs/reference/known-deviations.md.
func (s *Subject) Kind(observed string) *Subject {
	s.kind = observed
	return s
}

// Kind returns a Subject that only sets the kind of wrong result, such as bug.Leaked. The assertion's description says what was examined.
func Kind(observed string) *Subject { return &Subject{kind: observed} }

// completeFacts adds the subject's field, object and request to c.Facts, the description that known deviations are matched against.
func (s *Subject) completeFacts(c *verdict.Case) {
	f := &c.Facts
	if s.object != nil {
		f.Field = strings.Trim(recap.FieldName(s.name.format)+"."+f.Field, ".")
	}
	// Omit a value that may differ between runs, such as a count, a name or a resourceVersion.
	if f.Field == "" && f.Request == "" || f.Request == "" && strings.HasPrefix(f.Field, "metadata.") {
		f.Value = ""
	}
	if svc, ok := s.object.(*corev1.Service); ok && svc != nil {
		f.When = bug.SettingsOf(svc)
	}
	if s.response != nil && f.Request == "" {
		request := s.response.facts("")
		f.Request, f.When = request.Request, request.When
		if c.Observed.Status != 0 {
			*f = request
		}
	}
	f.Observed = cmp.Or(s.kind, f.Observed)
}
