package pipeline

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/buildversion"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
)

// Plan is a validated run configuration, together with the checks that it selects.
type Plan struct {
	Config
	// Declarations lists all checks, each with the number of times that the run selects it.
	Declarations harness.Plan
	// Checks is the number of results that the run will have.
	Checks int
	// Traffic is true if a check in any shard, not only this one, sends traffic, because all shards must set up the same environment.
	Traffic bool
	// ShardPlan is a digest of how the checks are divided among shards (report.Shard.Plan). It is set only if the tier, such as kind, divides them itself.
	ShardPlan string
	// Dropped holds an error for each --focus or --suite value of a rerun that selects no check. Outside a rerun, NewPlan fails instead.
	Dropped []error
	// Placed yields each check and the Service CIDR shown in its result. It is set only if the checks have been assigned to clusters in advance.
	Placed iter.Seq2[*harness.Declaration, string]

	resumedResults        []result.Result
	expectations          report.Expectations
	userSkipPatterns      []string  // the user's --skip patterns; Config.Skip also lists the checks that Config.Quick leaves out
	otherCIDRRequirements []spec.ID // requirements with checks that need another Service CIDR

	expectationsDigest string
}

// NewPlan selects the checks and validates the configuration. It starts nothing and writes no files.
func NewPlan(c Config) (*Plan, error) {
	p := &Plan{Config: c, userSkipPatterns: c.Skip}
	if p.Quick != nil {
		p.Skip = slices.Concat(p.Skip, allChecksExcept(p.Quick))
	}
	readErr := p.readExpectations()
	if p.Seed == 0 {
		p.Seed = p.NewSeed()
	}
	if err := p.Validate(p.planOfAllShards()); err != nil {
		return nil, err
	}
	p.Count()
	if !p.Part && !p.DerivedFocus {
		p.Dropped = p.emptySelectionErrors()
	}
	switch {
	case len(p.Dropped) > 0 && (p.RerunOf == nil || p.Checks == 0):
		return nil, errors.Join(p.Dropped...)
	case p.Checks == 0:
		return nil, errors.New("no check matches the selection; `conformance list` shows the requirements and their checks")
	}
	err := readErr
	if err == nil && p.ReportDir != "" {
		if err = report.CheckFolder(p.ReportDir); err != nil {
			err = fmt.Errorf("%w; choose another with --report-dir", err)
		}
	}
	return p, err
}

func allChecksExcept(names []string) (others []string) {
	for _, d := range harness.All() {
		if !slices.Contains(names, d.Name) {
			others = append(others, d.Name)
		}
	}
	return others
}

// Count recomputes Declarations, Checks and Traffic from the selection. Call it again after changing the selection.
func (p *Plan) Count() {
	p.Traffic = slices.ContainsFunc(p.planOfAllShards().Selected(), func(d harness.Declaration) bool { return d.Traffic })
	p.Declarations = p.Plan()
	p.Checks = p.Declarations.Runs()
	p.otherCIDRRequirements = nil
	for _, d := range p.Declarations {
		if id := d.Requirements[0]; d.OtherRanges && !slices.Contains(p.otherCIDRRequirements, id) {
			p.otherCIDRRequirements = append(p.otherCIDRRequirements, id)
		}
	}
}

func (p *Plan) planOfAllShards() harness.Plan {
	s := p.Selection
	s.Shard = environment.Shard{}
	return s.Plan()
}

// newRun returns the report metadata that is known before the run connects to the implementation.
func (p *Plan) newRun() report.Run {
	all := p.Declarations
	s := &report.Selection{
		Suites: p.Suites, Focus: p.Focus, Skip: p.userSkipPatterns, Quick: p.Quick != nil, Smoke: p.Smoke, ServiceCIDRs: p.ServiceCIDRs, Profiles: p.Profiles, Features: p.Features,
		ClaimedSuites: p.ClaimedSuites, Slow: p.Slow, MaxWaitSeconds: p.MaxWait.Seconds(), Expectations: cmp.Or(p.Expectations, "published"),
		Arguments: p.Arguments, RerunFlags: p.RerunFlags, JUnitProperties: p.JUnitProperties, LeftOut: p.otherCIDRRequirements, Claimed: len(p.Claimed(all)), Unasked: p.Unasked(all),
	}
	s.ExploreSeconds, s.WithoutPods, s.OfOneCluster = p.Explore.Seconds(), p.WithoutPods, p.Part
	if p.Searches() {
		s.Replay, s.ReportDir = p.ReplayPaths, p.ReportDir
		s.Findings, _ = p.findingsToReplay()
	}
	s.ExpectationsDigest, s.EveryLevel, s.RunListed = p.expectationsDigest, p.hasExpectationsFile(), p.RunListed
	s.BaselineSeed, s.BaselineWithout = p.expectations.Seed, p.expectations.Without
	if p.RerunOf != nil {
		s.RerunOf = p.RerunOf.Started
	}
	if p.Shard.Of > 0 {
		s.Shard = &report.Shard{Shard: p.Shard, Checks: p.Divided(all), Plan: p.ShardPlan}
	}
	return report.Run{
		SuiteVersion: buildversion.String(), Candidate: candidate.Description{Tier: p.Tier, Capabilities: []spec.Capability{}},
		Started: time.Now(), Seed: p.Seed, Planned: p.Checks, Selection: s, Submitter: p.Submitter, RequireComplete: p.RequireComplete,
	}
}

// ExpectationsFor returns the failures that are expected of an implementation.
func (p *Plan) ExpectationsFor(what *candidate.Description) (list report.Expectations, err error) {
	switch {
	case p.Expectations == "none":
	case p.Certificate:
		list, err = report.CertificateExpectations(what)
	default:
		list, err = p.expectations.WithBuiltIn(what)
	}
	list.FailOnUnexpectedPass = p.FailOnUnexpectedPass
	return list, err
}

// suggestNarrowerFocus prints a hint if most of the checks that --focus selects for a requirement are mainly about other requirements.
func (p *Plan) suggestNarrowerFocus() {
	selected := p.Declarations.Selected()
	for _, pattern := range p.Focus {
		own, others := 0, 0
		for _, d := range selected {
			if d.Requirements[0] == spec.ID(pattern) {
				own += d.Runs
			} else if slices.Contains(d.CanFail(), spec.ID(pattern)) {
				others += d.Runs
			}
		}
		if own > 0 && others > own {
			fmt.Fprintf(p.Out, "hint: %d selected checks are mainly about other requirements; to leave them out, use --focus '%s: *'\n", others, pattern)
		}
	}
}
