// Package baselines measures whether the baseline of one run holds for the same bug under other seeds, and for no other bug.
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

	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
)

// Trial runs the program as a user would. A known deviation changes what a generated check does, so every run is a real one.
type Trial struct {
	Program string
	// Dir receives the reports and baselines.
	Dir  string
	Seed uint64
	// Pairs is the number of faults that also get a second fault of the same requirement.
	Pairs int
	Out   io.Writer

	// entries has the size of each baseline.
	entries                                   []int
	stable, otherRequirement, sameRequirement tally
}

type tally struct{ good, of int }

func (t *tally) add(good bool) {
	if t.of++; good {
		t.good++
	}
}

// Shuffled returns the faults that break a MUST without --slow, in random order, with every other one in traffic.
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
		if spec.Default().Get(id).Level == spec.Must {
			ids = append(ids, string(id))
		}
	}
	return ids
}

func suiteOf(f *fault.Fault) string {
	prefix, _, _ := strings.Cut(cmp.Or(cmp.Or(musts(f)...), string(f.Breaks[0])), "-")
	return map[string]string{"proxy": "proxy", "alloc": "allocation", "api": "apischema"}[prefix]
}

// Run tries faults until n have failed their suite, and reports whether the baselines were good enough.
func (t *Trial) Run(ctx context.Context, faults []*fault.Fault, n int) (ok bool, err error) {
	for _, f := range faults {
		if len(t.entries) == n {
			break
		}
		if err := t.try(ctx, f); err != nil {
			return false, fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	if len(t.entries) == 0 {
		return false, errors.New("no fault failed a MUST")
	}
	slices.Sort(t.entries)
	median := t.entries[len(t.entries)/2]
	fmt.Fprintf(t.Out, "\ngreen on two other seeds: %d of %d\nentries: median %d, most %d\n", t.stable.good, t.stable.of, median, slices.Max(t.entries))
	fmt.Fprintf(t.Out, "red with a fault of another requirement: %d of %d\n", t.otherRequirement.good, t.otherRequirement.of)
	fmt.Fprintf(t.Out, "red with a fault of the same requirement: %d of %d\n", t.sameRequirement.good, t.sameRequirement.of)
	return 100*t.stable.good >= 99*t.stable.of && median <= 3 && t.otherRequirement.good == t.otherRequirement.of, nil
}

// run returns the exit code of a run of a fault's suite, whose report it keeps under a name.
func (t *Trial) run(ctx context.Context, f *fault.Fault, name string, seed uint64, flags ...string) (int, error) {
	cmd := exec.CommandContext(ctx, t.Program, append([]string{
		"run", "--suite", suiteOf(f), "--seed", fmt.Sprint(t.Seed + seed), "--report-dir", filepath.Join(t.Dir, f.Name, name),
	}, flags...)...)
	output, err := cmd.CombinedOutput()
	if code := cmd.ProcessState.ExitCode(); code >= 0 && code <= report.ExitUsage {
		return code, ctx.Err()
	}
	return 0, fmt.Errorf("%w: %s", err, output)
}

func (t *Trial) baseline(f *fault.Fault) string { return filepath.Join(t.Dir, f.Name, "baseline.yaml") }

func (t *Trial) try(ctx context.Context, f *fault.Fault) error {
	if code, err := t.run(ctx, f, "0", 0, "--fault", f.Name); err != nil {
		return err
	} else if code != report.ExitNonConformant {
		fmt.Fprintf(t.Out, "%s: left out, because its run exits %d\n", f.Name, code)
		return nil
	}
	if output, err := exec.CommandContext(ctx, t.Program, "report", "baseline", filepath.Join(t.Dir, f.Name, "0"), "--update", t.baseline(f)).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, output)
	}
	file, err := report.ReadExpectations(t.baseline(f))
	var codes [2]int
	for i := uint64(0); i < 2 && err == nil; i++ {
		codes[i], err = t.run(ctx, f, fmt.Sprint(i+1), i+1, "--fault", f.Name, "--expectations", t.baseline(f))
	}
	if err != nil {
		return err
	}
	t.entries = append(t.entries, len(file.Deviations))
	t.stable.add(codes == [2]int{})
	fmt.Fprintf(t.Out, "%s: entries %d, other seeds exit %d and %d", f.Name, len(file.Deviations), codes[0], codes[1])
	defer fmt.Fprintln(t.Out)
	if err := t.addSecond(ctx, f, "another", &t.otherRequirement); err != nil || t.sameRequirement.of >= t.Pairs {
		return err
	}
	return t.addSecond(ctx, f, "same", &t.sameRequirement)
}

// addSecond runs a fault together with one of the "same" or "another" requirement, under the baseline of the first.
func (t *Trial) addSecond(ctx context.Context, f *fault.Fault, kind string, red *tally) error {
	for _, g := range Shuffled(t.Seed<<16 + uint64(len(t.entries))) {
		same := slices.ContainsFunc(musts(g), func(id string) bool { return slices.Contains(musts(f), id) })
		if g == f || suiteOf(g) != suiteOf(f) || same != (kind == "same") {
			continue
		}
		both := []string{"--fault", f.Name + "," + g.Name, "--expectations", t.baseline(f), "--fail-fast"}
		code, err := t.run(ctx, f, kind, 1, append([]string{"--focus", strings.Join(musts(g), ",")}, both...)...)
		if err == nil && code == 0 {
			code, err = t.run(ctx, f, kind, 1, both...)
		}
		if err != nil {
			return err
		}
		if code != report.ExitUsage { // which says that the two change the same rule
			red.add(code != 0)
			fmt.Fprintf(t.Out, "; with %s (%s requirement) exit %d", g.Name, kind, code)
			break
		}
	}
	return nil
}
