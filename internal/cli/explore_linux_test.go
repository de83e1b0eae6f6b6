package cli

import (
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/onsi/gomega"

	"github.com/service-conformance/conformance/internal/report"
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
