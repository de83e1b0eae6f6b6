// Package baselines measures whether an expectations file generated from one run covers the same bug under other seeds, and no other
// bug. Start at Trial.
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

// Trial runs the program as a user would. Known deviations change what generated checks do, so results cannot be reused between runs.
type Trial struct {
	Program string
	// Dir receives the reports and baselines.
	Dir  string
	Seed uint64
	// Pairs is the number of faults that also get a second fault of the same requirement.
	Pairs int
	// Quick adds --quick to every run.
	Quick bool
	// Unreached are traffic faults that cannot affect such a run, and so are skipped.
	Unreached map[*fault.Fault]bool
	Out       io.Writer

	// entries has the number of entries in each baseline.
	entries                                   []int
	stable, otherRequirement, sameRequirement tally
}

type tally struct{ good, of int }

func (t *tally) add(good bool) {
	t.of++
	if good {
		t.good++
	}
}

func (t tally) String() string { return fmt.Sprintf("%d of %d", t.good, t.of) }

func (t tally) atLeast(percent int) bool { return 100*t.good >= percent*t.of }

var errNoFailure = errors.New("no fault failed a MUST")

// subject is a reference with some faults, the suite that tests it, and the directory of its reports.
type subject struct{ dir, suite, faults string }

func subjectOf(f *fault.Fault) subject { return subject{f.Name, suiteOf(f), f.Name} }

func (s subject) with(f *fault.Fault) subject {
	return subject{s.dir, s.suite, s.faults + "," + f.Name}
}

