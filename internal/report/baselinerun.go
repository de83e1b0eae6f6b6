package report

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// A baseline is an expectations file (a list of accepted bugs) generated from a run. This file records that run, and compares later runs with it.

// BaselineRun describes the run that an expectations file was made from, relative to a later run that uses the file.
type BaselineRun struct {
	Experiment
	// Untried lists the IDs of the later run's checks that the baseline's run did not select.
	Untried []string `json:"untried,omitempty"`
}

// Digest returns a hash of the expectations. It does not depend on the comments or layout of their file.
func (e Expectations) Digest() string {
	e.Deviations = withoutLines(e.Deviations)
	return fmt.Sprintf("sha256:%x", sha256.Sum256(asJSON(e)))
}

func withoutLines(deviations []Expectation) []Expectation {
	deviations = slices.Clone(deviations)
	for i := range deviations {
		deviations[i].Line = 0
	}
	return deviations
}

// BaselineWarning returns a warning if this run tests more than the run that its baseline was made from, and otherwise "".
func (run *Run) BaselineWarning() string {
	b := cmp.Or(run.Selection, &Selection{}).Baseline
	if b == nil {
		return ""
	}
	var more []string
	own := experimentOf(run.Selection, run.Seed)
	add := func(applies bool, text string) {
		if applies {
			more = append(more, text)
		}
	}
	add(len(b.Untried) > 0, counted(len(b.Untried), "more check"))
	add(own.sampleSizeRank() > b.sampleSizeRank(), "larger samples")
	add(!b.includesProfilesAndFeatures(own), "a wider claim")
	add(own.ServiceCIDRs != b.ServiceCIDRs, "other Service CIDRs")
	add(own.Seed != b.Seed, "another seed")
	if len(more) == 0 {
		return ""
	}
	return fmt.Sprintf("this run is wider than that of its baseline (%s), so old bugs can fail it: it has %s", b.Experiment, strings.Join(more, ", "))
}

// triedCasesOf reports whether the run that produced the baseline also tested the cases that fail in f. job describes the later run, which found f.
func (b *BaselineRun) triedCasesOf(f failure, job Experiment) bool {
	claim := verdict.Claim{Features: b.Features.List()}
	for _, name := range b.Profiles.List() {
		claim.Profiles = append(claim.Profiles, spec.Profile(name))
	}
	if q := spec.Default().Get(f.Requirement); q == nil || !claim.Includes(q) ||
		slices.ContainsFunc(f.check.Uses, func(feature string) bool { return !claim.Allows(feature, spec.Default()) }) {
		return false
	}
	if b.Catalogue > 0 && b.Catalogue < job.Catalogue {
		if then := catalogues.OfVersion(b.Catalogue); then != nil && len(then.Checks[f.check.Check]) == 0 {
			return false
		}
	}
	job.Seed = cmp.Or(f.check.Seed, job.Seed)
	return !slices.Contains(b.Untried, checkid.Of(f.check.Check)) && (!f.dependsOnSeed() || b.generatesCasesOf(job)) &&
		(!f.foundByChance() || len(b.Untried) == 0 && b.includes(job))
}

// SinceBaseline splits the requirements that fail this run by whether the baseline's run also tried their failed cases. Both lists are
// empty unless the expectations file records its run.
func (r *Report) SinceBaseline() (regressed, untried []spec.ID) {
	if r.Selection == nil || r.Selection.Baseline == nil {
		return nil, nil
	}
	failures := slices.DeleteFunc(r.failures(), func(f failure) bool { return f.knownDeviation() != nil || !isMust(f.Requirement) })
	job := r.experiment()
	return r.splitRegressions(failures, func(f failure) bool { return r.Selection.Baseline.triedCasesOf(f, job) })
}

func (r *Report) regressionSummaryItems() (items []summaryItem) {
	regressed, untried := r.SinceBaseline()
	if len(regressed) > 0 {
		items = append(items, summaryItem{Text: verbatim("regression, in cases that the baseline's run tried too"), IDs: regressed})
	}
	if len(untried) > 0 {
		text := fmt.Sprintf("possibly an old bug, in cases that the baseline's run (%s) never tried", r.Selection.Baseline.Experiment)
		items = append(items, summaryItem{Text: verbatim(text), IDs: untried})
	}
	return items
}

func isMust(id spec.ID) bool { q := spec.Default().Get(id); return q != nil && q.Level == spec.Must }

// widenedRun returns the run to record in a baseline that had the given one, which may be nil, and now lists the failures of r too.
func (r *Report) widenedRun(recorded *Experiment) *Experiment {
	own := r.experiment()
	switch {
	case !r.ranWholeSelection() || r.Selection.Searches() || own.validate() != nil:
		return recorded
	case recorded == nil || own.includes(*recorded):
		return &own
	}
	withOwnSuites := *recorded
	withOwnSuites.Suites, withOwnSuites.Catalogue = own.Suites, own.Catalogue
	if withOwnSuites == own && !recorded.includes(own) {
		own.Suites = bug.SetOf(own.Suites, recorded.Suites)
		return &own
	}
	return recorded
}
