package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// RequirementsJUnit renders the report as JUnit XML with a test case for each requirement of the selected checks, grouped by behavior, and one for
// the run. The file contains a failure or an error if and only if the exit code
// is not 0.
func (r *Report) RequirementsJUnit() ([]byte, error) {
	return r.requirementsJUnit(func(id spec.ID, statement string) string { return strings.TrimSuffix(string(id)+": "+statement, ": ") })
}

// requirementIDsJUnit is like RequirementsJUnit, but names each test case by its ID only, because TestRail limits the length of
// names. The format is opt-in, because TestGrid would also read a file named junit_*.xml.
func (r *Report) requirementIDsJUnit() ([]byte, error) {
	return r.requirementsJUnit(func(id spec.ID, _ string) string { return string(id) })
}

func (r *Report) requirementsJUnit(name func(id spec.ID, statement string) string) ([]byte, error) {
	var groups []string
	for _, b := range sixbehaviors.All() {
		groups = append(groups, b.Name)
	}
	took := map[spec.ID]float64{}
	for i := range r.Checks {
		for _, id := range r.Checks[i].Requirements { // they share the time of their check
			took[id] += r.Checks[i].Seconds / float64(len(r.Checks[i].Requirements))
		}
	}
	results, cases, explained := r.ByID(), map[string][]junitCase{}, r.ExitCode() == ExitConformant
	for _, q := range r.catalogue().Requirements {
		if known := spec.Default().Get(q.ID); known != nil { // the catalogues of earlier releases omit the requirement's text
			q.Statement = known.Statement
		}
		if results[q.ID].ID == "" {
			continue
		}
		group := cmp.Or(sixbehaviors.Of(q.ID), "other-"+string(q.Area))
		if !slices.Contains(groups, group) {
			groups = append(groups, group)
		}
		j := r.requirementCase(results[q.ID])
		j.Name, j.seconds = name(q.ID, q.Statement), took[q.ID]
		explained = explained || j.Failure != nil || j.Error != nil && r.ExitCode() != ExitNonConformant
		cases[group] = append(cases[group], j)
	}
	cases["run"] = []junitCase{r.runCase(explained)}
	var suites []junitSuite
	properties := r.properties()
	for _, group := range append(groups, "run") {
		s := r.junitSuite(group, properties)
		for _, j := range cases[group] {
			j.Classname = "requirements." + group
			s.add(j, j.seconds)
		}
		suites = append(suites, s)
	}
	return r.junitFile(suites)
}

// requirementCase returns the JUnit test case of a requirement.
func (r *Report) requirementCase(v RequirementVerdict) junitCase {
	if v.Verdict == result.Conformant {
		var j junitCase
		for _, c := range r.checksOf(v.ID) {
			j.Output, j.Flaky = j.Output+c.retryText(), append(j.Flaky, c.flakyFailures()...)
		}
		return j
	}
	if i := slices.IndexFunc(r.Skipped, func(x Expectation) bool { return x.Requirement == v.ID }); i >= 0 && v.Verdict == result.NotJudged {
		return junitCase{Skipped: &junitMessage{Message: printable("known deviation: " + oneLine(r.Skipped[i].Reason))}}
	}
	m := &junitMessage{Message: printable(r.Why(v.ID, v.Verdict))}
	checks, _ := r.FailedChecks(v.ID) // on error, checks is empty
	checks = slices.DeleteFunc(checks, func(c *CheckVerdict) bool { return c.KnownDeviation != nil })
	if len(checks) > 0 {
		view := r.failureView(v.ID, checks)
		m.Message, m.Text = printable(strings.Join(r.BugTitles(v.ID), " ")), printable(view.text(Palette{}, fullLimits))
	}
	status := qualifiedResult(v.Verdict).String()
	switch {
	case v.KnownDeviation:
		status = "known deviation"
	case v.isUntestedOrInapplicable():
	case v.Verdict == result.Unknown && r.stoppedAfterFailure() && r.wasOnlyInterrupted(v.ID):
		status = "not tested"
	case v.Level != spec.Must && (v.Verdict != result.NonConformant || !r.Selection.failsOnEveryLevel()):
		status += ", but only a " + string(v.Level)
	case v.Verdict == result.NonConformant:
		m.Type = string(v.Verdict)
		return junitCase{Failure: m}
	default:
		m.Type = string(v.Verdict)
		return junitCase{Error: m}
	}
	m.Message = status + ": " + m.Message
	return junitCase{Skipped: m}
}

// wasOnlyInterrupted reports whether every check that left requirement id inconclusive was interrupted by the end of the run.
func (r *Report) wasOnlyInterrupted(id spec.ID) bool {
	return !slices.ContainsFunc(r.checksOf(id), func(c *CheckVerdict) bool {
		return c.Result.VerdictOn(id) == result.Unknown && !r.hasReason(c, verdict.Interrupted)
	})
}

// runCase returns the test case for problems of the run itself, such as an interruption. explained is set if the
// requirements' test cases already account for the exit code.
func (r *Report) runCase(explained bool) junitCase {
	j := junitCase{Name: "the run completes, and its known deviations are up to date"}
	var problems []string
	for _, c := range slices.Concat(r.unexpected().Cases, r.asAWhole().Cases) {
		if c.Skipped == nil {
			problems = append(problems, fmt.Sprintf("%s: %s", c.Name, cmp.Or(c.Failure, c.Error).Message))
		}
	}
	m := &junitMessage{Message: printable(r.grounds().String()), Type: string(r.Conclusion()), Text: strings.Join(problems, "\n")}
	switch {
	case explained && len(problems) == 0:
	case r.ExitCode() == ExitNonConformant:
		j.Failure = m
	default:
		j.Error = m
	}
	return j
}
