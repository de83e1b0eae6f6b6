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

// Hidden prints the faults whose failures the given expectations file hides. It reports whether at least 95% of the faults still fail.
func (t *Trial) Hidden(ctx context.Context, file string, faults []*fault.Fault) (ok bool, err error) {
	var caught successRate
	for _, f := range t.faultsThatAffectChecks(faults) {
		if err := t.recordWhetherFaultIsHidden(ctx, file, f, &caught); err != nil {
			return false, fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	if caught.attempts == 0 {
		return false, errNoFailure
	}
	fmt.Fprintf(t.Out, "red under %s: %s (%d more do not fail without it either)\n", file, caught, len(faults)-caught.attempts)
	return caught.reachesPercent(95), nil
}

func (t *Trial) recordWhetherFaultIsHidden(ctx context.Context, file string, f *fault.Fault, caught *successRate) error {
	s := referenceWithFault(f)
	code, err := t.runUntilFailure(ctx, s, "with", f, file)
	if err != nil || code == report.ExitNonConformant {
		caught.add(true)
		return err
	}
	r, err := t.openReport(s, "with")
	if err != nil {
		return err
	}
	entries := map[string]bool{}
	forEachFailure(r.Checks, func(c *report.CheckVerdict, _ *check.Outcome) {
		for _, x := range c.Deviations() {
			entries[fmt.Sprintf("%s: %s", x.Requirement, x.Describe())] = true
		}
	})
	if len(entries) == 0 {
		return nil
	}
	if fails, err := t.faultIsCaughtAlone(ctx, f); err != nil || !fails {
		return err
	}
	caught.add(false)
	fmt.Fprintf(t.Out, "%s is hidden by\n  %s\n", f.Name, strings.Join(slices.Sorted(maps.Keys(entries)), "\n  "))
	return nil
}
