package pipeline

import (
	"fmt"

	"github.com/service-conformance/conformance/internal/catalogue/publications"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/catalogues"
)

func (p *Plan) hasExpectationsFile() bool { return p.Expectations != "" && p.Expectations != "none" }

// readExpectations reads the --expectations file. If the file records the seed of the run that produced it, that seed becomes the default.
func (p *Plan) readExpectations() (err error) {
	if !p.hasExpectationsFile() {
		return nil
	}
	if p.expectations, err = report.ReadExpectations(p.Expectations); err != nil {
		return err
	}
	p.expectationsDigest = p.expectations.Digest()
	if p.Seed == 0 && !p.Searches() { // a search with that seed would try the same histories every time
		p.Seed = p.expectations.Seed
	}
	return nil
}

// warnOfExpectations prints what has no effect in the expectations file, and whether it was made with other checks.
func (p *Plan) warnOfExpectations() {
	if p.Part {
		return
	}
	for _, warning := range p.expectations.Warnings {
		fmt.Fprintln(p.Out, "warning:", warning)
	}
	if then, now := p.expectations.Catalogue, publications.Digest(); then != 0 && then != catalogues.Version(now) {
		fmt.Fprintf(p.Out, "warning: the baseline is of catalogue %d and this binary has %s, so old bugs can fail new checks; "+
			"`conformance report baseline REPORT --update FILE` adds them\n", then, catalogues.Name(now))
	}
}
