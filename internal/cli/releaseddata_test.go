package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

// filesOfPastReleases returns the files that match pattern in each release's directory under testdata/released. Those files are never edited.
func filesOfPastReleases(t *testing.T, pattern string) []string {
	t.Helper()
	paths, _ := filepath.Glob("testdata/released/*/" + pattern)
	if len(paths) == 0 {
		t.Fatalf("no release has %s", pattern)
	}
	return paths
}

func TestReleasedUserFilesOpen(t *testing.T) {
	for pattern, open := range map[string]func(string) error{
		"implementation/*": func(path string) error { _, err := readImplementation(path); return err },
		"expectations/*":   func(path string) error { _, err := report.ReadExpectations(path); return err },
		"outside/*":        func(path string) error { _, err := cluster.ReadOutside(path); return err },
		"kind/*":           func(path string) error { _, err := kindcluster.ReadFile(path); return err },
	} {
		for _, path := range filesOfPastReleases(t, pattern) {
			if err := open(path); err != nil {
				t.Errorf("%s: %v", path, err)
			}
		}
	}
}

func TestReleasedConfigFilesOpen(t *testing.T) {
	for _, path := range filesOfPastReleases(t, "config/*") {
		f := newRunFlags(&cobra.Command{})
		f.configFile = path
		if err := f.readConfig(); err != nil || f.Tier == tierReference {
			t.Errorf("%s: tier %s, error %v", path, f.Tier, err)
		}
	}
}

func TestReleasedBundlesAndReportsOpen(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for _, path := range filesOfPastReleases(t, "bundle.tar.gz") {
		t.Run(filepath.Base(filepath.Dir(path)), func(t *testing.T) {
			dir := t.TempDir()
			mustWriteFile(t, filepath.Join(dir, "b.tar.gz"), mustReadFile(t, path))
			expectExit(t, dir, 0, "report verify b.tar.gz")
			files, err := bundle.Open(path)
			if err != nil {
				t.Fatal(err)
			}
			for _, name := range []string{report.JSONFile, report.JUnitFile, report.HTMLFile, report.MarkdownFile, report.YAMLFile} {
				mustWriteFile(t, filepath.Join(dir, "out", name), string(files[name]))
			}
			// A new run can reuse a report directory that the old release wrote, and keeps the old report.
			expectExit(t, dir, 0, "run --report-dir out"+focusOneCheckFlag)
			expectExit(t, dir, 0, "report render out/previous --to rendered")
			expectLosslessRoundTrip(t, filepath.Join(dir, "out", report.PreviousFolder), files[report.JSONFile])
		})
	}
}

// These reports cover fields that a bundle cannot have: a selection of checks, and a user's known deviations.
func TestReleasedReportsOfJobsOpen(t *testing.T) {
	for _, path := range filesOfPastReleases(t, report.JSONFile) {
		expectLosslessRoundTrip(t, path, []byte(mustReadFile(t, path)))
	}
}

func expectLosslessRoundTrip(t *testing.T, path string, original []byte) {
	t.Helper()
	r, err := report.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	var stored, opened any
	again, err := json.Marshal(r)
	if err := errors.Join(err, json.Unmarshal(original, &stored), json.Unmarshal(again, &opened)); err != nil {
		t.Fatal(err)
	}
	if lost := findLostValues("", stored, opened); len(lost) > 0 {
		t.Errorf("%d values were lost or changed: %q", len(lost), lost[:min(len(lost), 10)])
	}
}

func findLostValues(at string, stored, opened any) (lost []string) {
	switch stored := stored.(type) {
	case map[string]any:
		fields, _ := opened.(map[string]any)
		for key, value := range stored {
			if key != "blocked" || value != 0.0 { // that count is omitted if it is zero
				lost = append(lost, findLostValues(at+"."+key, value, fields[key])...)
			}
		}
	case []any:
		items, _ := opened.([]any)
		if len(items) != len(stored) {
			return []string{at}
		}
		for i := range stored {
			lost = append(lost, findLostValues(fmt.Sprintf("%s[%d]", at, i), stored[i], items[i])...)
		}
	default:
		if name, _ := stored.(string); stored != opened && catalogues.CurrentNames()[name] != opened { // a check gets its current title
			return []string{fmt.Sprintf("%s: %v became %v", at, stored, opened)}
		}
	}
	return lost
}

// Every bundle that was ever published in reports/ stays valid.
func TestReleasedBundlesOfTheGitHistoryVerify(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	if _, err := os.Stat("../../.git"); err != nil {
		t.Skip("this is no git checkout:", err)
	}
	changes, err := exec.CommandContext(t.Context(), "git", "log", "--format=", "--raw", "--no-abbrev", "--no-renames", "--diff-filter=AM",
		"--", ":/reports/*.tar.gz").Output()
	if err != nil {
		t.Fatal("git log:", err)
	}
	seen := map[string]bool{}
	for line := range strings.Lines(string(changes)) {
		fields := strings.Fields(line) // modes, blobs, status and path
		if len(fields) < 6 || seen[fields[3]] {
			continue
		}
		seen[fields[3]] = true
		data, err := exec.CommandContext(t.Context(), "git", "cat-file", "blob", fields[3]).Output()
		if err != nil {
			t.Fatal(err)
		}
		dir := t.TempDir()
		mustWriteFile(t, filepath.Join(dir, "b.tar.gz"), string(data))
		if stdout, stderr, code := runConformance(t, dir, "report", "verify", "b.tar.gz"); code != 0 {
			t.Errorf("%s, blob %s: exit code %d\n%s%s", fields[5], fields[3], code, stdout, stderr)
		}
	}
}
