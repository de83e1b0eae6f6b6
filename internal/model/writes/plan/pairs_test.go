package plan

import (
	"math/rand/v2"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/spec"
)

func composedCases(keepSingles bool) (all []Case) {
	for _, k := range Kinds {
		all = append(all, WithComposed(k, Cases(k, false), keepSingles)...)
	}
	return slices.DeleteFunc(all, func(c Case) bool { return !c.Change.Composed() })
}

func TestEveryCompatiblePairIsPersisted(t *testing.T) {
	search := newPairSearch()
	for _, p := range []changePair{pairOf(RemoveFinalizer, ChangeNodePort), pairOf(RemoveFinalizer, ToExternalName), pairOf(Downgrade, AddPort)} {
		if !search.missingPairs[p] {
			t.Errorf("%q and %q are not considered compatible", p[0].Name, p[1].Name)
		}
	}
	for _, p := range []changePair{pairOf(ToClusterIP, ToExternalName), pairOf(ToClusterIP, ChangeNodePort), pairOf(Upgrade, Downgrade), pairOf(Deletion, AddPort)} {
		if search.missingPairs[p] {
			t.Errorf("%q and %q are considered compatible", p[0].Name, p[1].Name)
		}
	}
	for _, row := range composedRows() {
		s := search.bases[slices.IndexFunc(search.bases, func(s *baseService) bool { return s.kind == row.kind && s.terminating == row.terminating })]
		if !s.areCompatible(row.parts...) || !slices.Contains(Compose(row.parts...).Verbs(), row.verb) {
			t.Errorf("not a valid write: %s; run make plan", &row)
		}
		search.add(s, row.verb, row.leadChange, row.parts)
	}
	for p := range search.missingPairs {
		t.Errorf("no write has both %q and %q; run make plan", p[0].Name, p[1].Name)
	}
}

func TestAComposedWriteReplacesOnlyAWriteWithItsKindAndVerb(t *testing.T) {
	replaced := 0
	for _, c := range composedCases(false) {
		if c.Lead == nil {
			continue
		}
		replaced++
		single, _ := c.Unpacked()
		if !c.Change.Includes(c.Lead) || !slices.Contains(Cases(c.Kind, false), single) || slices.Contains(FirstSlice(), single) || single.DualStack() != c.DualStack() {
			t.Errorf("%s: %q cannot replace %q", c.Kind.Name, c.Change.Name, c.Lead.Name)
		}
	}
	if replaced == 0 || slices.ContainsFunc(composedCases(true), func(c Case) bool { return c.Lead != nil }) {
		t.Errorf("%d writes are replaced, and none may be if single writes are kept", replaced)
	}
}

func TestASearchSoonDrawsEveryInvalidRequest(t *testing.T) {
	r, drawn := rand.New(rand.NewPCG(1, 2)), Drawn{}
	for range 3 * len(unstoredChanges) {
		stored := pickRandom(r, historyKinds...).Manifest(Placeholders())
		drawn.Add(Step{Case: randomUnstoredCase(r, KindOf(stored), drawn)})
	}
	for _, c := range unstoredChanges {
		if !drawn[request{c, true}] && !drawn[request{c, false}] {
			t.Errorf("no request has %s", c.Name)
		}
	}
}

func TestAValidChangeOfAHistoryNamesTheFeaturesThatItUses(t *testing.T) {
	for feature, c := range map[string]*Change{spec.FeatureSessionAffinity: omitTimeout("clientIP", nil), spec.FeatureSCTP: dryRunChanges[1]} {
		if got := (Case{Kind: ClusterIP, Change: c}).Features(); !slices.Equal(got, []string{feature}) {
			t.Errorf("%s: %q, expected %s", c.Name, got, feature)
		}
	}
}

func TestRandomStepsMeetEveryChangeVerbAndObstacle(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	changes, verbs, obstacles := map[*Change]bool{}, map[Verb]bool{}, map[Obstacle]bool{}
	for range 3000 {
		stored := pickRandom(r, Kinds...).Manifest(Placeholders())
		if r.IntN(2) == 0 {
			addFinalizer(stored, nil)
			stored.DeletionTimestamp = &metav1.Time{}
		}
		step := RandomStep(r, [HistoryServices]*corev1.Service{stored, stored, stored}, nil)
		verbs[step.Verb], obstacles[step.Obstacle] = true, true
		for _, part := range step.Change.Parts() {
			changes[part] = true
		}
	}
	for _, c := range Changes {
		if !changes[c] {
			t.Errorf("no step is to %s", c.Name)
		}
	}
	if want := len(UpdateVerbs) + len(Deletion.Verbs()) + 1; len(verbs) != want || !verbs[Create] || len(obstacles) != int(OtherManager)+1 {
		t.Errorf("verbs %v, obstacles %v", verbs, obstacles)
	}
}
