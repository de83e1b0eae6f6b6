// Package baselines measures how well baselines work: whether they keep the job of an unchanged implementation green, and whether they hide
// other bugs. It runs the conformance binary as a user would. Start at Trial.
package baselines

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// Each set has knownFaults faults, and is tried with secondFaults unrelated ones, one at a time.
const knownFaults, secondFaults = 3, 2

// Trial follows the CI guide with random faults of the reference.
type Trial struct {
	Program string
	// Dir receives the reports and baselines.
	Dir    string
	Random *rand.Rand
	Out    io.Writer

	// Green counts the jobs that exit 0 with the faults of their baseline.
	Green Score
	// Red counts the jobs that exit 1 with a second fault, of those whose second fault fails --quick alone.
	Red Score
}

// Score counts the attempts that ended well.
type Score struct{ Good, Of int }

func (s *Score) add(good bool) {
	s.Of++
	if good {
		s.Good++
	}
}

func (s Score) String() string { return fmt.Sprintf("%d of %d", s.Good, s.Of) }

// Run tries n sets of faults that fail --quick.
func (t *Trial) Run(ctx context.Context, n int) error {
	for draw := 0; t.Green.Of < n; draw++ {
		if draw > 10*(t.Green.Of+2) {
			return errors.New("too few sets of faults fail --quick")
		}
		if err := t.trySet(ctx, filepath.Join(t.Dir, fmt.Sprint("set-", draw)), t.shuffled()[draw%2:]); err != nil {
			return err
		}
	}
	return nil
}

// trySet makes a baseline for the first of the faults from two runs, and runs its job with those faults, and with some of the others added.
func (t *Trial) trySet(ctx context.Context, dir string, faults []*fault.Fault) error {
	known, file := faults[:knownFaults], filepath.Join(dir, "baseline.yaml")
	reports := []string{filepath.Join(dir, "first"), filepath.Join(dir, "second")}
	for i, to := range reports {
		if code, err := t.quick(ctx, to, known); err != nil || i == 0 && code != report.ExitNonConformant {
			return err
		}
	}
	if code, err := t.command(ctx, append([]string{"report", "baseline", "--update", file}, reports...)...); err != nil || code != 0 {
		return errors.Join(err, fmt.Errorf("no baseline for %s", dir))
	}
	code, err := t.quick(ctx, filepath.Join(dir, "job"), known, "--expectations", file)
	if err != nil {
		return err
	}
	t.Green.add(code == report.ExitConformant)
	fmt.Fprintf(t.Out, "%s %s: the job exits %d\n", filepath.Base(dir), namesOf(known), code)
	goal := t.Red.Of + secondFaults
	for _, second := range faults[knownFaults:] {
		if err == nil && t.Red.Of < goal && code == report.ExitConformant && !isRelated(second, known) {
			err = t.trySecond(ctx, filepath.Join(dir, second.Name), file, known, second)
		}
	}
	return err
}

func (t *Trial) trySecond(ctx context.Context, dir, file string, known []*fault.Fault, second *fault.Fault) error {
	code, err := t.quick(ctx, dir, append(slices.Clip(known), second), "--expectations", file, "--fail-fast")
	if err != nil || code == report.ExitUsage { // two of the faults change the same rule
		return err
	}
	if code != report.ExitNonConformant {
		if alone, err := t.quick(ctx, dir+"-alone", []*fault.Fault{second}, "--fail-fast"); err != nil || alone != report.ExitNonConformant {
			fmt.Fprintf(t.Out, "  with %s: not counted, because --quick misses it alone\n", second.Name)
			return err
		}
	}
	t.Red.add(code == report.ExitNonConformant)
	fmt.Fprintf(t.Out, "  with %s: exit %d\n", second.Name, code)
	return nil
}

func isRelated(f *fault.Fault, others []*fault.Fault) bool {
	return slices.ContainsFunc(others, func(g *fault.Fault) bool {
		return slices.ContainsFunc(f.Breaks, func(id spec.ID) bool { return slices.Contains(g.Breaks, id) })
	})
}

// shuffled returns faults that break a MUST and need no --slow, in random order, alternating between traffic and other faults.
func (t *Trial) shuffled() (all []*fault.Fault) {
	var traffic, others []*fault.Fault
	faults := fault.All()
	for _, i := range t.Random.Perm(len(faults)) {
		f := faults[i]
		switch k := slices.IndexFunc(f.Breaks, func(id spec.ID) bool { return spec.Default().Get(id).Level == spec.Must }); {
		case f.Slow || k < 0:
		case spec.Default().Get(f.Breaks[k]).Area == spec.Proxy:
			traffic = append(traffic, f)
		default:
			others = append(others, f)
		}
	}
	for i := range min(len(traffic), len(others)) {
		all = append(all, traffic[i], others[i])
	}
	return all
}

func namesOf(faults []*fault.Fault) string {
	var names []string
	for _, f := range faults {
		names = append(names, f.Name)
	}
	return strings.Join(names, ",")
}

// quick runs --quick on the reference with the faults. The run and the reference each get a new seed, as a real proxy repeats no choice.
func (t *Trial) quick(ctx context.Context, dir string, faults []*fault.Fault, flags ...string) (int, error) {
	seed := func() string { return fmt.Sprint(1 + t.Random.IntN(1_000_000)) }
	arguments := []string{"run", "--quick", "--fault", namesOf(faults), "--report-dir", dir, "--seed", seed(), "--reference-seed", seed()}
	return t.command(ctx, append(arguments, flags...)...)
}

// command runs the binary and returns its exit code. An internal error or a signal is an error.
func (t *Trial) command(ctx context.Context, arguments ...string) (int, error) {
	cmd := exec.CommandContext(ctx, t.Program, arguments...)
	output, err := cmd.CombinedOutput()
	if code := cmd.ProcessState.ExitCode(); code >= 0 && code <= report.ExitUsage {
		return code, ctx.Err()
	}
	return 0, fmt.Errorf("%s: %w: %s", arguments, err, output)
}
