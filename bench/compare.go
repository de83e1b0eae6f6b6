package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
)

// errVerdicts means that the two binaries gave different verdicts, so their times are not comparable.
var errVerdicts = errors.New("the verdicts differ from those of the base")

// compareRuns builds a base commit, runs the named cases with that build and with the binary bin, and prints the ratios of their costs.
func compareRuns(bin, base string, count int, named []string, out io.Writer) error {
	if slices.ContainsFunc(named, func(n string) bool { return find(n).Build }) {
		return fmt.Errorf("%w: builds cannot be compared; use bench runs build", errUsage)
	}
	bin, err := filepath.Abs(bin)
	if err != nil {
		return err
	}
	if _, err := os.Stat(bin); err != nil {
		return fmt.Errorf("%w (run make build)", err)
	}
	dir, err := os.MkdirTemp("", "bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	baseBin, err := buildCommit(base, dir, out)
	if err != nil {
		return err
	}
	var problems []error
	for _, name := range named {
		if err := find(name).compare([2]string{baseBin, bin}, dir, count, out); err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", name, err))
		}
	}
	return errors.Join(problems...)
}

// buildCommit builds the conformance binary of the given commit in dir, without changing the git working tree.
func buildCommit(commit, dir string, out io.Writer) (bin string, err error) {
	said, err := exec.Command("git", "rev-parse", "--verify", "--quiet", "--end-of-options", commit+"^{commit}").Output()
	if err != nil {
		return "", fmt.Errorf("git does not know the commit %q (%w); set BASE to one that this clone has", commit, err)
	}
	hash, archive, source := strings.TrimSpace(string(said)), filepath.Join(dir, "source.tar"), filepath.Join(dir, "source")
	fmt.Fprintf(out, "building %s (%.10s)\n", commit, hash)
	bin = filepath.Join(dir, "conformance")
	for _, step := range [][]string{
		{"git", "-C", "..", "archive", "--prefix=source/", "--output", archive, hash},
		{"tar", "-xf", archive, "-C", dir},
		{"make", "-C", source, "build", "BIN=" + bin},
	} {
		if said, err := exec.Command(step[0], step[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("%s: %w\n%s", strings.Join(step, " "), err, said)
		}
	}
	return bin, nil
}

// compare runs the case count times with each of the two binaries, the base and the new one. The two runs of a pair have the same seed. The binaries
// alternate in going first, so that a drift in the machine's speed favors neither.
func (c *Case) compare(bins [2]string, parent string, count int, out io.Writer) error {
	pairs := make([][2]runCost, count)
	changed := map[string]bool{}
	var verdicts [2]map[string]string
	for i := range pairs {
		for _, side := range []int{i % 2, 1 - i%2} {
			dir, err := os.MkdirTemp(parent, "run-")
			if err != nil {
				return err
			}
			var seed []string
			if c.Judged {
				seed = []string{"--seed", strconv.Itoa(i + 1)}
			}
			s, err := c.runOnce(bins[side], dir, seed...)
			if err == nil && c.Judged {
				verdicts[side], err = readVerdicts(filepath.Join(dir, "report.json"))
			}
			if err != nil {
				return err
			}
			if c.Containers {
				s.cpu = s.machineCPU
			}
			pairs[i][side] = s
		}
		fmt.Fprintf(out, "%s %d/%d: base %.1f s, new %.1f s\n", c.Name, i+1, count, pairs[i][0].wall, pairs[i][1].wall)
		for _, change := range changedVerdicts(verdicts[0], verdicts[1]) {
			changed[change] = true
		}
	}
	writeRatios(out, c.Name, pairs)
	if c.Judged {
		fmt.Fprintf(out, "checks tested: base %d, new %d\n", len(verdicts[0]), len(verdicts[1]))
	}
	if len(changed) > 0 {
		return fmt.Errorf("%w:\n%s", errVerdicts, strings.Join(slices.Sorted(maps.Keys(changed)), "\n"))
	}
	return nil
}

func readVerdicts(path string) (map[string]string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var r struct {
		Checks []struct{ Check, ServiceCIDR, Verdict string }
	}
	if err := json.Unmarshal(text, &r); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	verdicts := map[string]string{}
	for _, c := range r.Checks {
		if c.Verdict != "not judged" && c.Verdict != "not applicable" {
			verdicts[strings.TrimSpace(c.Check+" "+c.ServiceCIDR)] = c.Verdict
		}
	}
	return verdicts, nil
}

func changedVerdicts(base, current map[string]string) (lines []string) {
	for name, was := range base {
		if is, tested := current[name]; tested && is != was {
			lines = append(lines, fmt.Sprintf("%s: %s, was %s", name, is, was))
		}
	}
	return lines
}

// writeRatios prints the medians of both programs, and the median and range of the ratios within the pairs.
func writeRatios(out io.Writer, name string, pairs [][2]runCost) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "%s\tbase\tnew\tnew/base\n", name)
	for _, row := range []struct {
		name string
		of   func(runCost) float64
	}{
		{"wall time, s", func(s runCost) float64 { return s.wall }},
		{"CPU time, s", func(s runCost) float64 { return s.cpu }},
		{"largest process, MiB", func(s runCost) float64 { return s.memory }},
	} {
		var base, current, ratios []float64
		for _, p := range pairs {
			base, current, ratios = append(base, row.of(p[0])), append(current, row.of(p[1])), append(ratios, row.of(p[1])/row.of(p[0]))
		}
		r := spreadOf(ratios)
		fmt.Fprintf(table, "%s\t%.1f\t%.1f\t%.2f (%.2f to %.2f)\n", row.name, median(base), median(current), r.Median, r.Min, r.Max)
	}
	_ = table.Flush() // a write error could not be reported anyway
}
