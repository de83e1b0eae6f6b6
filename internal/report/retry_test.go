package report

import (
	"strings"
	"testing"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

func TestMergeRuns(t *testing.T) {
	const pass, fail, refused = result.Conformant, result.NonConformant, -1
	for name, c := range map[string]struct {
		first, second result.Verdict
		change        func(first, second *Run)
		code          int
		says          string
	}{
		"fixed":               {fail, pass, nil, 0, "1 check failed before a retry"},
		"broken":              {pass, fail, nil, 1, ""},
		"decided":             {result.Unknown, pass, nil, 0, "ran more than once"},
		"inconclusive retry":  {fail, result.Unknown, nil, 1, "keeps its earlier result"},
		"skipped retry":       {fail, result.NotJudged, nil, 1, "keeps its earlier result"},
		"inapplicable retry":  {fail, result.NotApplicable, nil, 1, "keeps its earlier result"},
		"still inconclusive":  {result.Unknown, result.NotJudged, nil, 2, ""},
		"another seed":        {fail, pass, func(_, b *Run) { b.Seed++ }, 1, "keeps its earlier result"},
		"interrupted retry":   {fail, pass, func(_, b *Run) { b.Interrupted = true }, 2, ""},
		"finished by a rerun": {pass, pass, func(a, b *Run) { a.Planned, b.Selection.RerunOf = 9, a.Started }, 0, "merged from 2 runs"},
		"unfinished":          {pass, pass, func(a, _ *Run) { a.Planned = 9 }, refused, ""},
		"crashed":             {pass, pass, func(a, _ *Run) { a.Ended = []EndedProgram{{Program: "proxy"}} }, refused, ""},
		"another tier":        {fail, pass, func(_, b *Run) { b.Candidate.Tier = "reference" }, refused, ""},
		"another proxy mode":  {fail, pass, func(_, b *Run) { b.Candidate.ProxyMode = "ipvs" }, refused, ""},
		"another claim":       {fail, pass, func(_, b *Run) { b.Selection.Features = []string{"UDP"} }, refused, ""},
		"the same run":        {pass, pass, func(a, b *Run) { b.Started = a.Started }, refused, ""},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := runStartedAt(1), runStartedAt(2)
			if c.change != nil {
				c.change(&a, &b)
			}
			r, err := MergeRuns(Build(a, []result.Result{resultOf(spec.AllocUnique, "a", c.first), resultOf(spec.AllocUnique, "b", pass)}),
				Build(b, []result.Result{resultOf(spec.AllocUnique, "a", c.second)}))
			if (err != nil) != (c.code == refused) {
				t.Fatalf("error: %v", err)
			}
			if r == nil {
				return
			}
			if text := renderAllFormats(t, r)["text"]; r.ExitCode() != c.code || r.Verdict == pass || len(r.Checks) != 2 || len(r.Problems()) > 0 || !strings.Contains(text, c.says) {
				t.Errorf("%d checks, problems %v, summary:\n%s", len(r.Checks), r.Problems(), text)
			}
		})
	}
}

func runStartedAt(second int64) Run {
	return Run{Candidate: plainCluster(), Started: time.Unix(second, 0), Seed: 1, Selection: &Selection{}}
}

func TestMergeRunsMatchesServiceCIDRs(t *testing.T) {
	on := func(cidr string, v result.Verdict) result.Result {
		r := resultOf(spec.AllocUnique, "a", v)
		r.ServiceCIDR = cidr
		return r
	}
	failed, passed := on("10.96.0.0/24", result.NonConformant), on("10.96.0.0/20", result.Conformant)
	for code, runs := range [][2][]result.Result{{{failed}, {on("", result.Conformant)}}, {{failed, passed}, {passed}}} {
		r, err := MergeRuns(Build(runStartedAt(1), runs[0]), Build(runStartedAt(2), runs[1]))
		if err != nil || r.ExitCode() != code || len(r.Checks) != len(runs[0]) {
			t.Errorf("want exit code %d, got %+v, %v", code, r, err)
		}
	}
}