// Shuffled returns the faults that break a MUST without --slow, in random order, alternating between traffic faults and the others.
func Shuffled(seed uint64) (all []*fault.Fault) {
	var kinds [2][]*fault.Fault
	faults := fault.All()
	for _, i := range rand.New(rand.NewPCG(seed, 0)).Perm(len(faults)) {
		switch f := faults[i]; {
		case f.Slow || len(musts(f)) == 0:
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

func musts(f *fault.Fault) (ids []string) {
	for _, id := range f.Breaks {
		if isMust(id) {
			ids = append(ids, string(id))
		}
	}
	return ids
}

func suiteOf(f *fault.Fault) string {
	prefix, _, _ := strings.Cut(cmp.Or(cmp.Or(musts(f)...), string(f.Breaks[0])), "-")
	return map[string]string{"proxy": "proxy", "alloc": "allocation", "api": "apischema"}[prefix]
}

// Run tries single faults until n have failed their suite, and reports whether the baselines met the thresholds. If n
// is 0, it tries only the pairs.
func (t *Trial) Run(ctx context.Context, faults []*fault.Fault, n int) (ok bool, err error) {
	for _, f := range faults {
		if n > 0 && len(t.entries) == n || n == 0 && t.sameRequirement.of >= t.Pairs {
			break
		}
		if err := t.try(ctx, f, n == 0); err != nil {
			return false, fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	if len(t.entries) == 0 {
		return false, errNoFailure
	}
	median := t.printEntries()
	fmt.Fprintf(t.Out, "red with a fault of the same requirement: %s\n", t.sameRequirement)
	if n == 0 {
		return t.sameRequirement.atLeast(90), nil
	}
	fmt.Fprintf(t.Out, "red with a fault of another requirement: %s\ngreen on two other seeds: %s\n", t.otherRequirement, t.stable)
	return t.stable.atLeast(99) && median <= 3 && t.otherRequirement.atLeast(100), nil
}

func (t *Trial) printEntries() (median int) {
	median = slices.Sorted(slices.Values(t.entries))[len(t.entries)/2]
	fmt.Fprintf(t.Out, "\nentries: median %d, most %d\n", median, slices.Max(t.entries))
	return median
}

// run runs the program with t.Seed+seed, saves the report under name, and returns the exit code.
func (t *Trial) run(ctx context.Context, s subject, name string, seed uint64, flags ...string) (int, error) {
	return t.runWith(ctx, s, name, append([]string{fmt.Sprint("--quick=", t.Quick), "--seed", fmt.Sprint(t.Seed + seed)}, flags...))
}

// runWith is like run, but passes no seed. A subject without a suite runs all suites.
func (t *Trial) runWith(ctx context.Context, s subject, name string, flags []string) (int, error) {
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

// runUntilRed runs with an expectations file until the first failure. It first tries the checks of f's requirements
// that do no diagnosis, because they are fastest. Only the full selection can show that a run passes.
func (t *Trial) runUntilRed(ctx context.Context, s subject, name string, f *fault.Fault, file string) (int, error) {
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

func (t *Trial) failsAlone(ctx context.Context, f *fault.Fault) (bool, error) {
	code, err := t.runUntilRed(ctx, subjectOf(f), "alone", f, "none")
	return code == report.ExitNonConformant, err
}

func (t *Trial) baseline(s subject) string { return filepath.Join(t.Dir, s.dir, "baseline.yaml") }

// record does a first run and, if it fails, writes its baseline.
func (t *Trial) record(ctx context.Context, s subject, seed uint64) (failed bool, err error) {
	if code, err := t.run(ctx, s, "0", seed); err != nil {
		return false, err
	} else if code != report.ExitNonConformant {
		fmt.Fprintf(t.Out, "%s: left out, because its run exits %d\n", s.faults, code)
		return false, nil
	}
	if output, err := exec.CommandContext(ctx, t.Program, "report", "baseline", filepath.Join(t.Dir, s.dir, "0"), "--update", t.baseline(s)).CombinedOutput(); err != nil {
		return false, fmt.Errorf("%w: %s", err, output)
	}
	file, err := report.ReadExpectations(t.baseline(s))
	t.entries = append(t.entries, len(file.Deviations))
	fmt.Fprintf(t.Out, "%s: entries %d", s.faults, len(file.Deviations))
	return true, err
}

// repeat runs with the baseline under other seeds, and tallies whether all runs pass.
func (t *Trial) repeat(ctx context.Context, s subject, seeds uint64) error {
	green := true
	for i := range seeds {
		code, err := t.run(ctx, s, fmt.Sprint(i+1), i+1, "--expectations", t.baseline(s))
		if err != nil {
			return err
		}
		green = green && code == 0
		fmt.Fprintf(t.Out, ", seed %d exits %d", t.Seed+i+1, code)
	}
	t.stable.add(green)
	return nil
}

func (t *Trial) try(ctx context.Context, f *fault.Fault, onlyPair bool) error {
	if onlyPair && len(t.partners(f, "same")) == 0 {
		return nil
	}
	failed, err := t.record(ctx, subjectOf(f), 0)
	if err != nil || !failed {
		return err
	}
	defer fmt.Fprintln(t.Out)
	if !onlyPair {
		if err = t.repeat(ctx, subjectOf(f), 2); err == nil {
			err = t.addSecond(ctx, f, "another", &t.otherRequirement)
		}
	}
	if err != nil || t.sameRequirement.of >= t.Pairs {
		return err
	}
	return t.addSecond(ctx, f, "same", &t.sameRequirement)
}

// partners returns the other faults of the "same" or "another" requirement, in random order.
func (t *Trial) partners(f *fault.Fault, kind string) []*fault.Fault {
	return slices.DeleteFunc(Shuffled(t.Seed<<16+uint64(len(t.entries))), func(g *fault.Fault) bool {
		same := slices.ContainsFunc(musts(g), func(id string) bool { return slices.Contains(musts(f), id) })
		return g == f || suiteOf(g) != suiteOf(f) || same != (kind == "same")
	})
}

// addSecond runs a fault together with a partner, under the baseline of the first.
func (t *Trial) addSecond(ctx context.Context, f *fault.Fault, kind string, red *tally) error {
	s := subjectOf(f)
	for _, g := range t.partners(f, kind) {
		code, err := t.runUntilRed(ctx, s.with(g), kind, g, t.baseline(s))
		if err != nil {
			return err
		}
		if code != report.ExitUsage { // a usage error means that both faults change the same rule
			red.add(code != 0)
			fmt.Fprintf(t.Out, "; with %s (%s requirement) exit %d", g.Name, kind, code)
			break
		}
	}
	return nil
}
