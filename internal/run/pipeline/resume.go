package pipeline

import (
	"errors"
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
)

// ErrAnotherRun says that Config.Earlier cannot be continued.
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
	if p.kept, err = p.Earlier.Resume(run); err != nil {
		return fmt.Errorf("%w: %w; omit --resume to start over", ErrAnotherRun, err)
	}
	// Like a failed check, a crash that no check accounts for is carried over.
	run.Ended = slices.DeleteFunc(p.Earlier.Ended, func(e report.EndedProgram) bool { return e.Program == Access })
	p.Done = map[string]bool{}
	for i := range p.kept {
		p.Done[check.DisplayName(p.kept[i].Check, p.kept[i].ServiceCIDR)] = true
	}
	p.Count()
	fmt.Fprintf(p.Out, "resuming: %d results stand\n", len(p.kept))
	if p.Reopen != nil {
		return p.Reopen()
	}
	return nil
}

// Access names the monitor whose failure says nothing about the implementation.
const Access = "access to the API server"
