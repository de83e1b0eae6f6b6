package pipeline

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result/search"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// findingsToReplay divides the findings of --replay into those that the run must replay, and those whose search the user has not selected.
// The claim excuses none.
func (p *Plan) findingsToReplay() (selected, excluded []search.Given) {
	if len(p.Replay) == 0 {
		return nil, nil
	}
	asked := runner.Selection{Suites: p.Suites, Focus: p.Focus, Skip: p.Skip, Replay: p.Replay}
	searches := asked.Plan().Selected()
	for _, f := range p.Replay {
		given := search.Given{File: f.File, Search: f.Search, Requirement: f.Requirement, Digest: f.Digest()}
		if slices.ContainsFunc(searches, func(d harness.Declaration) bool { return d.Search == f.Search }) {
			selected = append(selected, given)
		} else {
			excluded = append(excluded, given)
		}
	}
	return selected, excluded
}

func (p *Plan) printExcludedFindings() {
	if _, excluded := p.findingsToReplay(); !p.Part {
		for _, f := range excluded {
			fmt.Fprintf(p.Out, "not replayed, because --suite, --focus or --skip excludes its search: %s\n", plaintext.Line(f.File))
		}
	}
}
