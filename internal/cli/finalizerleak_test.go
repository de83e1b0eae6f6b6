package cli

import (
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
)

func TestOnlyTheFinalizerLeakOfItsReleaseIsExcused(t *testing.T) {
	t.Parallel()
	const generated = " --focus alloc-unique-15 --focus alloc-unique-17"
	for args, wantByVersion := range map[string]map[string]int{
		"last-update-leaks" + generated:                          {"v1.37.1": report.ExitNonConformant, "v1.38.0": report.ExitConformant},
		"status-finalizer-keeps" + generated:                     {"v1.38.0": report.ExitNonConformant},
		"last-update-leaks,status-finalizer-keeps" + generated:   {"v1.38.0": report.ExitNonConformant},
		"status-finalizer-keeps --focus alloc-finalizer-keeps-2": {"v1.38.0": report.ExitNonConformant},
		"node-port-freed-early --focus alloc-finalizer-keeps-1":  {"v1.38.0": report.ExitNonConformant},
	} {
		dir := t.TempDir()
		runConformance(t, dir, strings.Fields("run --seed 1 --fault "+args)...)
		var results []result.Result
		for _, c := range openDefaultReport(t, dir).Checks {
			results = append(results, c.Result)
		}
		for version, want := range wantByVersion {
			what := candidate.Description{Implementation: "kubernetes", Version: version}
			known, err := report.CertificateExpectations(&what)
			if err != nil {
				t.Fatal(err)
			}
			if r := report.Build(report.Run{Candidate: what, Expectations: known}, results); r.ExitCode() != want {
				t.Errorf("%s on %s: %s", args, version, r.VerdictLine())
			}
		}
	}
}
