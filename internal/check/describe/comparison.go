package describe

import (
	"cmp"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"github.com/onsi/gomega/matchers"
	"github.com/onsi/gomega/types"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Worded is a matcher that says itself what it expects.
type Worded interface{ Wanted() string }

// Refiner improves the description of a failed assertion on a value, or by a matcher, that only the caller knows.
type Refiner func(c *verdict.Case, actual any, m types.GomegaMatcher, want bool)

// Mismatch describes a failed assertion on actual. want is true for To(m) and false for NotTo(m). If the matcher looks
// at a single field, that field becomes the Subject of the result.
func Mismatch(actual any, m types.GomegaMatcher, want bool, refine Refiner) (c verdict.Case) {
	c.Expected.Text, c.Observed.Text = describeMatcher(m, want, actual), Value(actual)
	if refine(&c, actual, m, want); c.Facts.Observed == "" {
		c.Facts = valueFacts(actual, m, want)
	}
	v := reflect.Indirect(reflect.ValueOf(actual))
	if _, ok := actual.(metav1.Object); ok && !v.IsValid() {
		c.Observed.Text = "no such object"
	}
	switch m := m.(type) {
	case *matchers.AndMatcher:
		for _, part := range m.Matchers {
			if ok, _ := part.Match(actual); want && !ok {
				return Mismatch(actual, part, true, refine)
			}
		}
	case *matchers.HaveFieldMatcher:
		if path, field := resolveGoField(v, m.Field); field.IsValid() && field.CanInterface() {
			c = Mismatch(field.Interface(), asMatcher(m.Expected), want, refine)
			c.Subject = strings.TrimSuffix(path+"."+c.Subject, ".")
			c.Facts.Field = c.Subject
		}
	default:
		focusTexts(&c, actual, m, want)
	}
	return c
}

// focusTexts replaces the texts of c if only a part or a property of the value matters to m.
func focusTexts(c *verdict.Case, actual any, m types.GomegaMatcher, want bool) {
	v := reflect.Indirect(reflect.ValueOf(actual))
	switch m := m.(type) {
	case *matchers.EqualMatcher:
		if expected := reflect.Indirect(reflect.ValueOf(m.Expected)); want && v.IsValid() && expected.IsValid() && expected.Type() == v.Type() {
			if left, right := fieldDifferences("", expected, v); len(left) > 0 {
				c.Expected.Text, c.Observed.Text = truncatedListText(left, maxListedDifferences), truncatedListText(right, maxListedDifferences)
			}
		}
	case *matchers.HaveKeyWithValueMatcher:
		if key := reflect.ValueOf(m.Key); v.Kind() == reflect.Map && key.IsValid() && key.Type() == v.Type().Key() {
			if value := v.MapIndex(key); value.IsValid() {
				c.Observed.Text = flowYAMLText(key) + ": " + flowYAMLText(value)
			} else if v.Len() > 0 {
				c.Observed.Text = "no such key among " + entryCountText(v.Len())
			}
		}
	case *matchers.HaveOccurredMatcher:
		if actual == nil {
			c.Observed.Text = "no error"
		}
	case *matchers.HaveLenMatcher:
		if (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.Len() > 0 {
			c.Observed.Text = entryCountText(v.Len()) + ": " + c.Observed.Text
		}
	}
}

// fieldDifferences describes each field in which a and b differ, as "path: value". It returns a's fields in left and b's in right.
func fieldDifferences(path string, a, b reflect.Value) (left, right []string) {
	if a.Kind() == reflect.Pointer && !a.IsNil() && !b.IsNil() {
		a, b = a.Elem(), b.Elem()
	}
	add := func(path string, a, b reflect.Value) {
		l, r := fieldDifferences(path, a, b)
		left, right = append(left, l...), append(right, r...)
	}
	_, opaque := textFromOwnFormatter(a)
	switch {
	case strings.Count(path, ".") > maxValueDepth:
	case a.Kind() == reflect.Struct && !opaque:
		for i := range a.NumField() {
			add(strings.Trim(path+"."+jsonName(a.Type().Field(i)), "."), a.Field(i), b.Field(i))
		}
	case a.Kind() == reflect.Slice && a.Len() == b.Len() && a.Type().Elem().Kind() == reflect.Struct:
		for i := range a.Len() {
			add(fmt.Sprintf("%s[%d]", path, i), a.Index(i), b.Index(i))
		}
	case path != "" && reflectValueText(a) != reflectValueText(b):
		return []string{path + ": " + reflectValueText(a)}, []string{path + ": " + reflectValueText(b)}
	}
	return left, right
}

func asMatcher(v any) types.GomegaMatcher {
	if m, ok := v.(types.GomegaMatcher); ok {
		return m
	}
	return &matchers.EqualMatcher{Expected: v}
}

func entryCountText(n int) string {
	if n == 1 {
		return "1 entry"
	}
	return fmt.Sprintf("%d entries", n)
}

// comparatorWords maps each operator of BeNumerically and BeTemporally to its wording and to the wording of its negation.
var comparatorWords = map[string][2]string{
	"==": {"", "not "}, "~": {"about ", "not about "},
	">": {"more than ", "at most "}, ">=": {"at least ", "less than "}, "<": {"less than ", "at least "}, "<=": {"at most ", "more than "},
}

// describeMatcher describes the values that satisfy m or, if want is false, those that do not. The parameter like is the actual value, or nil.
func describeMatcher(m types.GomegaMatcher, want bool, like any) string {
	side := 1
	if want {
		side = 0
	}
	either := func(positive, negative string) string { return [2]string{positive, negative}[side] }
	each := func(all []types.GomegaMatcher, separator string) string {
		var texts []string
		for _, m := range all {
			texts = append(texts, describeMatcher(m, want, like))
		}
		return strings.Join(texts, separator)
	}
	list := func(elements []any) string {
		if len(elements) == 1 && reflect.ValueOf(elements[0]).Kind() == reflect.Slice {
			return Value(elements[0])
		}
		return Value(elements)
	}
	quoted := func(text string, args []any) string {
		if len(args) > 0 {
			text = fmt.Sprintf(text, args...)
		}
		return strconv.Quote(text)
	}
	not, v := either("", "not "), reflect.ValueOf(like)
	switch m := m.(type) {
	case Worded:
		return not + m.Wanted()
	case *matchers.WithTransformMatcher:
		return describeMatcher(m.Matcher, want, nil)
	case *matchers.NotMatcher:
		return describeMatcher(m.Matcher, !want, like)
	case *matchers.HaveValueMatcher:
		return describeMatcher(m.Matcher, want, nil)
	case *matchers.AndMatcher:
		return each(m.Matchers, either(" and ", " or "))
	case *matchers.OrMatcher:
		return each(m.Matchers, either(", or ", ", and "))
	case *matchers.HaveFieldMatcher:
		return toLowerCamelCase(m.Field) + ": " + describeMatcher(asMatcher(m.Expected), want, nil)
	case *matchers.EqualMatcher:
		return either("", "a value other than ") + Value(m.Expected)
	case *matchers.BeEquivalentToMatcher:
		return either("", "a value other than ") + Value(m.Expected)
	case *matchers.BeTrueMatcher:
		return either("true", "false")
	case *matchers.BeFalseMatcher:
		return either("false", "true")
	case *matchers.BeZeroMatcher:
		if v.CanInt() && v.Kind() != reflect.Int32 || v.CanFloat() { // an int32 is an API field such as a port, where 0 means unset
			return either("0", "at least 1")
		}
		return either(notSetText, "a value")
	case *matchers.BeNilMatcher:
		if _, ok := like.(metav1.Object); ok {
			return either("none", "one "+v.Type().Elem().Name())
		}
		return either(notSetText, "a value")
	case *matchers.BeEmptyMatcher:
		if v.Kind() == reflect.String {
			return either(notSetText, "a value")
		}
		return either("none", "at least one")
	case *matchers.HaveOccurredMatcher:
		return either("an error", "no error")
	case *matchers.SucceedMatcher:
		return either("no error", "an error")
	case *matchers.BeNumericallyMatcher:
		if len(m.CompareTo) == 2 {
			return fmt.Sprintf("%s%s ± %s", not, Value(m.CompareTo[0]), Value(m.CompareTo[1]))
		}
		return comparatorWords[m.Comparator][side] + strings.Trim(Value(m.CompareTo), "[]")
	case *matchers.BeTemporallyMatcher:
		return comparatorWords[m.Comparator][side] + Value(m.CompareTo)
	case *matchers.HaveLenMatcher:
		count, ok := m.Count.(int)
		if !ok {
			break // the length has a matcher of its own
		}
		if v.Kind() == reflect.String {
			return fmt.Sprintf("%s%d characters", not, count)
		}
		return not + entryCountText(count)
	case *matchers.ConsistOfMatcher:
		return not + list(m.Elements) + " in any order"
	case *matchers.HaveExactElementsMatcher:
		return not + list(m.Elements)
	case *matchers.ContainElementsMatcher:
		return not + "all of " + list(m.Elements)
	case *matchers.BeElementOfMatcher:
		return either("one of ", "none of ") + list(m.Elements)
	case *matchers.ContainElementMatcher:
		return either("an entry ", "no entry ") + Value(m.Element)
	case *matchers.HaveEachMatcher:
		return not + "every entry to be " + Value(m.Element)
	case *matchers.HaveKeyMatcher:
		return either("the key ", "no key ") + Value(m.Key)
	case *matchers.HaveKeyWithValueMatcher:
		return either("an entry ", "no entry ") + Value(m.Key) + ": " + flowYAMLText(reflect.ValueOf(m.Value))
	case *matchers.ContainSubstringMatcher:
		return either("text with ", "text without ") + quoted(m.Substr, m.Args)
	case *matchers.HavePrefixMatcher:
		return either("text that starts with ", "text that does not start with ") + quoted(m.Prefix, m.Args)
	case *matchers.MatchRegexpMatcher:
		return either("text that matches ", "text that does not match ") + quoted(m.Regexp, m.Args)
	}
	name := reflect.Indirect(reflect.ValueOf(m)).Type().Name()
	return not + "a value that satisfies " + cmp.Or(strings.TrimSuffix(name, "Matcher"), "the check")
}
