package cli

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

func TestABaselineAcceptsItsBugAndNoWorseOneOfTheSameRequirement(t *testing.T) {
	t.Parallel()
	for _, c := range effort.Cases([][3]string{
		{"api-quota:?*", "quota-one-node-port-each", "quota-ignores-services"},
		{"api-name-matches-url:?*", "url-name-wins", "url-namespace-wins"},
		{"proxy-affinity-client-ip:?*", "affinity-not-on-node-ports", "no-affinity"},
	}) {
		dir, run := t.TempDir(), "run --seed 1 --focus "+c[0]+" --fault "+c[1]
		expectExit(t, dir, 1, run)
		expectExit(t, dir, 0, "report baseline conformance-report --update baseline.yaml")
		expectExit(t, dir, 0, run+" --expectations baseline.yaml")
		expectExit(t, dir, 1, run+","+c[2]+" --expectations baseline.yaml")
	}
}

func TestAnEntryWithoutConditionsDoesNotHideASecondBug(t *testing.T) {
	t.Parallel()
	for faults, want := range map[string]int{"url-name-wins": 0, "url-name-wins,url-namespace-wins": 1} {
		out, code := runWithEntries(t, 1, faults, []string{"api-name-matches-url: *"}, "requirement: api-name-matches-url")
		if code != want || strings.Contains(out, "report baseline conformance-report --update known.yaml") != (want == 1) {
			t.Errorf("%s: exit code %d, want %d:\n%s", faults, code, want, out)
		}
	}
}

// triedAndFailed returns the cases that failed in a report, as a baseline tells them apart.
// triedAndFailed returns the kinds of failed case, by check and requirement.
func triedAndFailed(t *testing.T, dir string) map[string][]string {
	t.Helper()
	r, err := report.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string][]string{}
	for _, c := range r.Checks {
		for _, o := range c.Outcomes {
			for _, failed := range o.FailedCases(c.Check, c.Requirements) {
				if o.State == verdict.Violated {
					listed := failed.Listed()
					key := fmt.Sprint(listed.Check, " ", listed.Requirement)
					all[key] = append(all[key], fmt.Sprint(listed.Pattern))
				}
			}
		}
	}
	return all
}

func TestABaselineDoesNotChangeWhichFailedCasesAreRecorded(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for _, fault := range []string{"internal-local-falls-back", "load-balancer-not-served", "outside-far-node-port"} {
		dir, run := t.TempDir(), "run --seed 1 --suite proxy --smoke --fault "+fault
		expectExit(t, dir, 1, run+" --report-dir plain")
		expectExit(t, dir, 0, "report baseline plain --update baseline.yaml")
		expectExit(t, dir, 0, run+" --expectations baseline.yaml --report-dir job")
		// Shrinking adds simpler cases, and a baseline may shorten it.
		plain, job := triedAndFailed(t, filepath.Join(dir, "plain")), triedAndFailed(t, filepath.Join(dir, "job"))
		if !maps.EqualFunc(plain, job, func(without, with []string) bool {
			return !slices.ContainsFunc(with, func(kind string) bool { return !slices.Contains(without, kind) })
		}) {
			t.Errorf("%s: failed without the baseline: %v\nwith it: %v", fault, plain, job)
		}
	}
}
