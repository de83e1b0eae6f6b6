// Package clusterinuse tests the searches on an imitation of a cluster with real workloads. Checks can run only once in a test binary.
package clusterinuse

import (
	"slices"
	"testing"
	"time"

	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/search"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/selfcheck/selftest"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/reference"
	_ "github.com/service-conformance/conformance/suites/proxy"
)

func TestTheSearchesOfTrafficPassOverWithheldHistories(t *testing.T) {
	effort.Sweep(t)
	setup := selftest.Setups()[slices.IndexFunc(selftest.Setups(), func(s selftest.Setup) bool { return s.Existing && !s.Certificate })]
	cluster, err := setup.Imitate(reference.Options{Seed: 5})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close(t.Context())
	var results []result.Result
	runner.InTurn(t.Context(), []runner.Turn{{Options: runner.Options{
		Selection: runner.Selection{Suites: []string{"proxy"}, Explore: 5 * time.Second}, Candidate: cluster, Seed: 5,
		Sink: func(e result.Event) {
			if e.Result != nil {
				results = append(results, *e.Result)
			}
		},
	}}})
	if len(results) != 2 {
		t.Fatalf("%d searches ran", len(results))
	}
	for _, r := range results {
		if r.Verdict != result.Conformant || r.Search.Ended != search.TimeUp {
			t.Errorf("%s is %s: %s", r.Check, r.Verdict, r.Reason)
		}
	}
}
