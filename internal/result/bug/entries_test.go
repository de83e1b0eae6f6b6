package bug

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
)

const localDropsID = spec.ProxyExternalLocalDrops

func anyEntryCovers(entries []Bug, id spec.ID, f Facts) bool {
	return slices.ContainsFunc(entries, func(b Bug) bool { return b.Covers(id, f) })
}

func TestEntriesCoverEveryFailureAndNoPass(t *testing.T) {
	ids := []spec.ID{localDropsID, spec.ProxyServiceRemoved, spec.ProxyNodePortReachable}
	results := []string{NoAnswer, RemoteEndpoint, NonEndpoint}
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 0))
		draw := func(settings int) Facts {
			f := Facts{From: validClients[r.IntN(3)], To: validDestinations[r.IntN(3)], Observed: results[r.IntN(3)]}
			for range settings {
				f.When.Flag(SettingNames[r.IntN(12)*8], true)
			}
			return f
		}
		bugs := []Pattern{draw(0).Pattern(), {When: draw(2).When}, {When: draw(1).When, To: "nodePort"}, {When: draw(2).When, From: "pod"}}
		bugs[0].Observed = ""
		var failures []Failure
		var failed []Facts
		var passes []Pass
		for range 200 {
			f := draw(r.IntN(7))
			if i := slices.IndexFunc(bugs, func(p Pattern) bool { return p.Matches(f) }); i >= 0 {
				failed, failures = append(failed, f), append(failures, Failure{Requirement: ids[i%3], Failed: []Facts{f}, Check: r.IntN(3)})
			} else {
				passes = append(passes, Pass{From: f.From, To: f.To, When: f.When, RulesOut: SetOf(results...)})
			}
		}
		entries := Entries(failures, NewEvidence(nil, PassesOf(passes...).List(), failed))
		for _, f := range failures {
			if !anyEntryCovers(entries, f.Requirement, f.Failed[0]) {
				t.Fatalf("seed %d: no entry covers %+v", seed, f)
			}
		}
		for _, b := range entries {
			for _, p := range passes {
				if b.Matches(Facts{When: p.When, From: p.From, To: p.To, Observed: b.Observed.List()[0]}) {
					t.Fatalf("seed %d: %s covers %+v", seed, b.Describe(), p)
				}
			}
		}
	}
}

func TestBugsWithoutACommonTriggerStayApartInAnOlderReport(t *testing.T) {
	const removed, reachable = spec.ProxyServiceRemoved, spec.ProxyNodePortReachable
	failures := []Failure{
		{Requirement: removed, Failed: []Facts{{When: "recreated=true", From: "node", To: "clusterIP", Observed: NoAnswer}, {When: "updated=true", From: "pod", To: "nodePort", Observed: NoAnswer}}},
		{Requirement: reachable, Failed: []Facts{{When: "protocol=UDP", From: "pod", To: "nodePort", Observed: NoAnswer}}},
	}
	passed := map[spec.ID]bool{removed: true, reachable: true}
	entries := Entries(failures, NewEvidence(passed, nil, nil))
	if len(entries) != 3 || len(Group(failures, passed)) != 2 || anyEntryCovers(entries, removed, Facts{When: "updated=true", From: "node", To: "nodePort", Observed: NoAnswer}) {
		t.Errorf("entries %+v, bugs %+v", entries, Group(failures, passed))
	}
}

