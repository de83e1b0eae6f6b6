package selftest

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/quick"
)

// Trial is one test of law 2, 3 or 4.
type Trial struct {
	Law    int      `json:"law"`
	Faults []string `json:"faults"`
	// Exempt says why the law does not apply.
	Exempt  string `json:"exempt,omitempty"`
	Problem string `json:"problem,omitempty"`
}

// Lenient returns the faults that break no MUST.
func Lenient(faults []*fault.Fault) []*fault.Fault {
	return filter(faults, func(f *fault.Fault) bool { return !breaksMust(f) })
}

// Strict returns the faults that break a MUST of the six behaviors, and do not need --slow.
func Strict(faults []*fault.Fault) []*fault.Fault {
	return filter(faults, func(f *fault.Fault) bool { return !f.Slow && len(brokenBehaviors(f)) > 0 })
}

// Shuffled returns a copy in an order that depends only on the seed.
func Shuffled[T any](all []T, seed uint64) []T {
	all = slices.Clone(all)
	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(all), reflect.Swapper(all))
	return all
}

// brokenBehaviors returns the behaviors in which a fault breaks a MUST.
func brokenBehaviors(f *fault.Fault) (rows []string) {
	for _, id := range filter(f.Breaks, isMust) {
		if row := spec.BehaviorOf(id); row != "" && !slices.Contains(rows, row) {
			rows = append(rows, row)
		}
	}
	return rows
}

var quickChecks = sync.OnceValue(quick.Checks)

func onlyQuick(checks []durations.Item) []durations.Item {
	return filter(checks, func(i durations.Item) bool { return slices.Contains(quickChecks(), i.Name) })
}

func (s *session) conclude(ctx context.Context, t Trial) {
	result := "holds"
	if t.Problem != "" {
		result = "BROKEN: " + t.Problem
	} else if t.Exempt != "" {
		result = "exempt: " + t.Exempt
	}
	s.note(ctx, fmt.Sprintf("law %d       %-44s %s", t.Law, strings.Join(t.Faults, ","), result), func(c *Card) { c.Trials = append(c.Trials, t) })
}

// blocksSetUp has the faults that break no MUST, but keep checks of MUSTs from setting up. Such a run is inconclusive, because
// exit code 0 would turn that gap into a pass.
var blocksSetUp = map[string]string{
	"external-ips-ipv4-only":      "dual-stack Services with external IPs are rejected",
	"external-policy-not-cleared": "changes of the type are rejected",
	"freed-address-taken-again":   "no other Service can get a released cluster IP",
	"load-balancers-never-made":   "there is no load balancer whose cleanup could be tested",
	"load-balancers-of-any-class": "the provider's finalizer keeps the node ports of a deleted Service",
	"node-port-not-shared":        "Services with TCP and UDP on one node port are rejected",
	"same-number-patch-fails":     "patches of Services with TCP and UDP on one node port fail",
	"target-port-same-headless":   "the headless Services of the DNS checks are rejected",
}

// tryLenient tests law 2 with every check that the fault can change.
func (s *session) tryLenient(ctx context.Context, f *fault.Fault) {
	j, t := s.jobOf(f), Trial{Law: 2, Faults: []string{f.Name}}
	j.Only = keys(s.reached(f, s.checks))
	if r := s.run(j).report(s.faultless().Results...); r.ExitCode() == report.ExitUnknown && blocksSetUp[f.Name] != "" {
		t.Exempt = "exit 2, because " + blocksSetUp[f.Name]
	} else if r.ExitCode() != report.ExitConformant {
		t.Problem = fmt.Sprintf("exit %d: %s", r.ExitCode(), firstFew(notPassed(r, true)))
	}
	s.conclude(ctx, t)
}

// partnersPerFault is the number of second faults that law 3 pairs with each first fault.
const partnersPerFault = 2

