// Package baselines measures how well a baseline, an expectations file generated from one run, works. It should cover the same bug under other
// seeds, and should not hide any other bug. Start at Trial.
package baselines

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/quick"
)

// Trial measures how well baselines work by running the conformance binary. It never reuses results, because a baseline changes what generated checks do.
type Trial struct {
	Program string
	// Dir receives the reports and baselines.
	Dir  string
	Seed uint64
	// Pairs is the number of fault pairs to test, where both faults of a pair break the same requirement.
	Pairs int
	// Quick adds --quick to every run.
	Quick bool
	// Unreached is the set of injected traffic bugs (faults) that cannot affect any selected check. They are skipped.
	Unreached map[*fault.Fault]bool
	Out       io.Writer

	baselineSizes                                                      []int
	rerunPassRate, otherRequirementCatchRate, sameRequirementCatchRate successRate
}

type successRate struct{ successes, attempts int }

func (t *successRate) add(good bool) {
	t.attempts++
	if good {
		t.successes++
	}
}

func (t successRate) String() string { return fmt.Sprintf("%d of %d", t.successes, t.attempts) }

func (t successRate) reachesPercent(percent int) bool { return 100*t.successes >= percent*t.attempts }

var errNoFailure = errors.New("no fault failed a MUST")

// faultyReference is the reference implementation with a comma-separated list of faults. suite selects the checks, and dir holds the reports.
type faultyReference struct{ dir, suite, faults string }

func referenceWithFault(f *fault.Fault) faultyReference {
	return faultyReference{f.Name, suiteOf(f), f.Name}
}

func (s faultyReference) withFault(f *fault.Fault) faultyReference {
	return faultyReference{s.dir, s.suite, s.faults + "," + f.Name}
}

// Shuffled returns the faults that break a MUST and need no --slow, in random order, alternating between traffic and non-traffic faults.
func Shuffled(seed uint64) (all []*fault.Fault) {
	var kinds [2][]*fault.Fault
	faults := fault.All()
	for _, i := range rand.New(rand.NewPCG(seed, 0)).Perm(len(faults)) {
		switch f := faults[i]; {
		case f.Slow || len(brokenMusts(f)) == 0:
		case suiteOf(f) == "proxy":
			kinds[0] = append(kinds[0], f)
		default:
			kinds[1] = append(kinds[1], f)
		}
	}
	for i := range max(len(kinds[0]), len(kinds[1])) {
		for _, kind := range kinds {
			if i < len(kind) {
				all = append(all, kind[i])
			}
		}
	}
	return all
}

func brokenMusts(f *fault.Fault) (ids []string) {
	for _, id := range f.Breaks {
		if isMust(id) {
			ids = append(ids, string(id))
		}
	}
	return ids
}

func suiteOf(f *fault.Fault) string {
	prefix, _, _ := strings.Cut(cmp.Or(cmp.Or(brokenMusts(f)...), string(f.Breaks[0])), "-")
	return map[string]string{"proxy": "proxy", "alloc": "allocation", "api": "apischema"}[prefix]
}

