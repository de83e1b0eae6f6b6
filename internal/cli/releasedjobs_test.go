package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

// A CI job that passed with a baseline passes again after the upgrade step, and a job with a new bug still fails.
func TestReleasedFocusedJobsKeepTheirExitCodes(t *testing.T) { runReleasedJobs(t, true) }

func TestReleasedWholeJobsKeepTheirExitCodes(t *testing.T) { runReleasedJobs(t, false) }

// runReleasedJobs runs the jobs that have --focus, or the others, which take far longer.
func runReleasedJobs(t *testing.T, focused bool) {
	effort.Sweep(t)
	t.Parallel()
	for _, path := range filesOfPastReleases(t, "jobs.yaml") {
		var jobs []struct {
			Name, Command string
			ExitCode      int
		}
		if err := yaml.UnmarshalStrict([]byte(mustReadFile(t, path)), &jobs); err != nil || len(jobs) == 0 {
			t.Fatalf("%s: %d jobs, error %v", path, len(jobs), err)
		}
		release := filepath.Dir(path)
		for _, job := range jobs {
			if strings.Contains(job.Command, "--focus") != focused {
				continue
			}
			t.Run(filepath.Base(release)+"/"+job.Name, func(t *testing.T) {
				t.Parallel()
				dir, arguments := t.TempDir(), append(strings.Fields(job.Command), "--run-listed") // many focus on the listed checks
				if err := os.CopyFS(dir, os.DirFS(release)); err != nil {
					t.Fatal(err)
				}
				stdout, stderr, code := runConformance(t, dir, arguments...)
				if i := slices.Index(arguments, "--expectations"); job.ExitCode == 0 && code != 0 && i >= 0 {
					expectExit(t, dir, 0, "report baseline conformance-report --update "+arguments[i+1])
					code = exitCodeUnder(t, openDefaultReport(t, dir), filepath.Join(dir, arguments[i+1]))
				}
				if code != job.ExitCode {
					t.Errorf("in %s, `conformance %s` exits %d, but was released with %d\n%s%s", release, job.Command, code, job.ExitCode, stdout, stderr)
				}
			})
		}
	}
}

// exitCodeUnder judges the results of r with another expectations file. A second run would not do: some of the bugs pick their victims by chance.
func exitCodeUnder(t *testing.T, r *report.Report, file string) int {
	t.Helper()
	known, err := report.ReadExpectations(file)
	if err != nil {
		t.Fatal(err)
	}
	var results []result.Result
	for _, c := range r.Checks {
		results = append(results, c.Result)
	}
	return report.Build(report.Run{Candidate: r.Candidate, Seed: r.Seed, Selection: r.Selection, Planned: len(results), Expectations: known}, results).ExitCode()
}

func TestReleasedExpectationsConvertWithTheirReasons(t *testing.T) {
	t.Parallel()
	r, err := bundle.OpenReport("testdata/released/5c52f086/bundle.tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	paths := slices.Concat(filesOfPastReleases(t, "expectations/*"), filesOfPastReleases(t, "baselines/*"))
	for _, path := range paths[:effort.Samples(len(paths))] {
		old, err := report.ReadExpectations(path)
		if err != nil {
			t.Fatal(err)
		}
		text, _, err := report.Baseline(report.BaselineOptions{Name: path, Text: []byte(mustReadFile(t, path))}, r)
		if err != nil {
			t.Fatal(path, err)
		}
		converted, err := report.ParseExpectations(path, text)
		if err != nil {
			t.Fatal(path, err)
		}
		for _, x := range old.Deviations {
			if !slices.ContainsFunc(converted.Deviations, func(y report.Expectation) bool { return x.Reason == y.Reason && x.Expires == y.Expires }) {
				t.Errorf("%s:%d: its reason or date is lost", path, x.Line)
			}
		}
	}
}
