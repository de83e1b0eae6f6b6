package disturbance

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/variant"
)

// Test checks that random variants and disturbances do not change the verdicts on the reference. Each run is a child process.
type Test struct {
	// Variants enables random variants of the reference, which behave differently but still conform.
	Variants bool
	// Disturb adds random disturbances, and tests the API server as an existing cluster.
	Disturb bool
	// Suites limits the runs to these suites.
	Suites []string
	// Dir is a scratch directory.
	Dir string
	Out io.Writer

	// controlRun is the run without variants, disturbances or faults.
	controlRun *runResult
}

type runResult struct {
	*report.Report
	command      string
	requestCount int64
}

// Try generates a Plan from seed, and reports whether the verdicts stay correct under it, first without a fault and then with one.
func (t *Test) Try(ctx context.Context, seed uint64) (right bool, err error) {
	if t.controlRun == nil {
		if t.controlRun, err = t.run(ctx, 1, Plan{}, nil); err != nil {
			return false, err
		}
	}
	correct, right, err := t.compareWithControl(ctx, seed, t.controlRun, nil)
	if !right {
		return false, err
	}
	var drawn variant.Set
	if t.Variants {
		drawn = variant.Draw(seed)
	}
	rules := Plan{Variants: slices.DeleteFunc(slices.Clone(drawn), func(v *variant.Variant) bool { return !v.ChangesRules })}
	faults, verdicts := fault.All(), correct.ByID()
	for _, i := range rand.New(rand.NewPCG(seed, 1)).Perm(len(faults)) { // find a fault that fails an undisturbed run
		if q := verdicts[faults[i].Breaks[0]]; q.Verdict != result.Conformant || q.Level != spec.Must || drawn.Subsumes(faults[i].Name) {
			continue
		}
		plain, err := t.run(ctx, seed, rules, faults[i])
		if err != nil {
			return false, err
		}
		if plain.ExitCode() == report.ExitNonConformant {
			_, right, err = t.compareWithControl(ctx, seed, plain, faults[i])
			return right, err
		}
	}
	return false, fmt.Errorf("no fault fails `%s`", t.controlRun.command)
}

// compareWithControl repeats an undisturbed control run under the Plan generated from seed, and prints any verdicts that wrongly changed.
func (t *Test) compareWithControl(ctx context.Context, seed uint64, plain *runResult, bug *fault.Fault) (varied *runResult, right bool, err error) {
	var plan Plan
	if t.Disturb {
		plan = Random(rand.New(rand.NewPCG(seed, 0)), max(1, plain.requestCount))
	}
	if t.Variants {
		plan.Variants = variant.Draw(seed)
	}
	if bug == nil {
		fmt.Fprintf(t.Out, "seed %d: %s\n", seed, plan)
	} else {
		fmt.Fprintf(t.Out, "  with the fault %s\n", bug.Name)
	}
	if varied, err = t.run(ctx, seed, plan, bug); err != nil {
		return nil, false, err
	}
	wrong := wrongVerdicts(plain.Report, varied.Report, len(plan.Variants) > 0, bug != nil)
	if len(wrong) > 0 {
		fmt.Fprintf(t.Out, "  WRONG  %s\n  in     %s\n", strings.Join(wrong, "\n  WRONG  "), varied.command)
		varied.WriteReasons(t.Out, report.Palette{})
		varied.WriteFailures(t.Out, report.Palette{}, nil)
	}
	return varied, len(wrong) == 0, nil
}

// wrongVerdicts lists the differences between the two reports that are not allowed. Outages and other interference must not change any
// verdict. Conforming variants of the reference may violate a SHOULD, and may change which requirements apply or fail under an injected fault.
func wrongVerdicts(plain, varied *report.Report, variants, faulty bool) (wrong []string) {
	want := report.ExitConformant
	if faulty {
		want = report.ExitNonConformant
	}
	if varied.ExitCode() != want {
		wrong = append(wrong, fmt.Sprintf("the exit code is %d, not %d", varied.ExitCode(), want))
	}
	now := varied.ByID()
	for _, q := range plain.Requirements {
		is := now[q.ID].Verdict
		mayDiffer := variants && (faulty || q.Level != spec.Must || slices.Contains([]result.Verdict{is, q.Verdict}, result.NotApplicable))
		// This requirement is about clients that a variant need not serve at all.
		mayDiffer = mayDiffer || variants && q.ID == spec.ProxyPolicyKeepsExternalIP && is == result.NotJudged && now[q.ID].OutOfScope
		if is != q.Verdict && !mayDiffer {
			wrong = append(wrong, fmt.Sprintf("%s was %s, and is %s", q.ID, q.Verdict, is))
		}
	}
	if more := varied.Summary.Checks.Unknown - plain.Summary.Checks.Unknown; more > 0 && !variants {
		wrong = append(wrong, fmt.Sprintf("%d more checks are inconclusive", more))
	}
	return wrong
}

// run runs the checks on a new instance of the reference implementation. With a fault, it selects only the requirements that the fault breaks.
func (t *Test) run(ctx context.Context, seed uint64, plan Plan, bug *fault.Fault) (*runResult, error) {
	arguments := []string{"run", "--strict", "--slow=false", fmt.Sprint("--seed=", seed)}
	add := func(flag string, values ...string) {
		if len(values) > 0 {
			arguments = append(arguments, flag+"="+strings.Join(values, ","))
		}
	}
	var faults fault.Set
	if bug != nil {
		faults = faults.With(bug)
		for _, id := range bug.Breaks {
			add("--focus", string(id))
		}
	}
	if bug != nil && t.Variants { // only the exit code is compared, so the first failure is enough
		arguments = append(arguments, "--fail-fast")
	}
	add("--suite", t.Suites...)
	if !t.Disturb {
		add("--variant", plan.Variants.Names()...)
		add("--fault", faults.Names()...)
		return t.runConformance(ctx, arguments)
	}
	if len(t.Suites) == 0 {
		add("--suite", "allocation", "apischema")
	}
	kubeconfig := filepath.Join(t.Dir, "kubeconfig")
	server, err := Start(plan, faults, kubeconfig)
	if err != nil {
		return nil, err
	}
	defer server.Close()
	result, err := t.runConformance(ctx, append(arguments, "--tier=cluster", "--kubeconfig", kubeconfig))
	if err == nil {
		result.requestCount = server.Requests()
	}
	return result, err
}

func (t *Test) runConformance(ctx context.Context, arguments []string) (*runResult, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	reports := filepath.Join(t.Dir, "report")
	defer os.RemoveAll(reports)                                                                                    // otherwise a later run could read this stale report
	output, _ := exec.CommandContext(ctx, program, append(arguments, "--report-dir", reports)...).CombinedOutput() // the verdict is read from the report
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	r, err := report.Open(reports)
	if err != nil {
		return nil, fmt.Errorf("%w\n%s", err, output)
	}
	return &runResult{Report: r, command: "conformance " + strings.Join(arguments, " ")}, nil
}
