// Package baselines measures how well baselines work: whether they keep the jobs of an unchanged implementation green, and whether they hide
// other bugs. It runs the conformance binary as a user would. Start at Trial.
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

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// Trial holds what all measurements share.
type Trial struct {
	Program string
	// Dir receives the reports and baselines.
	Dir  string
	Seed uint64
	// Flags are added to every run that does not choose its own depth.
	Flags []string
	Out   io.Writer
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

var errNoFailure = errors.New("too few faults failed a MUST")

// Shuffled returns the faults that break a MUST and need no --slow, in random order, alternating between traffic and other faults.
func Shuffled(seed uint64) (all []*fault.Fault) {
	var traffic, others []*fault.Fault
	faults := fault.All()
	for _, i := range rand.New(rand.NewPCG(seed, 0)).Perm(len(faults)) {
		switch f := faults[i]; {
		case f.Slow || len(brokenMusts(f)) == 0:
		case suiteOf(f) == spec.Proxy:
			traffic = append(traffic, f)
		default:
			others = append(others, f)
		}
	}
	for i := range max(len(traffic), len(others)) {
		all = slices.Concat(all, traffic[min(i, len(traffic)):min(i+1, len(traffic))], others[min(i, len(others)):min(i+1, len(others))])
	}
	return all
}

func brokenMusts(f *fault.Fault) []spec.ID {
	return slices.DeleteFunc(slices.Clone(f.Breaks), func(id spec.ID) bool { return spec.Default().Get(id).Level != spec.Must })
}

func suiteOf(f *fault.Fault) spec.Area {
	return spec.Default().Get(cmp.Or(cmp.Or(brokenMusts(f)...), f.Breaks[0])).Area
}

func namesOf(faults ...*fault.Fault) string {
	var names []string
	for _, f := range faults {
		names = append(names, f.Name)
	}
	return strings.Join(names, ",")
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

// run tests the reference with the faults, and saves the report in the subdirectory dir.
func (t *Trial) run(ctx context.Context, faults, dir string, flags ...string) (int, error) {
	return t.command(ctx, append([]string{"run", "--fault", faults, "--report-dir", filepath.Join(t.Dir, dir)}, flags...)...)
}

// baseline makes a baseline from the given number of runs with one seed, and returns its path. That is empty if no MUST failed.
func (t *Trial) baseline(ctx context.Context, faults, dir string, runs int, flags ...string) (string, error) {
	path := filepath.Join(t.Dir, dir, "baseline.yaml")
	arguments := []string{"report", "baseline", "--update", path}
	for i := range runs {
		name := filepath.Join(dir, fmt.Sprint(i))
		code, err := t.run(ctx, faults, name, slices.Concat(flags, []string{"--seed", fmt.Sprint(t.Seed)})...)
		if err != nil || i == 0 && code != report.ExitNonConformant {
			return "", err
		}
		arguments = append(arguments, filepath.Join(t.Dir, name))
	}
	code, err := t.command(ctx, arguments...)
	if err == nil && code != 0 {
		err = fmt.Errorf("%s exits %d", arguments, code)
	}
	return path, err
}

// Jobs follows the CI guide with n random sets of three faults. It makes a baseline from two full runs, and counts the sets with which
// --smoke, --quick and a full run all exit 0.
func (t *Trial) Jobs(ctx context.Context, n int) (green Score, err error) {
	for draw := uint64(0); green.Of < n; draw++ {
		if int(draw) > 10*(green.Of+2) {
			return green, errNoFailure
		}
		faults, dir := namesOf(Shuffled(t.Seed<<16 + draw)[draw%2:][:3]...), fmt.Sprint("set-", draw) // sets have two traffic faults and one in turn
		file, err := t.baseline(ctx, faults, dir, 2)
		if err != nil {
			return green, err
		} else if file == "" {
			continue
		}
		var codes [3]int
		for i, job := range []string{"smoke", "quick", "full"} {
			if codes[i], err = t.run(ctx, faults, filepath.Join(dir, job), "--expectations", file, fmt.Sprint("--smoke=", i == 0), fmt.Sprint("--quick=", i == 1)); err != nil {
				return green, err
			}
		}
		green.add(codes == [3]int{})
		fmt.Fprintf(t.Out, "%s %s: --smoke, --quick and the full run exit %v\n", dir, faults, codes)
	}
	return green, nil
}

// Pairs makes the baseline of one fault, and adds a second that breaks the same MUST. It prints how many of n such jobs do not exit 0.
// The score counts those, and the jobs in which the second fault fails a MUST in no further check, which a list of checks cannot always tell apart.
func (t *Trial) Pairs(ctx context.Context, n int) (score Score, err error) {
	var red Score
	for i, first := range Shuffled(t.Seed) {
		others := slices.DeleteFunc(Shuffled(t.Seed<<16+uint64(i)), func(g *fault.Fault) bool {
			_, err := fault.Parse(first.Name, g.Name)
			return g == first || err != nil || suiteOf(g) != suiteOf(first) ||
				!slices.ContainsFunc(brokenMusts(g), func(id spec.ID) bool { return slices.Contains(first.Breaks, id) })
		})
		if len(others) == 0 {
			continue
		}
		flags := append([]string{"--suite", string(suiteOf(first))}, t.Flags...)
		file, err := t.baseline(ctx, first.Name, first.Name, 1, flags...)
		if err != nil {
			return score, err
		} else if file == "" {
			continue
		}
		both := namesOf(first, others[0])
		code, err := t.run(ctx, both, filepath.Join(first.Name, "pair"), append(flags, "--expectations", file, "--fail-fast")...)
		if err != nil {
			return score, err
		} else if code == report.ExitUsage { // the two faults change the same rule
			continue
		}
		fmt.Fprintf(t.Out, "%s --suite %s: exit %d\n", both, suiteOf(first), code)
		further, err := failsFurtherChecks(filepath.Join(t.Dir, first.Name, "0"), filepath.Join(t.Dir, first.Name, "pair"))
		if err != nil {
			return score, err
		}
		red.add(code != report.ExitConformant)
		if score.add(code != report.ExitConformant || !further); score.Of == n {
			fmt.Fprintln(t.Out, "red with the second fault:", red)
			return score, nil
		}
	}
	return score, errNoFailure
}

// failsFurtherChecks reports whether a check fails a MUST in the second report and none in the first, whatever their known deviations accept.
func failsFurtherChecks(first, second string) (bool, error) {
	failed := map[string]bool{}
	for _, dir := range []string{first, second} {
		r, err := report.Open(dir)
		if err != nil {
			return false, err
		}
		for i := range r.Checks {
			c := &r.Checks[i]
			if !failed[c.Check] && slices.ContainsFunc(c.Outcomes, func(o verdict.Outcome) bool {
				return o.State == verdict.Violated && spec.Default().Get(o.Requirement).Level == spec.Must
			}) {
				if dir == second {
					return true, nil
				}
				failed[c.Check] = true
			}
		}
	}
	return false, nil
}

// Hidden prints the traffic faults that an expectations file hides. Of the faults that fail a run without the file, it counts those that fail with it.
func (t *Trial) Hidden(ctx context.Context, file string, faults []*fault.Fault) (red Score, err error) {
	for _, f := range faults {
		if suiteOf(f) != spec.Proxy {
			continue
		}
		fails := func(expectations string) (bool, error) {
			code, err := t.run(ctx, f.Name, f.Name, slices.Concat(t.Flags, []string{"--suite", "proxy", "--fail-fast", "--expectations", expectations})...)
			return code == report.ExitNonConformant, err
		}
		with, err := fails(file)
		without := with
		if err == nil && !with {
			without, err = fails("none")
		}
		if err != nil {
			return red, err
		}
		if without {
			red.add(with)
		}
		if without && !with {
			fmt.Fprintln(t.Out, "hidden:", f.Name)
		}
	}
	return red, nil
}
