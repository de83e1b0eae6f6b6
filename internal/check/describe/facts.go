package describe

import (
	"reflect"
	"strings"

	"github.com/onsi/gomega/matchers"
	"github.com/onsi/gomega/types"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/recap"
)

// valueFacts describes a failed assertion on actual for matching known deviations. want is true for To(m) and false for NotTo(m).
func valueFacts(actual any, m types.GomegaMatcher, want bool) bug.Facts {
	if err, ok := actual.(apierrors.APIStatus); ok {
		return bug.Facts{Observed: bug.Status(int(err.Status().Code))}
	}
	v := reflect.Indirect(reflect.ValueOf(actual))
	f := bug.Facts{Observed: wrongValueKind(v, m, want)}
	if v.IsValid() && (f.Observed == bug.WrongValue || f.Observed == bug.Unexpected) {
		f.Value = recap.StableValue(v)
	}
	return f
}

func wrongValueKind(v reflect.Value, m types.GomegaMatcher, want bool) string {
	either := func(first bool, a, b string) string { return map[bool]string{true: a, false: b}[first] }
	list := v.Kind() == reflect.Slice || v.Kind() == reflect.Map
	switch m := m.(type) {
	case *matchers.BeNumericallyMatcher:
		if strings.ContainsAny(m.Comparator, "<>") {
			return either(strings.HasPrefix(m.Comparator, "<") == want, bug.TooHigh, bug.TooLow)
		}
	case *matchers.BeZeroMatcher, *matchers.BeEmptyMatcher, *matchers.BeNilMatcher:
		return either(want, bug.Unexpected, bug.Missing)
	case *matchers.ContainElementMatcher, *matchers.ContainElementsMatcher, *matchers.HaveKeyMatcher:
		return either(want, bug.Missing, bug.Unexpected)
	case *matchers.HaveLenMatcher:
		if count, ok := m.Count.(int); ok && list && want {
			return either(v.Len() > count, bug.Unexpected, bug.Missing)
		}
	}
	return either(!v.IsValid() || (list || v.Kind() == reflect.String) && v.Len() == 0, bug.Missing, bug.WrongValue)
}
