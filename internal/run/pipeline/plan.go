package pipeline

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
)

// Plan is a run whose configuration is valid.
type Plan struct {
	Config
	// Declarations are all checks, with how often the run selects each.
	Declarations check.Plan
	// Checks is the number of results that the run will have.
	Checks int
	// Traffic says that a check sends traffic, in this shard or another: all shards need the same environment.
	Traffic bool
	// ShardPlan is report.Shard.Plan, if the tier divides the checks itself.
	ShardPlan string
	// Dropped names the checks of a rerun that other options exclude. In any other run, that is an error.
	Dropped []error
	// Placed yields each check with the Service CIDR of its result, if the tier has spread them over clusters.
	Placed iter.Seq2[*check.Declaration, string]

	kept         []check.Result // results taken over from Earlier
	expectations report.Expectations
	skipped      []string  // the user's own patterns; Skip also has the checks that Quick leaves out
	otherRanges  []spec.ID // requirements with checks that need another Service CIDR

	expectationsDigest string
}

// NewPlan selects the checks and validates the configuration. It starts and writes nothing.
func NewPlan(c Config) (*Plan, error) {
	p := &Plan{Config: c, skipped: c.Skip}
	if p.Quick != nil {
		p.Skip = slices.Concat(p.Skip, allChecksBut(p.Quick))
	}
	readErr := p.readExpectations()
	if p.Seed == 0 {
		p.Seed = p.NewSeed()
	}
	if err := p.Validate(check.All()); err != nil {
		return nil, err
	}
	p.Count()
	if !p.Part && !p.DerivedFocus {
		p.Dropped = p.dropped()
	}
	switch {
	case len(p.Dropped) > 0 && (p.RerunOf == nil || p.Checks == 0):
		return nil, errors.Join(p.Dropped...)
	case p.Checks == 0:
		return nil, errors.New("no check matches the selection; `conformance list` shows the requirements and their checks")
	}
	err := readErr
	if err == nil && p.ReportDir != "" {
		err = report.CheckFolder(p.ReportDir)
	}
	return p, err
}

func allChecksBut(names []string) (others []string) {
	for _, d := range check.All() {
		if !slices.Contains(names, d.Name) {
			others = append(others, d.Name)
		}
	}
	return others
}

// Count selects the checks. Call it again after changing the selection.
func (p *Plan) Count() {
	p.Traffic = slices.ContainsFunc(p.whole().Selected(), func(d check.Declaration) bool { return d.Traffic })
	p.Declarations = p.Plan()
	p.Checks = p.Declarations.Runs()
	p.otherRanges = nil
	for _, d := range p.Declarations {
		if id := d.Requirements[0]; d.OtherRanges && !slices.Contains(p.otherRanges, id) {
			p.otherRanges = append(p.otherRanges, id)
		}
	}
}

func (p *Plan) whole() check.Plan {
	s := p.Selection
	s.Shard = candidate.Shard{}
	return s.Plan()
}

// newRun returns the metadata of the run that is known before the implementation is reached.
func (p *Plan) newRun() report.Run {
	all := p.Declarations
	s := &report.Selection{
		Suites: p.Suites, Focus: p.Focus, Skip: p.skipped, Quick: p.Quick != nil, Smoke: p.Smoke, ServiceCIDRs: p.ServiceCIDRs, Profiles: p.Profiles, Features: p.Features,
		ClaimedSuites: p.ClaimedSuites, Slow: p.Slow, MaxWaitSeconds: p.MaxWait.Seconds(), Expectations: cmp.Or(p.Expectations, "published"),
		Arguments: p.Arguments, RerunFlags: p.RerunFlags, JUnitProperties: p.JUnitProperties, LeftOut: p.otherRanges, Claimed: len(p.Claimed(all)), Unasked: p.Unasked(all),
	}
	s.ExploreSeconds = p.Explore.Seconds()
	s.ExpectationsDigest, s.Baseline = p.expectationsDigest, p.baselineRun()
	if p.RerunOf != nil {
		s.RerunOf = p.RerunOf.Started
	}
	if p.Shard.Of > 0 {
		s.Shard = &report.Shard{Shard: p.Shard, Checks: p.Divided(all), Plan: p.ShardPlan}
	}
	return report.Run{
		SuiteVersion: check.BuildVersion(), Candidate: candidate.Description{Tier: p.Tier, Capabilities: []spec.Capability{}},
		Started: time.Now(), Seed: p.Seed, Planned: p.Checks, Selection: s, Submitter: p.Submitter, RequireComplete: p.RequireComplete,
	}
}

// ExpectationsFor returns the failures that are expected of an implementation.
func (p *Plan) ExpectationsFor(what *candidate.Description) (list report.Expectations, err error) {
	list = p.expectations
	switch {
	case p.Expectations != "" || len(what.Faults) > 0:
		builtIn, readErr := report.RunExpectations(what)
		err = errors.Join(readErr, list.MarkOwn(what))
		list.Extend(builtIn)
	case p.Certificate:
		list, err = report.CertificateExpectations(what)
	default:
		list, err = report.RunExpectations(what)
	}
	list.FailOnUnexpectedPass = p.FailOnUnexpectedPass
	return list, err
}

func joinIDs(ids []spec.ID) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = string(id)
	}
	return strings.Join(names, ", ")
}

// suggestNarrowerFocus says how to run only a requirement's own checks, if they are a minority of those that --focus selects for it.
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