// tryStrict tests law 4 with the checks of --quick, and law 3 with the baseline of that run.
func (s *session) tryStrict(ctx context.Context, f *fault.Fault) {
	j, checks := s.jobOf(f), onlyQuick(s.checks)
	j.Only = keys(s.reached(f, checks))
	alone := s.run(j).report(filter(s.faultless().Results, func(r check.Result) bool { return slices.Contains(quickChecks(), r.Check) })...)
	s.conclude(ctx, Trial{Law: 4, Faults: j.Faults, Problem: wrongRows(f, alone)})
	baseline, err := baselineOf(alone)
	if err != nil {
		s.conclude(ctx, Trial{Law: 3, Faults: j.Faults, Problem: "no baseline: " + err.Error()})
		return
	}
	inTraffic := func(g *fault.Fault) bool { return spec.Default().Get(g.Breaks[0]).Area == spec.Proxy }
	others := filter(Shuffled(Strict(fault.All()), s.Seed<<32+uint64(crc32.ChecksumIEEE([]byte(f.Name)))), func(g *fault.Fault) bool {
		return g != f && inTraffic(g) == inTraffic(f)
	})
	each(others[:partnersPerFault], func(second *fault.Fault) {
		t := Trial{Law: 3, Faults: []string{f.Name, second.Name}}
		pair := job{Faults: t.Faults, Lacks: s.Lacks, Baseline: &baseline, Until: &goal{FailsRun: true}}
		if id, both := s.search(pair, second, checks, s.catcher(second), true); id == "" {
			// The control run needs the baseline too, because a check continues past an expected failure.
			control := job{Faults: j.Faults, Lacks: s.Lacks, Baseline: &baseline, Only: failedChecks(both.Results)}
			t.Problem = hiddenFailures(s.run(control).Results, both.Results)
			if t.Problem == "" {
				t.Exempt = "the second adds no failed case to those of the first"
			}
		}
		s.conclude(ctx, t)
	})
}

// wrongRows compares the behaviors that a report fails with those that the fault breaks. A behavior that the fault only needs
// may fail too: the report lists another subject's failure under it only if that failure goes away without the behavior.
func wrongRows(f *fault.Fault, r *report.Report) string {
	var wrong []string
	for _, b := range r.Behaviors() {
		own := filter(b.Failed, func(id spec.ID) bool { return spec.BehaviorOf(id) == b.Name })
		if breaks := slices.Contains(brokenBehaviors(f), b.Name); breaks && len(b.Failed) == 0 || !breaks && len(own) > 0 {
			wrong = append(wrong, b.Name+" "+b.String())
		}
	}
	return firstFew(wrong)
}

// baselineOf returns the expectations that `report baseline` would write for a report, as --expectations would read them.
func baselineOf(r *report.Report) (e report.Expectations, err error) {
	text, err := r.Baseline()
	if err == nil {
		err = yaml.UnmarshalStrict(text, &e)
	}
	return e, errors.Join(err, e.MarkOwn(&r.Candidate))
}

// failedChecks returns the keys of the failed checks. It never returns nil, which in job.Only means all checks.
func failedChecks(results []check.Result) []string {
	names := []string{}
	for i := range results {
		if results[i].Verdict == check.NonConformant {
			names = append(names, keyOf(&results[i]))
		}
	}
	return names
}

// hiddenFailures names the failed cases of MUSTs that a second fault adds, even in a check that fails with the first alone.
func hiddenFailures(first, both []check.Result) string {
	known := map[failedCase]int{}
	for i := range first {
		maps.Copy(known, failedCases(&first[i]))
	}
	var hidden []string
	for _, result := range both {
		for c, n := range failedCases(&result) {
			if n > known[c] {
				id := spec.DefaultCheckNames().ID(result.Check)
				hidden = append(hidden, fmt.Sprintf("the baseline hides %s in %s: %s", c.requirement, id, c.facts.Pattern().Describe()))
			}
		}
	}
	slices.Sort(hidden)
	return firstFew(slices.Compact(hidden))
}

// failedCase is a kind of case in which a check fails a requirement.
type failedCase struct {
	check       string
	requirement spec.ID
	facts       bug.Facts
}

// failedCases counts the cases in which a check fails a MUST. A kind counts once if the numbers differ between runs.
func failedCases(r *check.Result) map[failedCase]int {
	cases := map[failedCase]int{}
	for _, o := range r.Outcomes {
		if o.State != verdict.Violated || !isMust(o.Requirement) {
			continue
		}
		for _, facts := range o.Facts(false) {
			if c := (failedCase{keyOf(r), o.Requirement, facts}); !o.Varies || cases[c] == 0 {
				cases[c]++
			}
		}
	}
	return cases
}
