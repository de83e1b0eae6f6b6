// Package readers parses the output of a run with the third-party programs that consume it. It is a separate module, so
// that the program does not depend on them. `.ci/run readers` runs it.
package readers

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/joshdk/go-junit"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/textparse"
)

func readOutputFile(t *testing.T, name string) []byte {
	t.Helper()
	dir := os.Getenv("REPORT")
	if dir == "" {
		t.Fatal("REPORT is not set: run .ci/run readers")
	}
	data, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// countChecks returns the number of checks in report.json, and the number that failed without being known deviations.
func countChecks(t *testing.T) (checks, failing int) {
	t.Helper()
	var r struct {
		Checks  []struct{ Verdict string }
		Summary struct {
			Checks struct{ NonConformant, KnownDeviations int }
		}
	}
	if err := json.Unmarshal(readOutputFile(t, "report.json"), &r); err != nil {
		t.Fatal(err)
	}
	return len(r.Checks), r.Summary.Checks.NonConformant - r.Summary.Checks.KnownDeviations
}

func TestAReaderOfJUnitCountsWhatTheReportCounts(t *testing.T) {
	suites, err := junit.Ingest(readOutputFile(t, "junit_01.xml"))
	if err != nil {
		t.Fatal(err)
	}
	tests, failed, errors := 0, 0, 0
	for _, s := range suites {
		tests, failed, errors = tests+s.Totals.Tests, failed+s.Totals.Failed, errors+s.Totals.Error
	}
	var r struct{ Checks []struct{ Effect string } }
	if err := json.Unmarshal(readOutputFile(t, "report.json"), &r); err != nil {
		t.Fatal(err)
	}
	effects := map[string]int{}
	for _, c := range r.Checks {
		effects[c.Effect]++
	}
	if tests != len(r.Checks) || failed == 0 || failed != effects["non-conformant"] || errors != effects["unknown"] {
		t.Errorf("the reader counts %d tests, %d failed, %d errors; the report has %d checks, with the effects %v", tests, failed, errors, len(r.Checks), effects)
	}
}

func TestPrometheusReadsTheMetrics(t *testing.T) {
	parser := textparse.NewOpenMetricsParser(readOutputFile(t, "metrics.txt"), labels.NewSymbolTable())
	samples, verdicts := 0, 0.0
	for {
		entry, err := parser.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if entry != textparse.EntrySeries {
			continue
		}
		samples++
		var l labels.Labels
		parser.Labels(&l)
		if _, _, value := parser.Series(); strings.HasPrefix(l.Get(labels.MetricName), "conformance_checks") {
			verdicts += value
		}
	}
	checks, _ := countChecks(t)
	if samples < 500 || int(verdicts) != checks {
		t.Errorf("%d samples; they count %v checks, the report %d", samples, verdicts, checks)
	}
}
