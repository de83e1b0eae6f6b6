package main

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

const evidencePath = "docs/reference/evidence.md"

var (
	// scoresTable matches the table that compares this suite with the e2e tests.
	scoresTable = regexp.MustCompile(`(?m)^\| Tests \|.*\n(?:\|.*\n)+`)
	// kindTimes matches the first machine in the tables of `make measure` that has the wall times of --smoke and --quick on kind.
	kindTimes = regexp.MustCompile(`### (.+)\n[^#]*--tier kind --smoke. \| ([^|]+) \|[^#]*--tier kind --quick. \| ([^|]+) \|`)
)

// readmeWithFigures returns the README with the current size of the catalogue, the published results, and the scores and run times of the evidence.
func readmeWithFigures() (string, error) {
	readme, readmeErr := os.ReadFile("README.md")
	evidence, evidenceErr := os.ReadFile(evidencePath)
	results, resultsErr := resultsTable()
	if err := errors.Join(readmeErr, evidenceErr, resultsErr); err != nil {
		return "", err
	}
	scores, times := scoresTable.FindString(string(evidence)), kindTimes.FindStringSubmatch(string(evidence))
	if scores == "" || times == nil {
		return "", fmt.Errorf("%s lacks the scores of the e2e tests, or the times of --smoke and --quick on kind", evidencePath)
	}
	text := string(readme)
	for name, content := range map[string]string{
		"figures": catalogueFigures(),
		"results": "\n" + results + "\n",
		"scores":  "\n" + scores + "\n",
		"times":   fmt.Sprintf("`--smoke` takes %s and `--quick` %s on [a small machine](%s#run-times).\n", times[2], times[3], evidencePath),
	} {
		start, end := "<!-- "+name+": written by make generate -->\n", "<!-- end of "+name+" -->"
		before, rest, _ := strings.Cut(text, start)
		_, after, found := strings.Cut(rest, end)
		if !found {
			return "", fmt.Errorf("README.md has no place for the %s: add %q", name, start+end)
		}
		text = before + start + content + end + after
	}
	return text, nil
}

func catalogueFigures() string {
	return fmt.Sprintf("The specification has **%d requirements**. **%d checks** test %d of them, and the others state why they have no check.\n"+
		"The checks are themselves tested against **%d faults**, deliberate bugs in the reference.\n",
		len(spec.Default().Requirements), len(harness.All()), len(runner.ChecksByRequirement()), len(fault.All()))
}
