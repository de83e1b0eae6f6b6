package report

import (
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/catalogue/deviation"
	"github.com/service-conformance/conformance/internal/result/bug"
)

func TestClassOfAnExpectationIsOptionalAndValidated(t *testing.T) {
	parse := func(class string) (Expectations, error) {
		return ParseExpectations("f.yaml", []byte("deviations: [{requirement: alloc-unique, reason: r, class: '"+class+"'}]"))
	}
	for _, class := range append([]deviation.Class{""}, deviation.Classes...) {
		if list, err := parse(string(class)); err != nil || list.Deviations[0].Class != class {
			t.Errorf("class %q was read as %+v: %v", class, list, err)
		}
	}
	if _, err := parse("feature"); err == nil || !strings.Contains(err.Error(), `unknown class "feature"; use one of [bug intended undocumented]`) {
		t.Errorf("error %v", err)
	}
}

// If a server rejects a free cluster IP, the known deviation must cover only the check in which Services gain and lose an IP family.
func TestALeakedClusterIPIsExcusedOnlyInTheDualStackHistory(t *testing.T) {
	what := candidate.Description{Implementation: "kubernetes", Version: "v1.37.1"}
	published, err := PublishedExpectations(&what)
	if err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]bool{"alloc-history-explained-4": true, "alloc-history-explained-1": false, "alloc-history-explained-2": false, "alloc-history-explained-3": false} {
		if got := slices.ContainsFunc(published.Deviations, func(x Expectation) bool {
			return x.AppliesTo(&what) && x.known().Accepts(&bug.Case{
				Requirement: spec.AllocHistoryExplained, Check: checkid.Resolve(id), Facts: bug.Facts{Observed: bug.Leaked},
			})
		}); got != want {
			t.Errorf("%s: excused %t, want %t", id, got, want)
		}
	}
}
