package pipeline

import (
	"errors"
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
)

// ErrAnotherRun means that the run cannot resume from Config.Earlier, because that report comes from a different run.
var ErrAnotherRun = errors.New("cannot resume the earlier run")

// resume keeps the results of Config.Earlier that are still valid, and deselects their checks.
func (p *Plan) resume(t *Target, run *report.Run) (err error) {
	if t.Invocation != nil {
		t.Invocation.Started = run.Started.UTC()
		run.Parts = []report.Invocation{*t.Invocation}
	}
	if p.Earlier == nil {
		return nil
	}
	if p.resumedResults, err = p.Earlier.Resume(run); err != nil {
		return fmt.Errorf("%w: %w; omit --resume to start over", ErrAnotherRun, err)
	}
	// Keep the component crashes of the earlier run, just as its failed checks are kept. Lost API access does not count as a crash.
	run.Ended = slices.DeleteFunc(p.Earlier.Ended, func(e report.EndedProgram) bool { return e.Program == Access })
	p.Done = map[string]bool{}
	for i := range p.resumedResults {
		p.Done[result.DisplayName(p.resumedResults[i].Check, p.resumedResults[i].ServiceCIDR)] = true
	}
	p.Count()
	fmt.Fprintf(p.Out, "resuming: %d results stand\n", len(p.resumedResults))
	if p.Reopen != nil {
		return p.Reopen()
	}
	return nil
}

// Access is the name of the Monitor for API server access. Its failure is not blamed on the implementation.
const Access = "access to the API server"
