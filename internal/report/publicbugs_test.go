package report

import (
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/realbugs"
	"github.com/service-conformance/conformance/internal/result"
)

func TestThePageShowsTheClassOfAPublicBug(t *testing.T) {
	requirements := spec.Default().Requirements
	i := slices.IndexFunc(requirements, func(r spec.Requirement) bool {
		bugs := realbugs.RealBugs(r.ID)
		return len(bugs) == 1 && bugs[0].Class == realbugs.BugSameTrigger
	})
	if i < 0 {
		t.Fatal("no requirement has a single public bug of the class same-trigger")
	}
	id := requirements[i].ID
	page, err := Build(Run{Planned: 1}, []result.Result{resultOf(id, "a", result.NonConformant)}).HTML()
	if err != nil {
		t.Fatal(err)
	}
	want := realbugs.RealBugs(id)[0].Issue + `</a> (<span data-w="bug-same-trigger">same trigger on a fault</span>, <span data-w="model-labelled">model-labelled</span>)`
	if !strings.Contains(string(page), want) {
		t.Errorf("the page lacks %s", want)
	}
}
