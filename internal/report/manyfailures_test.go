package report

import (
	"fmt"
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// manyFailures returns the results of a proxy that fails n checks of each requirement, and passes one. Its nodes have long names.
func manyFailures(n int, ids ...spec.ID) (results []result.Result) {
	facts := bug.Facts{When: "internalTrafficPolicy=Local\nprotocol=UDP", From: verdict.FromPod, To: "clusterIP", Observed: bug.NoAnswer}
	for _, id := range ids {
		results = append(results, resultOf(id, "passes", result.Conformant))
		for i := range n {
			o := ignoredLocalPolicyResult("production-east-worker", "production-east-worker2").Outcomes[0]
			o.Requirement = id
			for k := range o.Observations {
				o.Observations[k].Facts, o.Observations[k].Similar = facts, slices.Repeat([]bug.Facts{facts}, 10)
			}
			results = append(results, resultOf(id, fmt.Sprint(i), result.NonConformant).WithOutcomes([]result.Outcome{o}))
		}
	}
	return results
}

// BenchmarkManyFailures decides and reports as many failures as a real proxy has, and ten times as many. They are of a MUST, of
// a requirement that it builds on, and of a SHOULD.
func BenchmarkManyFailures(b *testing.B) {
	catalogue, must := spec.Default(), spec.ProxyInternalLocalNodeEndpoints
	base := catalogue.Get(must).BuildsOn[0].ID
	should := catalogue.Requirements[slices.IndexFunc(catalogue.Requirements, func(q spec.Requirement) bool {
		return q.Level == spec.Should && q.ID > max(must, base) // a report sorts its checks, so these cases come last
	})].ID
	for _, n := range []int{25, 250} {
		results := manyFailures(n, must, base, should)
		r := Build(Run{}, results)
		b.Run(fmt.Sprint("Build/", n), func(b *testing.B) {
			for b.Loop() {
				Build(Run{}, results)
			}
		})
		b.Run(fmt.Sprint("Baseline/", n), func(b *testing.B) {
			for b.Loop() {
				if _, _, err := Baseline(BaselineOptions{}, r); err != nil {
					b.Fatal(err)
				}
			}
		})
		b.Run(fmt.Sprint("JUnit/", n), func(b *testing.B) {
			for b.Loop() {
				if _, err := r.JUnit(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
