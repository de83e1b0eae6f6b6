//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
)

// soak fails if a verdict differs between the runs. It shows the evidence of both.
func soak(args []string) error {
	flags := flag.NewFlagSet("soak", flag.ExitOnError)
	n := flags.Int("n", 50, "number of runs")
	each := flags.String("each", "", "a flag and its values, NAME=VALUE,VALUE…: one run with each instead of -n runs")
	under := flags.String("stress", "", "stresses to apply in turn: none, processors, memory, worker, disk, writer")
	seed := flags.Uint64("seed", 1, "seed of the moments of stress")
	_ = flags.Parse(args) // it exits on an error
	chosen, err := parseStresses(*under)
	if err != nil {
		return err
	}
	name, values, varies := strings.Cut(*each, "=")
	if flags.NArg() == 0 || *n < 1 || *each != "" && !varies {
		return errors.New("usage: measure soak [-n N | -each FLAG=VALUE,VALUE…] COMMAND ARG…")
	}
	s := &series{commands: slices.Repeat([][]string{flags.Args()}, *n), stresses: chosen, random: rand.New(rand.NewPCG(*seed, 0))}
	if varies {
		s.commands = nil
		for v := range strings.SplitSeq(values, ",") {
			s.commands = append(s.commands, slices.Concat(flags.Args(), []string{"--" + name, v}))
		}
	}
	differing, err := s.run()
	if err == nil && differing > 0 {
		return errors.New("the verdicts are not stable")
	}
	return err
}

// series is a number of runs, and what was seen in them.
type series struct {
	commands [][]string
	stresses []stress
	random   *rand.Rand

	seen    map[string]map[result.Verdict][]int
	reports []*report.Report
	times   []float64
}

// run runs the commands, one after the other, and returns the number of checks whose verdict was not the same each time.
func (s *series) run() (int, error) {
	n := len(s.commands)
	dir, err := os.MkdirTemp("", "soak-")
	if err != nil {
		return 0, err
	}
	s.seen = map[string]map[result.Verdict][]int{}
	for i, command := range s.commands {
		under := s.stresses[i%len(s.stresses)]
		i++
		r, did, err := s.once(filepath.Join(dir, fmt.Sprint(i)), command, under)
		if err != nil {
			return 0, fmt.Errorf("run %d, stress %s: %w", i, under.name, err)
		}
		s.reports, s.times = append(s.reports, r), append(s.times, r.Seconds)
		for _, c := range r.Checks {
			name := c.DisplayName()
			if s.seen[name] == nil {
				s.seen[name] = map[result.Verdict][]int{}
			}
			s.seen[name][verdictOf(&c)] = append(s.seen[name][verdictOf(&c)], i)
		}
		residue := cmp.Or(r.ResidueLine(), "nobody looked")
		if under.name != "none" && did == "" {
			did = "no occasion"
		}
		fmt.Printf("run %2d  %s  stress %-28s  %5.1f s  %s  (%d conformant, %d non-conformant, %d unknown, %d not judged, %d not applicable checks, %d not run)  residue: %s\n", i,
			r.Started.Format(time.TimeOnly), strings.TrimSuffix(under.name+": "+did, ": "), r.Seconds, r.VerdictLine(), r.Summary.Checks.Conformant, r.Summary.Checks.NonConformant, r.Summary.Checks.Unknown, r.Summary.Checks.NotJudged, r.Summary.Checks.NotApplicable, r.NotRun, residue)
	}
	differing, undecided := 0, 0
	for _, name := range slices.Sorted(maps.Keys(s.seen)) {
		switch verdicts := s.seen[name]; {
		case len(verdicts) == 1 && total(verdicts) == n:
		case len(s.stresses) > 1 && onlyUndecided(verdicts):
			undecided++
		case onlyIntermittent(verdicts) && total(verdicts) == n:
			fmt.Printf("intermittent, as listed: %s%s\n", name, inRuns(verdicts))
		default:
			differing++
			fmt.Printf("differs: %s%s\n", name, inRuns(verdicts))
			s.showBoth(name)
		}
	}
	if differing == 0 {
		_ = os.RemoveAll(dir)
	} else {
		fmt.Printf("the reports are in %s\n", dir)
	}
	slices.Sort(s.times)
	fmt.Printf("%d runs of %d checks, median %.1f s, slowest %.1f s: %d verdicts differ from run to run", n, len(s.seen), s.times[len(s.times)/2], s.times[len(s.times)-1], differing)
	if undecided > 0 {
		fmt.Printf("; %d were not decided in every run, and agree where they were", undecided)
	}
	fmt.Println()
	return differing, nil
}

