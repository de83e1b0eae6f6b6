// Package failures_test compares the failure messages of a run with golden files, for a sample of faults. Start at TestFailures.
package failures_test

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/catches"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/selfcheck/selftest"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/reference"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	_ "github.com/service-conformance/conformance/suites/allocation"
	_ "github.com/service-conformance/conformance/suites/apischema"
	_ "github.com/service-conformance/conformance/suites/proxy"
)

var showFaultsFlag = flag.String("show", "", "print the output for these comma-separated faults, and compare nothing")

// The output of a failed run must fit on one screen.
const (
	maxLines = 60
	maxWidth = 120
)

// sampleFaults names deliberate bugs of the reference implementation, chosen so that their failure messages cover different formats.
var sampleFaults = []string{
	"band-offset-255", "band-offset-no-minimum", "band-offset-no-maximum", "lower-band-first", "lower-band-kept", "upgrade-from-lower-band",
	"duplicate-accepted", "namesake-shares-address", "protocol-change-frees-node-port", "port-names-repeated", "moved-node-port-kept",
	"type-change-resets-policy", "balancer-timeout-unchecked", "no-affinity", "affinity-never-expires", "affinity-not-with-generate-name",
	"internal-local-ignored", "external-local-falls-back", "external-local-ignored-on-third-port", "third-policy-change-ignored",
}

// faultRun is a fault and the results of the check that catches it.
type faultRun struct {
	*fault.Fault
	run     report.Run
	results []result.Result
}

func runFaults(t *testing.T, trials []*faultRun) {
	t.Helper()
	var turns []runner.Turn
	for _, x := range trials {
		faults, err := fault.Parse(x.Name)
		if err != nil {
			t.Fatal(err)
		}
		candidate, err := reference.New(reference.Options{Faults: faults, Apart: true, Seed: 1})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = candidate.Close(context.Background()) })
		x.run = report.Run{Candidate: candidate.Describe(), Seed: 1}
		only := map[string]bool{}
		for _, name := range checksThatCatch(x.Fault) {
			only[name] = true
		}
		turns = append(turns, runner.Turn{Only: only, Options: runner.Options{Candidate: candidate, RunID: selftest.RunID, Seed: 1, Sink: func(e result.Event) {
			if e.Result != nil {
				x.results = append(x.results, *e.Result)
			}
		}}})
	}
	runner.InTurn(t.Context(), turns)
}

// checksThatCatch returns the keys of the checks that catches.tsv lists for f.
func checksThatCatch(f *fault.Fault) (names []string) {
	for _, item := range durations.Items(runner.Selection{}) {
		if item.ID() == catches.Stored()[catches.Key{Fault: f.Name, Setup: selftest.Reference}].Check {
			names = append(names, item.Key())
		}
	}
	return names
}

// output returns the failure entries that the run prints, and its whole output.
func (x *faultRun) output() (failures, all string) {
	var live, entries, summary strings.Builder
	log, sofar := report.Log{Brief: true}, report.NewLive(x.run)
	for _, result := range x.results {
		log.Write(&live, sofar.Judge(result))
	}
	r := report.Build(x.run, x.results)
	r.WriteReasons(&live, report.Palette{})
	r.WriteFailuresOf(&entries, report.Palette{}, "conformance-report", func(selection []string) string { return "conformance run " + strings.Join(selection, " ") })
	r.WriteSummary(&summary, report.Palette{})
	return entries.String(), live.String() + entries.String() + summary.String()
}

// TestFailures compares the failure messages with testdata/failures.golden. UPDATE_GOLDEN=1 rewrites that file.
func TestFailures(t *testing.T) {
	effort.Sweep(t)
	var trials []*faultRun
	for _, f := range fault.All() {
		if *showFaultsFlag == "" && slices.Contains(sampleFaults, f.Name) || slices.Contains(strings.Split(*showFaultsFlag, ","), f.Name) {
			trials = append(trials, &faultRun{Fault: f})
		}
	}
	if len(trials) == 0 {
		t.Fatal("no such fault; `conformance selftest --list` lists them")
	}
	runFaults(t, trials)
	if *showFaultsFlag != "" {
		for _, x := range trials {
			_, all := x.output()
			fmt.Printf("%s%s: %s (%d lines)\n%s", sectionPrefix, x.Name, x.Description, strings.Count(all, "\n"), all)
		}
		return
	}
	compareWithGolden(t, filepath.Join("testdata", "failures.golden"), trials)
}

