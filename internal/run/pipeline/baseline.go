package pipeline

import (
	"fmt"
	"slices"

	"al.essio.dev/pkg/shellescape"

	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/quick"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// readExpectations reads the --expectations file. If the file records the seed of the run that produced it, that seed becomes the default.
func (p *Plan) readExpectations() (err error) {
	if p.Expectations == "" || p.Expectations == "none" {
		return nil
	}
	if p.expectations, err = report.ReadExpectations(p.Expectations); err != nil {
		return err
	}
	p.expectationsDigest = p.expectations.Digest()
	if run := p.expectations.Run; run != nil && p.Seed == 0 && !p.Searches() { // a search with that seed would try the same histories every time
		p.Seed = run.Seed
	}
	return nil
}

// baselineRun describes the earlier run that produced the expectations file, including which of the checks selected now it did not
// run. It returns nil if the file records no such run, and for a search, which is comparable with none.
func (p *Plan) baselineRun() *report.BaselineRun {
	run := p.expectations.Run
	if run == nil || p.Searches() {
		return nil
	}
	then := runner.Selection{Suites: run.Suites.List(), Focus: run.Focus.List(), Skip: run.Skip.List(), Slow: run.Slow}
	if run.Smoke {
		then.Skip = append(then.Skip, allChecksExcept(durations.FirstPass())...)
	} else if run.Quick {
		then.Skip = append(then.Skip, allChecksExcept(quick.Checks())...)
	}
	tried := map[string]bool{}
	for _, d := range then.Plan().Selected() {
		tried[d.Name] = run.Slow || !d.Slow
	}
	b, now := &report.BaselineRun{Experiment: *run}, p.Selection
	now.Shard, now.Done = environment.Shard{}, nil // so that all shards and clusters compute the same result
	for _, d := range now.Plan().Selected() {
		if !tried[d.Name] && (p.Slow || !d.Slow) {
			b.Untried = append(b.Untried, checkid.Of(d.Name))
		}
	}
	slices.Sort(b.Untried)
	return b
}

func (p *Plan) warnIfWiderThanBaseline() {
	if p.Part || p.expectations.Run == nil {
		return
	}
	run := p.newRun()
	if warning := run.BaselineWarning(); warning != "" {
		fmt.Fprintln(p.Out, "warning:", warning)
	}
}

// suggestBaselineUpdate prints the command that updates the baseline, if it has entries to convert, or if checks failed that its run did not include.
func (o *Output) suggestBaselineUpdate(r *report.Report, dir string) {
	regressed, untried := r.SinceBaseline()
	advice := "to accept the failures that the baseline never tried"
	if len(r.EntriesToConvert) > 0 {
		advice = "to convert the expectations file, and accept every failure of this run"
	} else if len(untried) == 0 {
		return
	}
	if len(regressed) > 0 {
		advice += " (this accepts the regressions too, so fix those first)"
	}
	command := shellescape.QuoteCommand([]string{"conformance", "report", "baseline", dir, "--update", r.Selection.Expectations})
	fmt.Fprintf(o.Out, "%s: %s\n", advice, plaintext.Line(command))
}