// inRuns says which verdict was seen in which runs.
func inRuns(verdicts map[result.Verdict][]int) string {
	text := ""
	for _, v := range slices.Sorted(maps.Keys(verdicts)) {
		text += fmt.Sprintf("; %s in %d runs %v", v, len(verdicts[v]), verdicts[v])
	}
	return text
}

// showBoth prints what the check saw in the first run of each verdict.
func (s *series) showBoth(name string) {
	shown := map[result.Verdict]bool{}
	for i, r := range s.reports {
		for k := range r.Checks {
			c := &r.Checks[k]
			if c.DisplayName() != name || shown[verdictOf(c)] {
				continue
			}
			shown[verdictOf(c)] = true
			fmt.Printf("  run %d: %s, %.1f s\n", i+1, verdictOf(c), c.Seconds)
			if c.Failure != nil {
				fmt.Printf("    %s\n", strings.ReplaceAll(strings.TrimSpace(c.Failure.Message), "\n", "\n    "))
			} else if c.Reason != "" {
				fmt.Printf("    %s\n", c.Reason)
			}
			for _, e := range c.Evidence {
				fmt.Printf("    %s: %s\n", e.Name, e.Value)
			}
		}
	}
}

// onlyUndecided reports whether every run that decided the check found the same.
func onlyUndecided(verdicts map[result.Verdict][]int) bool {
	decided := 0
	for v := range verdicts {
		if v != result.Unknown {
			decided++
		}
	}
	return decided <= 1 || decided == 2 && len(verdicts[result.Conformant]) > 0 && len(verdicts[listedIntermittent]) > 0
}

// listedIntermittent is the verdict on a check that fails now and then, as a published list of known deviations says.
const listedIntermittent result.Verdict = "known deviation, intermittent"

func verdictOf(c *report.CheckVerdict) result.Verdict {
	if c.KnownDeviation != nil && c.KnownDeviation.Intermittent {
		return listedIntermittent
	}
	return c.Verdict
}

// onlyIntermittent reports whether a check is conformant but where it fails as listed: then runs need not agree.
func onlyIntermittent(verdicts map[result.Verdict][]int) bool {
	return len(verdicts) == 2 && len(verdicts[result.Conformant]) > 0 && len(verdicts[listedIntermittent]) > 0
}

// once runs a command under stress, and says what that has done.
func (s *series) once(dir string, command []string, under stress) (_ *report.Report, did string, _ error) {
	cmd := exec.Command(command[0], append(slices.Clone(command[1:]), "--report-dir", filepath.Join(dir, "report"))...)
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	if under.prepare != nil {
		restore, err := under.prepare(dir, cmd)
		if err != nil {
			return nil, "", err
		}
		defer func() { did = restore() }()
	}
	if err := cmd.Start(); err != nil {
		return nil, did, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	var beside sync.WaitGroup
	if under.during != nil {
		beside.Go(func() { did = under.during(ctx, cmd, s.random) })
	}
	err := cmd.Wait()
	cancel()
	beside.Wait()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		return nil, did, err
	}
	r, readErr := report.Open(filepath.Join(dir, "report"))
	if readErr != nil {
		return nil, did, fmt.Errorf("%w\n%s", errors.Join(err, readErr), strings.TrimSpace(output.String()))
	}
	return r, did, nil
}

func total(verdicts map[result.Verdict][]int) (n int) {
	for _, runs := range verdicts {
		n += len(runs)
	}
	return n
}
