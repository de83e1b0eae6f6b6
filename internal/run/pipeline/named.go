package pipeline

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/run/runner"
)

// emptySelectionErrors returns an error for each --focus pattern and --suite value that selects no check in any shard. It is not an error if a
// --skip pattern matches nothing, or if --focus leaves a suite empty.
func (p *Plan) emptySelectionErrors() (problems []error) {
	running := p.planOfAllShards().Selected()
	for _, pattern := range slices.Compact(slices.Sorted(slices.Values(p.Focus))) {
		if err := p.whyNoCheckRuns(runner.Selection{Focus: []string{pattern}}, running); err != nil {
			problems = append(problems, fmt.Errorf("--focus %q %w", shortPattern(pattern), err))
		}
	}
	if len(p.Focus) > 0 {
		return problems
	}
	for _, suite := range slices.Compact(slices.Sorted(slices.Values(p.Suites))) {
		if err := p.whyNoCheckRuns(runner.Selection{Suites: []string{suite}}, running); err != nil {
			problems = append(problems, fmt.Errorf("--suite %s %w", suite, err))
		}
	}
	return problems
}

// whyNoCheckRuns returns an error that names the option that excludes every check of s. It returns nil if a check runs, or if that option is --skip.
func (p *Plan) whyNoCheckRuns(s runner.Selection, running []harness.Declaration) error {
	// A generated check may fail almost any requirement. It stands in for the checks that test one only if there are none.
	tests := func(d harness.Declaration) bool {
		d.MayFail = nil
		return s.Selects(d)
	}
	if p.Searches() || !slices.ContainsFunc(harness.All(), tests) {
		tests = s.Selects
	}
	if slices.ContainsFunc(running, tests) {
		return nil
	}
	checks := s.Plan().Selected()
	if s.Explore, s.Replay = p.Explore, p.Replay; p.Searches() {
		if checks = s.Plan().Selected(); len(checks) == 0 && p.Explore == 0 {
			return errors.New("has no finding among those of --replay; remove it")
		} else if len(checks) == 0 {
			return errors.New("has no search; --explore covers the suites allocation and proxy, " +
				"and the behaviors conflicts, field-rules, session-affinity and traffic-policies")
		}
	}
	if len(checks) == 0 {
		return errors.New("has no check; remove it")
	}
	s.Skip = p.userSkipPatterns
	checks = slices.DeleteFunc(s.Plan().Selected(), func(d harness.Declaration) bool { return !tests(d) })
	if len(checks) == 0 {
		return nil
	}
	// emptiedBy keeps only the checks whose value is in the allowed list, and reports whether no check is left. An empty list allows every value.
	emptiedBy := func(allowed []string, value func(harness.Declaration) string) bool {
		checks = slices.DeleteFunc(checks, func(d harness.Declaration) bool { return len(allowed) > 0 && !slices.Contains(allowed, value(d)) })
		return len(checks) == 0
	}
	suite, name := func(d harness.Declaration) string { return d.Suite }, func(d harness.Declaration) string { return d.Name }
	shortRun := "--quick"
	if p.Smoke {
		shortRun = "--smoke"
	}
	if emptiedBy(p.Suites, suite) {
		return errors.New("has no check in the suites of --suite; remove it, or add its suite")
	}
	if emptiedBy(p.ClaimedSuites, suite) {
		return errors.New("has no check in the suites of the implementation file; remove it, or add its suite there")
	}
	if emptiedBy(p.Quick, name) {
		selection := []string{"--focus", shortPattern(strings.Join(s.Focus, ""))}
		if len(s.Focus) == 0 {
			selection = []string{"--suite", s.Suites[0]}
		}
		return fmt.Errorf("has no check in %s; remove it, or run:\n  %s", shortRun, p.FullRun(selection))
	}
	return errors.New("needs a different Service CIDR; remove it, or omit --service-cidr")
}

// shortPattern returns a check's short ID if pattern is its full name. Any other pattern is returned unchanged.
func shortPattern(pattern string) string {
	if slices.ContainsFunc(harness.All(), func(d harness.Declaration) bool { return d.Name == pattern }) {
		return checkid.Of(pattern)
	}
	return pattern
}
