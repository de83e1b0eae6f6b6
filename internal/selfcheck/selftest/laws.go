package selftest

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/quick"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// Trial is the result of testing one rule of the self-test (laws 2 to 7 in the package comment) with one injected fault or a pair of faults.
type Trial struct {
	Law    int      `json:"law"`
	Faults []string `json:"faults"`
	// Profile, if set, is the only one that was claimed.
	Profile spec.Profile `json:"profile,omitempty"`
	// Exempt, if set, explains why the law does not apply to these faults.
	Exempt  string `json:"exempt,omitempty"`
	Problem string `json:"problem,omitempty"`
}

// Lenient returns the faults that break no MUST.
func Lenient(faults []*fault.Fault) []*fault.Fault {
	return filter(faults, func(f *fault.Fault) bool { return !breaksMust(f) })
}

// Strict returns the faults that break a MUST requirement of some sixbehaviors.Behavior, and that can be caught without --slow.
func Strict(faults []*fault.Fault) []*fault.Fault {
	return filter(faults, func(f *fault.Fault) bool { return !f.Slow && len(brokenBehaviors(f)) > 0 })
}

// Shuffled returns a copy in an order that depends only on the seed.
func Shuffled[T any](all []T, seed uint64) []T {
	all = slices.Clone(all)
	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(all), reflect.Swapper(all))
	return all
}

// brokenBehaviors returns the names of the requirement groups (sixbehaviors.Behavior) in which fault f breaks a MUST.
func brokenBehaviors(f *fault.Fault) (rows []string) {
	for _, id := range filter(f.Breaks, isMust) {
		if row := sixbehaviors.Of(id); row != "" && !slices.Contains(rows, row) {
			rows = append(rows, row)
		}
	}
	return rows
}

var quickChecks = sync.OnceValue(quick.Checks)

func filterQuickChecks(checks []durations.Item) []durations.Item {
	return filter(checks, func(i durations.Item) bool { return slices.Contains(quickChecks(), i.Name) })
}

func (s *session) recordTrial(ctx context.Context, t Trial) {
	result := "holds"
	if t.Problem != "" {
		result = "BROKEN: " + t.Problem
	} else if t.Exempt != "" {
		result = "exempt: " + t.Exempt
	}
	subject := strings.TrimSpace(string(t.Profile) + " " + strings.Join(t.Faults, ","))
	s.recordResult(ctx, fmt.Sprintf("law %d       %-44s %s", t.Law, subject, result), func(c *Card) { c.Trials = append(c.Trials, t) })
}

// faultsThatBlockSetup lists, with reasons, the faults that break no MUST requirement but make the setup of some MUST checks fail. Their runs may be
// inconclusive, because exit code 0 would report the untested MUSTs as passed.
var faultsThatBlockSetup = map[string]string{
	"external-ips-ipv4-only":      "dual-stack Services with external IPs are rejected",
	"external-policy-not-cleared": "changes of the type are rejected",
	"freed-address-taken-again":   "no other Service can get a released cluster IP",
	"load-balancers-never-made":   "there is no load balancer whose cleanup could be tested",
	"load-balancers-of-any-class": "the provider's finalizer keeps the node ports of a deleted Service",
	"node-port-not-shared":        "Services with TCP and UDP on one node port are rejected",
	"same-number-patch-fails":     "patches of Services with TCP and UDP on one node port fail",
	"target-port-same-headless":   "the headless Services of the DNS checks are rejected",
}

// testNonMustFault verifies that a run exits 0 with fault f, which breaks no MUST (law 2). It runs every check that f can affect.
func (s *session) testNonMustFault(ctx context.Context, f *fault.Fault) {
	j, t := s.jobForFault(f), Trial{Law: 2, Faults: []string{f.Name}}
	j.Only = itemKeys(s.affectedChecks(f, s.checks))
	if r := s.run(j).report(s.faultlessRun().Results...); r.ExitCode() == report.ExitUnknown && faultsThatBlockSetup[f.Name] != "" {
		t.Exempt = "exit 2, because " + faultsThatBlockSetup[f.Name]
	} else if r.ExitCode() != report.ExitConformant {
		t.Problem = fmt.Sprintf("exit %d: %s", r.ExitCode(), joinFirstFew(describeNotPassed(r, true)))
	}
	s.recordTrial(ctx, t)
}

// secondFaultsPerFault is how many second faults are added to a fault, one at a time, to test that excusing the first fault does not hide the second.
const secondFaultsPerFault = 2