// Run generates an expectations file (a baseline) for each of n injected faults. It reports whether enough baselines are short, excuse their own fault under
// other seeds, and do not hide a second fault. If n is 0, it only tries t.Pairs second faults that break the same requirement as the first.
func (t *Trial) Run(ctx context.Context, faults []*fault.Fault, n int) (ok bool, err error) {
	for _, f := range faults {
		if n > 0 && len(t.baselineSizes) == n || n == 0 && t.sameRequirementCatchRate.attempts >= t.Pairs {
			break
		}
		if err := t.evaluateBaselineOfFault(ctx, f, n == 0); err != nil {
			return false, fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	if len(t.baselineSizes) == 0 {
		return false, errNoFailure
	}
	median := t.printBaselineSizes()
	fmt.Fprintf(t.Out, "red with a fault of the same requirement: %s\n", t.sameRequirementCatchRate)
	if n == 0 {
		return t.sameRequirementCatchRate.reachesPercent(90), nil
	}
	fmt.Fprintf(t.Out, "red with a fault of another requirement: %s\ngreen on two other seeds: %s\n", t.otherRequirementCatchRate, t.rerunPassRate)
	return t.rerunPassRate.reachesPercent(99) && median <= 3 && t.otherRequirementCatchRate.reachesPercent(100), nil
}

func (t *Trial) printBaselineSizes() (median int) {
	median = slices.Sorted(slices.Values(t.baselineSizes))[len(t.baselineSizes)/2]
	fmt.Fprintf(t.Out, "\nentries: median %d, most %d\n", median, slices.Max(t.baselineSizes))
	return median
}

// run runs the conformance binary with the seed t.Seed+seed, saves the report in the subdirectory with the given name, and returns the exit code.
func (t *Trial) run(ctx context.Context, s faultyReference, name string, seed uint64, flags ...string) (int, error) {
	return t.runWithFlags(ctx, s, name, append([]string{fmt.Sprint("--quick=", t.Quick), "--seed", fmt.Sprint(t.Seed + seed)}, flags...))
}

// runWithFlags is like run, but adds neither --seed nor --quick. If s.suite is empty, all suites run.
func (t *Trial) runWithFlags(ctx context.Context, s faultyReference, name string, flags []string) (int, error) {
	arguments := []string{"run", "--fault", s.faults, "--report-dir", filepath.Join(t.Dir, s.dir, name)}
	if s.suite != "" {
		arguments = append(arguments, "--suite", s.suite)
	}
	cmd := exec.CommandContext(ctx, t.Program, append(arguments, flags...)...)
	output, err := cmd.CombinedOutput()
	if code := cmd.ProcessState.ExitCode(); code >= 0 && code <= report.ExitUsage {
		return code, ctx.Err()
	}
	return 0, fmt.Errorf("%w: %s", err, output)
}

// Checks returns the checks of a suite that the trial's runs select.
func (t *Trial) Checks(suite string) []check.Declaration {
	names := quick.Checks()
	return slices.DeleteFunc(slices.Clone(check.All()), func(d check.Declaration) bool { return d.Suite != suite || t.Quick && !slices.Contains(names, d.Name) })
}

// runUntilFailure runs with the given expectations file and --fail-fast. To save time, it first runs only the checks of the MUSTs that fault f
// breaks, leaving out checks that can also fail requirements other than their own. If they pass, it runs the full selection.
func (t *Trial) runUntilFailure(ctx context.Context, s faultyReference, name string, f *fault.Fault, file string) (int, error) {
	flags := []string{"--expectations", file, "--fail-fast"}
	var likely []string
	for _, d := range t.Checks(s.suite) {
		if len(d.CanFail()) == len(d.Requirements) && slices.ContainsFunc(d.Requirements, func(id spec.ID) bool { return isMust(id) && slices.Contains(f.Breaks, id) }) {
			likely = append(likely, "--focus", spec.DefaultCheckNames().ID(d.Name))
		}
	}
	if len(likely) > 0 {
		if code, err := t.run(ctx, s, name, 1, slices.Concat(flags, likely)...); err != nil || code == report.ExitNonConformant {
			return code, err
		}
	}
	return t.run(ctx, s, name, 1, flags...)
}

func (t *Trial) faultIsCaughtAlone(ctx context.Context, f *fault.Fault) (bool, error) {
	code, err := t.runUntilFailure(ctx, referenceWithFault(f), "alone", f, "none")
	return code == report.ExitNonConformant, err
}

func (t *Trial) baselinePath(s faultyReference) string {
	return filepath.Join(t.Dir, s.dir, "baseline.yaml")
}

// recordBaseline runs s without a baseline and, if the run fails, generates a baseline from its report.
func (t *Trial) recordBaseline(ctx context.Context, s faultyReference, seed uint64) (failed bool, err error) {
	if code, err := t.run(ctx, s, "0", seed); err != nil {
		return false, err
	} else if code != report.ExitNonConformant {
		fmt.Fprintf(t.Out, "%s: left out, because its run exits %d\n", s.faults, code)
		return false, nil
	}
	if output, err := exec.CommandContext(ctx, t.Program, "report", "baseline", filepath.Join(t.Dir, s.dir, "0"), "--update", t.baselinePath(s)).CombinedOutput(); err != nil {
		return false, fmt.Errorf("%w: %s", err, output)
	}
	file, err := report.ReadExpectations(t.baselinePath(s))
	t.baselineSizes = append(t.baselineSizes, len(file.Deviations))
	fmt.Fprintf(t.Out, "%s: entries %d", s.faults, len(file.Deviations))
	return true, err
}

// rerunWithOtherSeeds runs s with its baseline under the given number of new seeds, and counts a success if all these runs pass.
func (t *Trial) rerunWithOtherSeeds(ctx context.Context, s faultyReference, seeds uint64) error {
	green := true
	for i := range seeds {
		code, err := t.run(ctx, s, fmt.Sprint(i+1), i+1, "--expectations", t.baselinePath(s))
		if err != nil {
			return err
		}
		green = green && code == 0
		fmt.Fprintf(t.Out, ", seed %d exits %d", t.Seed+i+1, code)
	}
	t.rerunPassRate.add(green)
	return nil
}

func (t *Trial) evaluateBaselineOfFault(ctx context.Context, f *fault.Fault, onlyPair bool) error {
	if onlyPair && len(t.secondFaultsFor(f, "same")) == 0 {
		return nil
	}
	failed, err := t.recordBaseline(ctx, referenceWithFault(f), 0)
	if err != nil || !failed {
		return err
	}
	defer fmt.Fprintln(t.Out)
	if !onlyPair {
		if err = t.rerunWithOtherSeeds(ctx, referenceWithFault(f), 2); err == nil {
			err = t.trySecondFault(ctx, f, "another", &t.otherRequirementCatchRate)
		}
	}
	if err != nil || t.sameRequirementCatchRate.attempts >= t.Pairs {
		return err
	}
	return t.trySecondFault(ctx, f, "same", &t.sameRequirementCatchRate)
}

// secondFaultsFor returns other faults of f's suite, shuffled. If kind is "same", each breaks a MUST that f breaks. Otherwise none does.
func (t *Trial) secondFaultsFor(f *fault.Fault, kind string) []*fault.Fault {
	return slices.DeleteFunc(Shuffled(t.Seed<<16+uint64(len(t.baselineSizes))), func(g *fault.Fault) bool {
		same := slices.ContainsFunc(brokenMusts(g), func(id string) bool { return slices.Contains(brokenMusts(f), id) })
		return g == f || suiteOf(g) != suiteOf(f) || same != (kind == "same")
	})
}

// trySecondFault injects f and a second fault, and runs with only f's failures listed as expected. It counts any nonzero exit code as caught.
func (t *Trial) trySecondFault(ctx context.Context, f *fault.Fault, kind string, caught *successRate) error {
	s := referenceWithFault(f)
	for _, g := range t.secondFaultsFor(f, kind) {
		code, err := t.runUntilFailure(ctx, s.withFault(g), kind, g, t.baselinePath(s))
		if err != nil {
			return err
		}
		if code != report.ExitUsage { // a usage error means that the two faults cannot be combined, so try the next one
			caught.add(code != 0)
			fmt.Fprintf(t.Out, "; with %s (%s requirement) exit %d", g.Name, kind, code)
			break
		}
	}
	return nil
}
