package report

import (
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// listedCheck returns a result of the first check of a requirement, under the name that the catalogue has.
func listedCheck(id spec.ID, state verdict.State) result.Result {
	r := result.Result{Suite: string(spec.Default().Get(id).Area), Check: string(id) + ": " + checkid.Listed()[id][0]}
	return r.WithOutcomes([]result.Outcome{{Requirement: id, State: state, Evidence: "the cause"}})
}

func TestEachSelectedPartNeedsADecidedResult(t *testing.T) {
	type results = []result.Result
	api, band := listedCheck(spec.APIClusterIPImmutable, verdict.Held), listedCheck(spec.AllocBandOffsetFormula, verdict.LeftOut)
	controller, noTraffic := listedCheck(spec.ProxyHairpin, verdict.Held), listedCheck(spec.ProxyClusterIPReachable, verdict.LeftOut)
	controller.Check = "a check that needs no nodes"
	for name, c := range map[string]struct {
		selection Selection
		results   results
		advice    string
	}{
		"a suite":                   {Selection{}, results{api, band}, "the suite allocation was not tested: the cause; to go without it, pass --suite apischema"},
		"traffic":                   {Selection{}, results{api, controller, noTraffic}, "no traffic was tested: the cause; to go without it, pass --suite apischema or --base-image none"},
		"traffic, without pods":     {Selection{WithoutPods: true}, results{api, noTraffic}, ""},
		"a named suite, no pods":    {Selection{WithoutPods: true, Suites: []string{"apischema", "proxy"}}, results{api, noTraffic}, "the suite proxy was not tested"},
		"a suite that is unclaimed": {Selection{}, results{api, listedCheck(spec.ProxyClusterIPReachable, verdict.Inapplicable)}, ""},
		"a behavior":                {Selection{Focus: []string{"band-offsets"}}, results{api, band}, "--focus band-offsets was not tested: the cause"},
		"a requirement":             {Selection{Focus: []string{"api-*", string(spec.AllocBandOffsetFormula)}}, results{api, band}, "remove it from --focus"},
		"a check":                   {Selection{Focus: []string{"api-*", band.Check}}, results{api, band}, "--focus alloc-band-offset-formula-1 was not tested"},
		"a glob with one result":    {Selection{Focus: []string{"a*"}}, results{api, band}, ""},
		"a shard":                   {Selection{Shard: &Shard{Shard: environment.Shard{Index: 1, Of: 2}}}, results{api, noTraffic}, ""},
	} {
		r, err := Decode(asJSON(Build(Run{Candidate: candidate.Description{Tier: "cluster"}, Selection: &c.selection}, c.results)))
		if err != nil {
			t.Fatal(name, err)
		}
		junit, _ := r.JUnit()
		lines, red := strings.Join(r.ObjectionLines(), "\n"), c.advice != ""
		if r.ExitCode() == ExitUnknown != red || !strings.Contains(lines, c.advice) || strings.Contains(string(junit), "<error ") != red {
			t.Errorf("%s exits %d with %q, want %q", name, r.ExitCode(), lines, c.advice)
		}
	}
}

func TestAMergeInheritsRequireCompleteFromItsShards(t *testing.T) {
	var shards []ShardReport
	for i, res := range []result.Result{listedCheck(spec.AllocUnique, verdict.Held), listedCheck(spec.AllocBandOffsetFormula, verdict.LeftOut)} {
		s := &Selection{Shard: &Shard{Shard: environment.Shard{Index: i + 1, Of: 2}, Checks: 2}}
		run := Run{Candidate: candidate.Description{Implementation: "kubernetes"}, Selection: s, RequireComplete: true}
		shards = append(shards, ShardReport{Report: Build(run, []result.Result{res})})
	}
	if merged, err := MergeShards(shards); err != nil || merged.ExitCode() != ExitUnknown {
		t.Errorf("the merge is %+v, error %v", merged, err)
	}
}