func TestAPassNarrowsAnEntryUnlessItMayBeLuck(t *testing.T) {
	f := Facts{From: "pod", To: "externalIP", Observed: NoAnswer}
	for _, c := range []struct {
		chance      Chance
		smallSample bool
		want        Settings
	}{
		{Always, true, "protocol=TCP"}, {ForSomeProbes, true, ""}, {ForSomeProbes, false, "protocol=TCP"}, {AtTimes, false, ""},
	} {
		e := NewEvidence(nil, []Pass{{From: f.From, To: f.To, When: "protocol=UDP", RulesOut: NoAnswer, Sampled: c.smallSample}}, nil)
		if got := Entries([]Failure{{Requirement: localDropsID, Failed: []Facts{f}, Chance: map[string]Chance{NoAnswer: c.chance}}}, e); got[0].When != c.want {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestEverySettingIsDocumented(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/known-deviations.md")
	for _, name := range SettingNames {
		if !strings.Contains(string(page), "`"+name+"`") {
			t.Errorf("%s is missing: %v", name, err)
		}
	}
}

func FuzzPasses(f *testing.F) {
	f.Add([]byte(`{"terms": "from=pod labels=set rulesOut=no-answer sampled=true to=nodePort", "masks": "15 1f"}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var s Passes
		if json.Unmarshal(data, &s) == nil && NewEvidence(nil, s.List(), nil).Passing(Pattern{Observed: NoAnswer}) > s.Len() {
			t.Errorf("%+v has more passes than its length", s)
		}
	})
}

// randomFailures returns the entries for a bug that fails a third of the cases with the given settings, whatever their other settings are.
func randomFailures(seed uint64, when Settings) (entries []Bug, failures []Failure) {
	r := rand.New(rand.NewPCG(seed, 0))
	var passes []Pass
	for range 150 {
		f := Facts{When: when, From: validClients[r.IntN(3)], To: "nodePort", Observed: NoAnswer}
		for range 4 {
			f.When.Flag([]string{"longName", "highPort", "afterFirstNode", "dualStack", "labels", "updated", "portName", "manyPorts"}[r.IntN(8)], true)
		}
		if r.IntN(3) == 0 {
			failures = append(failures, Failure{Requirement: localDropsID, Failed: []Facts{f}})
		} else {
			passes = append(passes, Pass{From: f.From, To: f.To, When: f.When, RulesOut: NoAnswer})
		}
	}
	var failed []Facts
	for _, f := range failures {
		failed = append(failed, f.Failed...)
	}
	return Entries(failures, NewEvidence(nil, passes, failed)), failures
}

func TestARandomBugInOneFeatureGetsOneEntryThatCoversItsNextRunButNoOtherBug(t *testing.T) {
	const feature = "externalTrafficPolicy=Local"
	entries, _ := randomFailures(1, feature)
	if len(entries) != 1 || !entries[0].Erratic {
		t.Fatalf("entries: %+v", entries)
	}
	_, next := randomFailures(2, feature)
	for _, f := range next {
		if !anyEntryCovers(entries, f.Requirement, f.Failed[0]) {
			t.Errorf("no entry covers %+v", f)
		}
	}
	for _, other := range []Facts{
		{From: "pod", To: "nodePort", Observed: NoAnswer},
		{When: feature, From: "pod", To: "clusterIP", Observed: NoAnswer},
		{When: feature, From: "pod", To: "nodePort", Observed: RemoteEndpoint},
	} {
		if anyEntryCovers(entries, localDropsID, other) {
			t.Errorf("%+v is covered", other)
		}
	}
}

func TestARandomBugInAnyServiceKeepsItsNarrowEntries(t *testing.T) {
	entries, _ := randomFailures(1, "")
	if len(entries) < EntriesSuggestingChance || slices.ContainsFunc(entries, func(b Bug) bool { return b.Erratic }) {
		t.Errorf("entries: %+v", entries)
	}
}

// Cilium keeps a session on a removed endpoint. A Service that has no endpoints left passes, which says nothing about the number of endpoints as a trigger.
func TestNoPassWithSessionAffinityRulesOutAWrongChoiceOfEndpoint(t *testing.T) {
	const affinity = "sessionAffinity=ClientIP"
	f := Facts{When: "servingEndpoints=several\n" + affinity, From: "pod", To: "clusterIP", Observed: NonEndpoint}
	other := Facts{When: "externalIPs=set\n" + affinity, From: f.From, To: f.To, Observed: f.Observed}
	e := NewEvidence(nil, []Pass{{From: f.From, To: f.To, When: affinity, RulesOut: NonEndpoint}, {From: f.From, To: f.To, RulesOut: NonEndpoint}}, nil)
	if got := Entries([]Failure{{Requirement: spec.ProxyAffinityBackendLost, Failed: []Facts{f, other}}}, e); len(got) != 1 || got[0].When != affinity {
		t.Errorf("entries: %+v", got)
	}
}
