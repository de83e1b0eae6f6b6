package check

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega/types"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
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
	noteCases(s.failedCase(message))
	ginkgo.Fail(message)
}

// Matching attaches the subject to matcher m. Use it with Eventually and Consistently, which do not accept a Subject as an argument.
func (s *Subject) Matching(m types.GomegaMatcher) types.GomegaMatcher { return subjectMatcher{m, s} }

type subjectMatcher struct {
	types.GomegaMatcher
	subject *Subject
}

func (m subjectMatcher) FailureMessage(actual any) string {
	noteCases(m.subject.completeCase(describeMismatch(actual, m.GomegaMatcher, true)))
	return m.GomegaMatcher.FailureMessage(actual)
}

// AssertAbout records a result for requirement id alone, and the check continues. failure is "" if id is met; otherwise s describes what failed.
func (s *Subject) AssertAbout(id spec.ID, failure string) {
	ginkgo.GinkgoHelper()
	switch {
	case !harness.Active.CanTest(id):
	case failure == "":
		note(func(l *ledger) { l.passedRequirements = append(l.passedRequirements, id) })
	default:
		recordFailureAndContinue(Finding{Requirement: id, Message: failure, Observations: []verdict.Case{s.failedCase(failure)}})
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
			v = fieldNamed(v, part)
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

// fieldNamed returns the field of a struct that has this name in JSON, or the zero Value.
func fieldNamed(v reflect.Value, name string) reflect.Value {
	for i := 0; v.Kind() == reflect.Struct && i < v.NumField(); i++ {
		switch f := v.Type().Field(i); {
		case jsonName(f) == name:
			return v.Field(i)
		case f.Anonymous && jsonName(f) == "":
			if inlined := fieldNamed(v.Field(i), name); inlined.IsValid() {
				return inlined
			}
		}
	}
	return reflect.Value{}
}

// jsonName is the name of a field in the API. It is empty for a struct that is inlined.
func jsonName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	if name == "" && !f.Anonymous {
		return toLowerCamelCase(f.Name)
	}
	return name
}

// leadingCapitalsPattern matches the start of each name in a path of Go names, such as "UID" or "Spec.IPMode".
var leadingCapitalsPattern = regexp.MustCompile(`\b(?:IP|UID|API|[A-Z])`)

// toLowerCamelCase spells Go names as the API does.
func toLowerCamelCase(path string) string {
	return leadingCapitalsPattern.ReplaceAllStringFunc(path, strings.ToLower)
}
