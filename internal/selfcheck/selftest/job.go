package selftest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// job is one run of some checks on a reference. A worker gets its jobs as JSON.
type job struct {
	// Faults are the deliberate bugs that it is started with, and Without the features that it is started without.
	Faults  []string `json:"faults,omitempty"`
	Without []string `json:"without,omitempty"`
	// Features are those that it claims; empty claims all.
	Features []string `json:"features,omitempty"`
	// Lacks are the capabilities that its data plane is without.
	Lacks []spec.Capability `json:"lacks,omitempty"`
	// Behaviors are the choices that it makes in place of its own. Declared is what it says of them, with "" for nothing.
	Behaviors map[spec.Declarable]string `json:"behaviors,omitempty"`
	Declared  map[spec.Declarable]string `json:"declared,omitempty"`
	// Setup, if set, is the cluster that the reference imitates.
	Setup *Setup `json:"setup,omitempty"`
	// Slow includes slow checks.
	Slow bool `json:"slow,omitempty"`
	// Only are the checks to run, in this order; nil are all.
	Only []string `json:"only"`
	// Until, if set, ends the job at the first result that meets it.
	Until *goal `json:"until,omitempty"`
	// Baseline, if set, replaces the built-in known deviations.
	Baseline *report.Expectations `json:"baseline,omitempty"`
	// Record asks which of the checks each fault could change.
	Record bool `json:"record,omitempty"`
}

// goal describes the result that catches a fault.
type goal struct {
	// Violates has the requirements of which it must fail one, if that matters. FailsRun says that it must make the run exit 1.
	Violates []spec.ID
	FailsRun bool
}

func (g *goal) metBy(r *check.Result, run *report.Run) bool {
	return r.Verdict == check.NonConformant && (g.Violates == nil || r.Violates(g.Violates...)) &&
		(!g.FailsRun || report.NewLive(*run).Judge(*r).Effect == check.NonConformant)
}

// outcome is what a worker sends when a job has ended.
type outcome struct {
	Run     report.Run
	Results []check.Result
	// Caught says that the last result meets the goal.
	Caught bool
	// Readers has the checks that read each declaration.
	Readers map[spec.Declarable][]string
	// Reach has the checks that each fault could change, with fault.Outside for all.
	Reach map[string][]string
}

func keyOf(r *check.Result) string { return check.DisplayName(r.Check, r.ServiceCIDR) }

// report completes the results with those of other checks, which the job could not have changed.
func (o *outcome) report(others ...check.Result) *report.Report {
	ran := map[string]bool{}
	for i := range o.Results {
		ran[keyOf(&o.Results[i])] = true
	}
	others = slices.DeleteFunc(slices.Clone(others), func(r check.Result) bool { return ran[keyOf(&r)] })
	return report.Build(o.Run, slices.Concat(o.Results, others))
}

// notPassed describes the checks that failed or were inconclusive. With onlyRed, it leaves out those that do not affect the exit code.
func notPassed(r *report.Report, onlyRed bool) (lines []string) {
	for _, c := range r.Checks {
		for _, o := range c.Outcomes {
			if v := o.State.Verdict(); (v == verdict.Failed || v == verdict.Unknown) && (!onlyRed || c.Effect != "" && isMust(o.Requirement)) {
				lines = append(lines, fmt.Sprintf("%s %s in %s", o.Requirement, o.State, spec.DefaultCheckNames().ID(c.Check)))
			}
		}
	}
	return slices.Compact(lines)
}

func isMust(id spec.ID) bool { return spec.Default().Get(id).Level == spec.Must }

// firstFew joins the start of a list.
func firstFew(lines []string) string {
	const shown = 5
	if len(lines) > shown {
		lines = append(lines[:shown:shown], fmt.Sprint(len(lines)-shown, " more"))
	}
	return strings.Join(lines, "; ")
}
