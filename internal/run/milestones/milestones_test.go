package milestones

import (
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/run/durations"
)

func TestABehaviorIsAnnouncedOnceForAllClusters(t *testing.T) {
	ids := []spec.ID{spec.AllocUpperBandFirst}
	item := durations.Item{Declaration: &harness.Declaration{Name: "a", Requirements: ids}}
	passed, skipped, failed := Result{Key: "a", Tested: true}, Result{Key: "a"}, Result{Key: "a", Tested: true, Failed: ids}
	for _, c := range []struct {
		first, second Result
		want          []string
	}{
		{passed, passed, []string{"", "upper band first: ok (2 checks)\n"}},
		{passed, skipped, []string{"", "upper band first: ok (1 check)\n"}},
		{skipped, skipped, []string{"", ""}},
		{failed, failed, []string{"upper band first: failed\n", ""}},
		{passed, Result{Key: "other", Failed: ids}, []string{"", "upper band first: failed\n"}},
		{Result{Key: "a", Inconclusive: true}, passed, []string{"", "upper band first: finished with problems; see the summary\n"}},
		{Result{Key: "a", Tested: true, Failed: []spec.ID{spec.APITypeValues}}, passed, []string{"field rules: failed\n", "upper band first: ok (2 checks)\n"}},
		{Result{Key: "a", Failed: []spec.ID{spec.APITypeValues}, NotPassed: ids}, passed, []string{"field rules: failed\n", "upper band first: finished with problems; see the summary\n"}},
	} {
		l := New([]durations.Item{item, item})
		if got := []string{l.Add(c.first), l.Add(c.second)}; !slices.Equal(got, c.want) {
			t.Errorf("%+v, then %+v: got %q, want %q", c.first, c.second, got, c.want)
		}
	}
}

func TestABehaviorIsNotOKWithoutACheckThatDefinesIt(t *testing.T) {
	l := New([]durations.Item{{Declaration: &harness.Declaration{Name: "a", Requirements: []spec.ID{spec.AllocDynamicSkipsStatic}}}})
	if !slices.ContainsFunc(l.behaviors, func(b *behaviorProgress) bool { return len(b.pendingRuns) > 0 }) {
		t.Fatal("the requirement belongs to no behavior")
	}
	if got := l.Add(Result{Key: "a", Tested: true}); got != "" {
		t.Errorf("got %q", got)
	}
}

func TestAllBehaviorsAreListedOnceWhenTheFirstPassEnds(t *testing.T) {
	l := New(nil)
	l.pendingFirstPass = map[string]bool{"a": true, "b": true}
	for i, key := range []string{"a", "later", "b", "b"} {
		got := l.Add(Result{Key: key, Failed: []spec.ID{spec.AllocUnique}})
		if listed := strings.Count(got, "not tested so far") == 5 && strings.Contains(got, "conflicts          failed"); listed != (i == 2) {
			t.Errorf("result %d: %q", i, got)
		}
	}
}
