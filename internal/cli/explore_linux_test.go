package cli

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/onsi/gomega"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

// The first file of a finding is written before its history is shrunk. With one worker for all searches, that of writes might never start.
func TestAStoppedSearchKeepsItsFinding(t *testing.T) {
	t.Parallel()
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		r := startSignaledRun(t, "run", "--explore", "1000h", "--parallel", "1", "--seed", "1", "--fault", "node-port-leaks")
		gomega.NewWithT(t).Eventually(filepath.Glob).WithArguments(r.reportDir() + "/findings/*.json").WithTimeout(time.Minute).WithPolling(time.Millisecond).ShouldNot(gomega.BeEmpty())
		r.signalAndWait(signal)
		kept, err := report.Open(r.reportDir())
		if err != nil {
			t.Fatal(err)
		}
		if kept.ExitCode() != report.ExitNonConformant || !slices.ContainsFunc(kept.Checks, func(c report.CheckVerdict) bool {
			return c.Search != nil && c.Search.Histories > 0 && len(c.Search.Findings) > 0
		}) {
			t.Errorf("%s: exit code %d, or no finding:\n%s", signal, kept.ExitCode(), &r.printedText)
		}
	}
}

// The workers of the reference are killed at once, so the report has only what they have sent before.
func TestEveryStoppedSearchReportsItsCounts(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	r := startSignaledRun(t, "run", "--explore", "1000h", "--seed", "1")
	r.awaitProcesses(4)
	// A first round needs much less work than this. The times in /proc/PID/stat are in hundredths of a second.
	const userTimeField, enoughWork = 13, 300
	for _, process := range r.processes() {
		gomega.NewWithT(t).Eventually(func() (int, error) {
			return strconv.Atoi(strings.Fields(mustReadFile(t, process+"/stat"))[userTimeField])
		}).WithTimeout(5 * time.Minute).WithPolling(100 * time.Millisecond).Should(gomega.BeNumerically(">", enoughWork))
	}
	r.signalAndWait(syscall.SIGTERM)
	kept, err := report.Open(r.reportDir())
	if err != nil {
		t.Fatal(err)
	}
	if len(kept.Checks) != 4 || slices.ContainsFunc(kept.Checks, func(c report.CheckVerdict) bool { return c.Search == nil || c.Search.Histories == 0 }) {
		t.Errorf("a search has no counts:\n%s", &r.printedText)
	}
}