// testMustFault runs --quick with fault f. Only the requirement groups (sixbehaviors.Behavior) that f breaks may fail (law 4). The
// expected-failures file (baseline) generated from that run must not hide a second fault (law 3).
func (s *session) testMustFault(ctx context.Context, f *fault.Fault) {
	j, checks := s.jobForFault(f), filterQuickChecks(s.checks)
	j.Only = itemKeys(s.affectedChecks(f, checks))
	alone := s.run(j).report(filter(s.faultlessRun().Results, func(r result.Result) bool { return slices.Contains(quickChecks(), r.Check) })...)
	s.recordTrial(ctx, Trial{Law: 4, Faults: j.Faults, Problem: describeWrongBehaviorVerdicts(f, alone)})
	baseline, err := baselineOf(alone)
	if err != nil {
		s.recordTrial(ctx, Trial{Law: 3, Faults: j.Faults, Problem: "no baseline: " + err.Error()})
		return
	}
	inTraffic := func(g *fault.Fault) bool { return spec.Default().Get(g.Breaks[0]).Area == spec.Proxy }
	others := filter(Shuffled(Strict(fault.All()), s.Seed<<32+uint64(crc32.ChecksumIEEE([]byte(f.Name)))), func(g *fault.Fault) bool {
		return g != f && inTraffic(g) == inTraffic(f)
	})
	forEachConcurrently(others[:secondFaultsPerFault], func(second *fault.Fault) {
		t := Trial{Law: 3, Faults: []string{f.Name, second.Name}}
		pair := job{Faults: t.Faults, Lacks: s.Lacks, Baseline: &baseline, Until: &stopCondition{FailsRun: true}}
		if id, both := s.findCatchingCheck(pair, second, checks, s.catchingCheckID(second), true); id == "" {
			// Rerun with the first fault alone.
			control := job{Faults: j.Faults, Lacks: s.Lacks, Baseline: &baseline, Only: failedChecks(both.Results)}
			t.Problem = describeHiddenFailures(s.run(control).Results, both.Results)
			if t.Problem == "" {
				t.Exempt = "the second adds no failed case to those of the first"
			}
		}
		s.recordTrial(ctx, t)
	})
}

// describeWrongBehaviorVerdicts lists the requirement groups (sixbehaviors.Behavior) that fault f breaks but report r does not show as failed, and the reverse. Group A
// may be shown as failed for a requirement of group B, because a report does that only if the failure needs A's feature.
func describeWrongBehaviorVerdicts(f *fault.Fault, r *report.Report) string {
	var wrong []string
	for _, b := range r.Behaviors() {
		own := filter(b.Failed, func(id spec.ID) bool { return sixbehaviors.Of(id) == b.Name && len(r.ByID()[id].BlockedBy) == 0 })
		if breaks := slices.Contains(brokenBehaviors(f), b.Name); breaks && len(b.Failed) == 0 || !breaks && len(own) > 0 {
			wrong = append(wrong, b.Name+" "+b.String())
		}
	}
	return joinFirstFew(wrong)
}

// baselineOf returns the expectations that `report baseline` would write for a report, as --expectations would read them.
func baselineOf(r *report.Report) (e report.Expectations, err error) {
	stored, err := json.Marshal(r)
	if err == nil {
		r, err = report.Decode(stored) // the command reads the report from a file, and refuses one that contradicts itself
	}
	if err != nil {
		return e, err
	}
	text, _, err := report.Baseline(report.BaselineOptions{}, r)
	if err != nil {
		return e, err
	}
	return report.ParseExpectations("the baseline", text)
}

// failedChecks returns the keys of the failed checks. It never returns nil, which in job.Only means all checks.
func failedChecks(results []result.Result) []string {
	names := []string{}
	for i := range results {
		if results[i].Verdict == result.NonConformant {
			names = append(names, resultKey(&results[i]))
		}
	}
	return names
}

// describeHiddenFailures describes the failed MUST cases that occur with both faults but not with the first alone, even within the same check.
func describeHiddenFailures(first, both []result.Result) string {
	known := map[failedCase]int{}
	for i := range first {
		maps.Copy(known, countFailedCases(&first[i]))
	}
	var hidden []string
	for _, result := range both {
		for c, n := range countFailedCases(&result) {
			if n > known[c] {
				id := checkid.Of(result.Check)
				hidden = append(hidden, fmt.Sprintf("the baseline hides %s in %s: %s", c.requirement, id, c.facts.Pattern().Describe()))
			}
		}
	}
	slices.Sort(hidden)
	return joinFirstFew(slices.Compact(hidden))
}

type failedCase struct {
	check       string
	requirement spec.ID
	facts       bug.Facts
}

// countFailedCases counts the cases in which r fails a MUST, by kind. If the number of cases varies between runs, each kind counts only once.
func countFailedCases(r *result.Result) map[failedCase]int {
	cases := map[failedCase]int{}
	for _, o := range r.Outcomes {
		if o.State != verdict.Violated || !isMust(o.Requirement) {
			continue
		}
		for _, facts := range o.Facts(false) {
			if c := (failedCase{resultKey(r), o.Requirement, facts}); !o.Varies || cases[c] == 0 {
				cases[c]++
			}
		}
	}
	return cases
}
