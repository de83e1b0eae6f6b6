package baselines

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/report"
)

// Hidden lists the faults that fail their suite but pass with an expectations file. It reports whether at least 95% still fail.
func (t *Trial) Hidden(ctx context.Context, file string, faults []*fault.Fault) (ok bool, err error) {
	var red tally
	for _, f := range t.reached(faults) {
		if err := t.tryUnder(ctx, file, f, &red); err != nil {
			return false, fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	if red.of == 0 {
		return false, errNoFailure
	}
	fmt.Fprintf(t.Out, "red under %s: %s (%d more do not fail without it either)\n", file, red, len(faults)-red.of)
	return red.atLeast(95), nil
}

func (t *Trial) tryUnder(ctx context.Context, file string, f *fault.Fault, red *tally) error {
	s := subjectOf(f)
	code, err := t.runUntilRed(ctx, s, "with", f, file)
	if err != nil || code == report.ExitNonConformant {
		red.add(true)
		return err
	}
	r, err := t.open(s, "with")
	if err != nil {
		return err
	}
	entries := map[string]bool{}
	eachFailure(r.Checks, func(c *report.CheckVerdict, _ *check.Outcome) {
		for _, x := range c.Deviations() {
			entries[fmt.Sprintf("%s: %s", x.Requirement, x.Describe())] = true
		}
	})
	if len(entries) == 0 {
		return nil
	}
	if fails, err := t.failsAlone(ctx, f); err != nil || !fails {
		return err
	}
	red.add(false)
	fmt.Fprintf(t.Out, "%s is hidden by\n  %s\n", f.Name, strings.Join(slices.Sorted(maps.Keys(entries)), "\n  "))
	return nil
}
