//go:build linux

package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/internal/selfcheck/mutation"
)

var sameRules = effect{cases: slices.Max(caseCounts)}

// scored returns a search in which each mutation has been caught by the check at its index, if there is one.
func scored(t *testing.T, mutations []*mutation.Mutation, catchers ...string) (*search, *strings.Builder) {
	t.Helper()
	s, out := newSearch(t, &fakeLab{}, "", []string{plainCheck, targetedChecks[0], generatedCheck}), &strings.Builder{}
	s.out, s.mutations, s.effects = out, mutations, map[*mutation.Mutation]effect{}
	for _, name := range s.stages[0] {
		s.note(result{Check: name, Outcome: passed})
	}
	for i, name := range catchers {
		s.note(result{Check: name, Mutation: mutations[i].Name, Outcome: failed})
	}
	return s, out
}

func ofKind(kind mutation.Kind) []*mutation.Mutation {
	return slices.DeleteFunc(mutation.All(), func(m *mutation.Mutation) bool { return m.Kind != kind })
}

func TestScoreByKindAndOrigin(t *testing.T) {
	cuts := ofKind(mutation.Cut)[:5]
	s, out := scored(t, append([]*mutation.Mutation{mutation.Named(nodePort)}, cuts...), generatedCheck, plainCheck, targetedChecks[0], plainCheck)
	s.note(result{Check: generatedCheck, Mutation: cuts[0].Name, Outcome: failed}) // it counts for the generated checks
	s.note(result{Check: generatedCheck, Outcome: passed, Reached: []string{cuts[2].Name}})
	s.effects[cuts[4]] = sameRules
	if err := s.score(gated); err != nil {
		t.Error(err)
	}
	text := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{
		"freeze 1 0 1/1 (100.0%) +0 +0 1/1 (100.0%) 0",
		"cut 5 1 1/4 (25.0%) +1 +1 3/4 (75.0%) none",
		"total 6 1 2/5 (40.0%) +1 +1 4/5 (80.0%)",
		"cut has no baseline in " + survivorsName + ", so it cannot fail this command; unexplained survivors: 1",
		"lower bound; mutations that were not tried in all that they reach: 1",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the score lacks %q:\n%s", want, out)
		}
	}
}

func TestGate(t *testing.T) {
	cuts := ofKind(mutation.Cut)
	survivor, others := cuts[len(cuts)-1], len(cuts)-1
	for name, c := range map[string]struct {
		selected []*mutation.Mutation
		baseline int // 0 is none
		gap      bool
		effect   effect
		want     string
	}{
		"no baseline":                 {selected: cuts},
		"an unexplained survivor":     {selected: cuts, baseline: others, want: "cut: unexplained survivors: 1"},
		"a gap":                       {selected: cuts, baseline: others, gap: true},
		"the same rules":              {selected: cuts, baseline: others, effect: sameRules},
		"the same rules in few cases": {selected: cuts, baseline: others, effect: effect{cases: 1}, want: "unexplained"},
		"a gap that was caught once":  {selected: cuts, baseline: others + 1, gap: true, want: "below the baseline"},
		"a part of the kind":          {selected: cuts[1:], baseline: others, gap: true},
	} {
		s, _ := scored(t, c.selected, slices.Repeat([]string{plainCheck}, len(c.selected)-1)...)
		s.effects[survivor] = c.effect
		known := survivors{gaps: map[*mutation.Mutation]bool{survivor: c.gap}}
		if c.baseline > 0 {
			known.baseline = map[mutation.Kind]int{mutation.Cut: c.baseline}
		}
		if err := s.score(known); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestSurvivorsFile(t *testing.T) {
	if known, err := parseSurvivors(survivorsFile); err != nil || len(known.baseline) == 0 || len(known.gaps) == 0 {
		t.Errorf("got %v, %v", known, err)
	}
	for content, want := range map[string]string{
		`gaps: [{mutations: [freeze Pod *], reason: why}]`: "matches nothing",
		`gaps: [{mutations: [freeze *]}]`:                  "needs mutations and a reason",
		`gaps: [{mutations: [freeze *], noEffect: why}]`:   "noEffect",
		`baseline: {melt: 1}`:                              `unknown kind "melt"`,
	} {
		if _, err := parseSurvivors([]byte(content)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", content, err, want)
		}
	}
}

func TestTargetedChecksAreKnownNames(t *testing.T) {
	var titles map[string][]string
	content, err := os.ReadFile("../../fixtures/checknames.yaml")
	if err == nil {
		err = yaml.Unmarshal(content, &titles)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range targetedChecks {
		if id, title, _ := strings.Cut(name, ": "); !slices.Contains(titles[id], title) {
			t.Errorf("no check is named %q; correct targetedChecks", name)
		}
	}
}
