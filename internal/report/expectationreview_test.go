package report

import (
	"strings"
	"testing"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
)

func TestExpectationReview(t *testing.T) {
	const id, past = spec.AllocUnique, "2020-01-01"
	builtIn, strict := Expectations{}, Expectations{FailOnUnexpectedPass: true}
	for name, tc := range map[string]struct {
		list    Expectations
		entry   Expectation
		verdict result.Verdict
		exit    int
		note    string
	}{
		"built-in passes":          {builtIn, Expectation{}, result.Conformant, 0, "did not occur"},
		"built-in passes, strict":  {strict, Expectation{}, result.Conformant, 1, ""},
		"built-in expired":         {builtIn, Expectation{Expires: past}, result.NonConformant, 0, ""},
		"built-in expired, strict": {strict, Expectation{Expires: past}, result.NonConformant, 0, "due for review since " + past},
		"built-in, other version":  {builtIn, Expectation{Versions: "<1.30"}, result.NonConformant, 1, ""},
		"own passes":               {builtIn, Expectation{Own: true}, result.Conformant, 0, "did not occur"},
		"own passes, strict":       {strict, Expectation{Own: true}, result.Conformant, 1, ""},
		"own fails":                {builtIn, Expectation{Own: true}, result.NonConformant, 0, ""},
		"own expired":              {builtIn, Expectation{Own: true, Expires: past}, result.NonConformant, 1, "expired on " + past},
		"own, other version":       {builtIn, Expectation{Own: true, Versions: "<1.30"}, result.NonConformant, 1, `"<1.30" does not include "v1.37.1"`},
		"own, other mode":          {builtIn, Expectation{Own: true, ProxyMode: "ipvs"}, result.NonConformant, 1, `proxyMode is "ipvs"`},
		"own, wrong pattern":       {builtIn, Expectation{Own: true, Check: "a"}, result.NonConformant, 1, `such as "alloc-unique: a"`},
	} {
		t.Run(name, func(t *testing.T) {
			tc.entry.Requirement = id
			tc.list.Deviations = []Expectation{tc.entry}
			run := Run{Candidate: candidate.Description{Implementation: "kubernetes", Version: "v1.37.1"}, Started: time.Now(), Expectations: tc.list}
			results := []result.Result{resultOf(id, "a", tc.verdict)}
			whole := Build(run, results)
			run.Selection = &Selection{Shard: &Shard{Shard: environment.Shard{Index: 1, Of: 1}, Checks: 1}}
			merged, err := MergeShards([]ShardReport{{Report: Build(run, results)}})
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range []*Report{whole, merged} {
				notes := strings.Join(r.ExpectationNotes, "\n")
				if r.ExitCode() != tc.exit || !strings.Contains(notes, tc.note) || tc.note == "" && notes != "" {
					t.Errorf("exit %d with notes %q; want %d with %q", r.ExitCode(), notes, tc.exit, tc.note)
				}
			}
		})
	}
}