// rerunFaultEnvVar is the environment variable that makes TestRerun act as a child process, and names the fault to run.
const rerunFaultEnvVar = "RERUN_FAULT"

// rerunInChild runs the named fault again and returns the output. It needs a child process, because a process can run the checks only once.
func rerunInChild(t *testing.T, name string) (failures, all string) {
	t.Helper()
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestRerun$")
	child.Env = append(os.Environ(), rerunFaultEnvVar+"="+name)
	out, err := child.Output()
	parts := strings.Split(string(out), "\x00")
	if err != nil || len(parts) != 4 {
		t.Fatalf("rerun %s: %v\n%s", name, err, out)
	}
	return parts[1], parts[2]
}

// TestRerun tests rerunInChild, and also serves as its child process.
func TestRerun(t *testing.T) {
	name := os.Getenv(rerunFaultEnvVar)
	if name == "" {
		if failures, _ := rerunInChild(t, "type-change-not-held"); !strings.Contains(failures, "FAILED") {
			t.Errorf("got %q", failures)
		}
		return
	}
	faults := fault.All()
	x := &faultRun{Fault: faults[slices.IndexFunc(faults, func(f *fault.Fault) bool { return f.Name == name })]}
	runFaults(t, []*faultRun{x})
	failures, all := x.output()
	fmt.Print("\x00", failures, "\x00", all, "\x00")
}

const (
	sectionPrefix = "=== "
	maxAttempts   = 4
)

