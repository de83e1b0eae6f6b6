package selftest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// job is one run of some checks on the reference implementation. A worker process gets its jobs as JSON.
type job struct {
	// Faults are the deliberate bugs to enable in the reference, and Without the features to disable.
	Faults  []string `json:"faults,omitempty"`
	Without []string `json:"without,omitempty"`
	// Features are the claimed features. Empty means all.
	Features []string `json:"features,omitempty"`
	// Profiles are the claimed profiles. Empty means all.
	Profiles []spec.Profile `json:"profiles,omitempty"`
	// Lacks lists the capabilities to remove from the reference implementation's data plane.
	Lacks []spec.Capability `json:"lacks,omitempty"`
	// Behaviors overrides what the reference does where the specification leaves a choice, such as rejecting or dropping traffic to an unused port. Declared
	// overrides what the reference says that it does. An empty value removes the declaration.
	Behaviors map[spec.Declarable]string `json:"behaviors,omitempty"`
	Declared  map[spec.Declarable]string `json:"declared,omitempty"`
	// AnotherProxy makes the reference a proxy that is not kube-proxy, and that declares nothing.
	AnotherProxy bool `json:"anotherProxy,omitempty"`
	// Setup, if set, is the cluster that the reference imitates.
	Setup *Setup `json:"setup,omitempty"`
	Slow  bool   `json:"slow,omitempty"`
	// Only lists the checks to run, in order. nil means all.
	Only []string `json:"only"`
	// Until, if set, ends the job at the first check result that meets this condition.
	Until *stopCondition `json:"until,omitempty"`
	// Baseline, if set, lists the failures to excuse as known deviations. It is ignored if Setup is set.
	Baseline *report.Expectations `json:"baseline,omitempty"`
	// Record enables recording which checks each fault could affect.
	Record bool `json:"record,omitempty"`
}

// stopCondition describes the failed check result that counts as catching a fault.
type stopCondition struct {
	// If Violates is set, the result must fail one of those requirements. If FailsRun is true, the result must make the run exit 1.
	Violates []spec.ID
	FailsRun bool
}

func (c *stopCondition) isMetBy(r *result.Result, run *report.Run) bool {
	return r.Verdict == result.NonConformant && (c.Violates == nil || r.Violates(c.Violates...)) &&
		(!c.FailsRun || report.NewLive(*run).Judge(*r).Effect == result.NonConformant)
}

// jobOutcome is what a worker process sends back when a job has ended.
type jobOutcome struct {
	Run     report.Run
	Results []result.Result
	// Caught is true if the last result meets the job's Until condition.
	Caught bool
	// Readers maps each implementation-declared behavior to the checks that looked up its value.
	Readers map[spec.Declarable][]string
	// Reach maps each fault to the checks that it could affect. The entry fault.Outside means that it could affect any check.
	Reach map[string][]string
}

func resultKey(r *result.Result) string { return result.DisplayName(r.Check, r.ServiceCIDR) }

// report builds a report from the job's results. For checks that the job did not run, it uses the results passed as arguments.
func (o *jobOutcome) report(others ...result.Result) *report.Report {
	ran := map[string]bool{}
	for i := range o.Results {
		ran[resultKey(&o.Results[i])] = true
	}
	others = slices.DeleteFunc(slices.Clone(others), func(r result.Result) bool { return ran[resultKey(&r)] })
	return report.Build(o.Run, slices.Concat(o.Results, others))
}

// describeNotPassed returns a line for each failed or inconclusive outcome. If onlyFatal is true, it omits outcomes that do not affect the exit code.
func describeNotPassed(r *report.Report, onlyFatal bool) (lines []string) {
	for _, c := range r.Checks {
		for _, o := range c.Outcomes {
			if v := o.State.Verdict(); (v == verdict.Failed || v == verdict.Unknown) && (!onlyFatal || c.Effect != "" && isMust(o.Requirement)) {
				lines = append(lines, fmt.Sprintf("%s %s in %s", o.Requirement, o.State, checkid.Of(c.Check)))
			}
		}
	}
	return slices.Compact(lines)
}

func isMust(id spec.ID) bool { return spec.Default().Get(id).Level == spec.Must }

func joinFirstFew(lines []string) string {
	const shown = 5
	if len(lines) > shown {
		lines = append(lines[:shown:shown], fmt.Sprint(len(lines)-shown, " more"))
	}
	return strings.Join(lines, "; ")
}
