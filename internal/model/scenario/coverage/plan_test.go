package coverage

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

func rowsOf(t *testing.T, g *Group) []Row {
	t.Helper()
	rows, err := g.Rows()
	if err != nil {
		t.Fatal(err)
	}
	return rows
}

// addCoveredGoals records the goals that the probes of r meet in the given set. It fails the test if a probe meets no goal.
func addCoveredGoals(t *testing.T, covered map[coverageGoal]bool, r *Row, options []probeOption) {
	t.Helper()
	for _, p := range r.probes {
		i := slices.IndexFunc(options, func(o probeOption) bool { return o.probe == p })
		if i < 0 || len(options[i].goals) == 0 {
			t.Fatalf("probe %s of %s tests nothing; run make plan", p, r)
		}
		for _, g := range options[i].goals {
			covered[g] = true
		}
	}
}

func combinationsCovered(t *testing.T, kind Kind, strength int) (covered map[coverageGoal]bool, scenarios int) {
	covered = map[coverageGoal]bool{}
	for _, g := range Plan() {
		if g.Kind == kind {
			for _, r := range rowsOf(t, &g) {
				addCoveredGoals(t, covered, &r, combinationProbeOptions(&r, strength))
				scenarios++
			}
		}
	}
	return covered, scenarios
}

func TestNoOtherSampleHasAnUncoveredPair(t *testing.T) {
	covered, _ := combinationsCovered(t, Pairs, 2)
	s, random := combinationSearch(Pairs), rand.New(rand.NewPCG(2, 0))
	s.covered = covered
	for range 300 {
		if c := s.scoreRow(s.sampleRow(random)); len(c.goals) > 0 {
			t.Fatalf("%s has %d uncovered pairs; run make plan", c.row, len(c.goals))
		}
	}
}

// updatesWithoutEffect are the updates that no client can notice, whatever the other values are.
var updatesWithoutEffect = []string{
	"spec.type=NodePort -> spec.type=LoadBalancer", // has no effect until the status has an IP
	"defaults -> spec.ports.targetPort=name", "spec.ports.targetPort=name -> defaults",
	"defaults -> status.loadBalancer.ingress.ipMode=VIP", "status.loadBalancer.ingress.ipMode=VIP -> defaults",
	"defaults -> spec.loadBalancerSourceRanges=everybody", "spec.loadBalancerSourceRanges=everybody -> defaults",
	"defaults -> spec.allocateLoadBalancerNodePorts=false", // the Service keeps its node ports
	"defaults -> endpoints.conditions.ready=unset", "endpoints.conditions.ready=unset -> defaults",
	"defaults -> endpoints.conditions.serving=unset", "endpoints.conditions.serving=unset -> defaults",
	"defaults -> endpoints.conditions.terminating=unset", "endpoints.conditions.terminating=unset -> defaults",
	"defaults -> endpoints.hints=incomplete", "endpoints.hints=incomplete -> defaults",
}

func updatesCovered(t *testing.T) (updated, scenarios int, uncovered []string) {
	for i, d := range Dimensions {
		if d.Requirement == "" {
			continue
		}
		g := slices.IndexFunc(Plan(), func(g Group) bool { return g.Kind == Update && g.Subject == d.Name })
		if g < 0 {
			t.Fatalf("the plan has no updates of %s; run make plan", d.Name)
		}
		covered := map[coverageGoal]bool{}
		for _, r := range rowsOf(t, &Plan()[g]) {
			addCoveredGoals(t, covered, &r, updateProbeOptions(&r, i))
			scenarios++
		}
		for _, transition := range d.transitions() {
			from, to := valueFeature(i, transition[0]), valueFeature(i, transition[1])
			if covered[coverageGoal{backendStarts, from, to}] || covered[coverageGoal{backendStops, from, to}] || covered[coverageGoal{behaviorChanges, from, to}] {
				updated++
			} else {
				uncovered = append(uncovered, fmt.Sprint(chosenValues{}.with(i, transition[0]), " -> ", chosenValues{}.with(i, transition[1])))
			}
		}
	}
	return updated, scenarios, uncovered
}

func TestEveryUpdateWithAnEffectIsCovered(t *testing.T) {
	if _, _, uncovered := updatesCovered(t); !slices.Equal(uncovered, updatesWithoutEffect) {
		t.Errorf("updates without a probe:\n%s", strings.Join(uncovered, "\n"))
	}
}

func TestTheManualHasTheFiguresOfThePlan(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/contributing/generated-checks.md")
	if err != nil {
		t.Fatal(err)
	}
	updated, updateRows, _ := updatesCovered(t)
	pairs, pairRows := combinationsCovered(t, Pairs, 2)
	triples, tripleRows := combinationsCovered(t, Triples, 3)
	dns := 0
	for _, d := range DNSDimensions {
		dns += len(d.steps)
	}
	for _, row := range []string{
		fmt.Sprintf("| %d updates | %d |", updated, updateRows), fmt.Sprintf("| %d updates | %d |", dns, len(DNSDimensions)),
		fmt.Sprintf("| %d pairs | %d |", len(pairs), pairRows), fmt.Sprintf("| %d triples | %d |", len(triples), tripleRows),
	} {
		if !strings.Contains(string(page), row) {
			t.Errorf("docs/contributing/generated-checks.md lacks %q", row)
		}
	}
}

func TestRowsSurviveTheirTextForm(t *testing.T) {
	for _, g := range Plan() {
		var lines []string
		for _, r := range rowsOf(t, &g) {
			lines = append(lines, r.String())
		}
		if got := strings.Join(lines, "\n"); got != g.text {
			t.Errorf("%s:\n%s", g.Name(), got)
		}
	}
}

func TestUnsupportedValuesBecomeDefaults(t *testing.T) {
	without := func(missing spec.ID) func([]spec.ID) bool {
		return func(needs []spec.ID) bool { return !slices.Contains(needs, missing) }
	}
	r, err := parseRow("spec.ipFamilies=secondary spec.externalIPs=two spec.sessionAffinity=ClientIP | pod 0 externalIP 1 0 6; host 1 clusterIP 0 0 6")
	if err != nil {
		t.Fatal(err)
	}
	s, ok := r.Scenario(without(spec.ProxyDualStackAddresses))
	if state := s.States[0]; !ok || state.Services[0].Families != "4" || !state.Services[0].Affinity || len(state.Probes) != 2 || state.Probes[0].Family != 4 {
		t.Errorf("single-stack: %+v", s)
	}
	if s, ok = r.Scenario(without(spec.ProxyExternalIPReachable)); !ok || len(s.States[0].Probes) != 2 || s.States[0].Probes[0].To != scenario.ToClusterIP {
		t.Errorf("without external IPs: %+v", s)
	}
	if r, err = parseRow("defaults -> spec.sessionAffinity=ClientIP | pod 0 clusterIP 0 0 4"); err != nil {
		t.Fatal(err)
	}
	if s, ok = r.Scenario(without(spec.ProxyAffinityClientIP)); ok {
		t.Errorf("an update that changes nothing would pass: %+v", s)
	}
}

func FuzzParseRow(f *testing.F) {
	f.Add("defaults -> spec.type=NodePort | pod 0 nodePort 0 1 4 former flow")
	f.Fuzz(func(t *testing.T, line string) {
		if r, err := parseRow(line); err == nil {
			if again, err := parseRow(r.String()); err == nil && again.values != r.values {
				t.Errorf("%q became %q", line, &again)
			}
		}
	})
}