func compareWithGolden(t *testing.T, path string, trials []*faultRun) {
	t.Helper()
	data, _ := os.ReadFile(path) // if the file is missing, every fault differs
	golden, update := map[string]string{}, os.Getenv("UPDATE_GOLDEN") != ""
	for _, section := range strings.Split("\n"+string(data), "\n"+sectionPrefix)[1:] {
		name, text, _ := strings.Cut(section, "\n")
		golden[name] = strings.TrimSpace(text)
	}
	var updated []string
	for _, x := range trials {
		got, all := x.output()
		// Retry a mismatch, because which client or request fails first can vary. A real change of wording mismatches every time.
		for try := 1; try < maxAttempts && golden[x.Name] != "" && !sameFailures(golden[x.Name], got); try++ {
			t.Logf("%s: run %d differs:\n%s", x.Name, try, got)
			got, all = rerunInChild(t, x.Name)
		}
		got = strings.TrimSpace(got)
		if got == "" {
			t.Errorf("%s: no check failed; run make catches", x.Name)
		}
		_, further, _ := strings.Cut(got, "\n\nFAILED ") // later MUST failures are shown in full, and do not count toward the limit
		if n := strings.Count(strings.Replace(all, further, "", 1), "\n"); n > maxLines {
			t.Errorf("%s: %d lines:\n%s", x.Name, n, all)
		}
		for line := range strings.Lines(got) {
			if utf8.RuneCountInString(strings.TrimSuffix(line, "\n")) > maxWidth && !unbreakableLinePattern.MatchString(line) {
				t.Errorf("%s: this line is too long:\n%s", x.Name, line)
			}
		}
		if want := golden[x.Name]; sameFailures(want, got) {
			got = want
		} else if !update {
			t.Errorf("%s: got\n%s\n\nwant\n%s", x.Name, got, want)
		}
		updated = append(updated, sectionPrefix+x.Name+"\n"+got+"\n")
	}
	if update {
		if err := os.WriteFile(path, []byte(strings.Join(updated, "\n")), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if len(golden) != len(trials) {
		t.Errorf("%s has %d faults, want %d", path, len(golden), len(trials))
	}
}

var (
	// unbreakableLinePattern matches a line with a command or a URL, which may exceed maxWidth.
	unbreakableLinePattern = regexp.MustCompile(`^  (Rerun|Script|Source) |<<<`)
	varyingTextPattern     = regexp.MustCompile(`[0-9a-f]*(:[0-9a-f]*){2,}|[0-9a-f]{8}-[0-9a-f-]{27}|\S+\.go:\d+|[0-9]+`)
	actionLinesPattern     = regexp.MustCompile(`(?m)^  Action .*\n( {12}.*\n)*`)
	raceWordsPattern       = regexp.MustCompile(`concurrent|linearizab`)
	wordPattern            = regexp.MustCompile(`[a-zA-Z]+`)
	checkLinePattern       = regexp.MustCompile(`(?m)^  Check +\S+`)
	scenarioLinePattern    = regexp.MustCompile(`(?m)^  Service +s\d+-`)
	moreChecksPattern      = regexp.MustCompile(`failed in \d+ more check`)
	moreFailuresPattern    = regexp.MustCompile(`(?m)^(\d+) more failure.*`)
)

// sameFailures reports whether two outputs describe the same failures. It ignores how many of them are shown in full, which varies with their
// length. Outputs about a race always match, because the outcome of a race varies.
func sameFailures(a, b string) bool {
	if a != "" && b != "" && raceWordsPattern.MatchString(actionLinesPattern.ReplaceAllString(a+b, "")) {
		return true
	}
	as, aTotal := splitFailures(a)
	bs, bTotal := splitFailures(b)
	shown := min(len(as), len(bs))
	return aTotal == bTotal && slices.EqualFunc(as[:shown], bs[:shown], sameWords)
}

// splitFailures returns the failures that output shows in full, and the total number of failures, including those that it only counts.
func splitFailures(output string) (entries []string, total int) {
	if m := moreFailuresPattern.FindStringSubmatch(output); m != nil {
		total, _ = strconv.Atoi(m[1])
	}
	entries = strings.Split("\n"+moreFailuresPattern.ReplaceAllString(output, ""), "\nFAILED ")[1:]
	return entries, total + len(entries)
}

// sameWords reports whether two failure messages use the same set of words. It thus ignores numbers, addresses, the order of backends and line
// breaks. It also ignores the Action lines of a check with concurrent requests. If the two messages show different checks or different generated
// scenarios, which can vary between runs, it compares only the requirement.
func sameWords(a, b string) bool {
	differs := func(in, part *regexp.Regexp) bool {
		return in.MatchString(a) && in.MatchString(b) && part.FindString(a) != part.FindString(b)
	}
	if differs(moreChecksPattern, checkLinePattern) || differs(scenarioLinePattern, scenarioLinePattern) {
		a, b = checkLinePattern.Split(a, 2)[0], checkLinePattern.Split(b, 2)[0]
	}
	gist := func(text string) []string {
		if strings.Contains(a+b, "concurrent") {
			text = actionLinesPattern.ReplaceAllString(text, "")
		}
		words := wordPattern.FindAllString(varyingTextPattern.ReplaceAllString(text, " "), -1)
		slices.Sort(words)
		return slices.Compact(words)
	}
	return slices.Equal(gist(a), gist(b))
}

func TestAlike(t *testing.T) {
	const first, second = "FAILED  a (MUST)\n  Observed  3 of 12 timed out\n", "\nFAILED  b (MUST)\n  Observed  refused\n"
	for other, want := range map[string]bool{
		strings.Replace(first, "3", "7", 1) + second: true,
		first + "\n1 more failure; to see one":       true,
		first + "\n2 more failures; to see one":      false,
		first:                                        false,
		"":                                           false,
		first + strings.Replace(second, "refused", "reset", 1): false,
	} {
		if got := sameFailures(first+second, other); got != want {
			t.Errorf("alike = %v, want %v for\n%s", got, want, other)
		}
	}
}
