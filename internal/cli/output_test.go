package cli

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/util/owned"
)

const (
	focusOneCheckFlag = " --focus api-port-names-unique"
	storedBundlePath  = "testdata/released/0ec9154/bundle.tar.gz"
	userFileContent   = "the user's own text\n"
)

// fileWritingCommands are the commands in the table of docs/reference/reports.md. IN stands for the directory of inputs.
var fileWritingCommands = []struct {
	docsRow, args  string
	blockingPaths  string // the command must fail if a user's file is at any of these paths
	preservedPaths string // the command must succeed and leave a user's files at these paths intact; empty if the command is too slow to run
}{
	{"run --report-dir", "run --report-dir out" + focusOneCheckFlag, "out/report.json out/junit_01.xml out/results.partial.jsonl", "out/logs/build.log out/previous/report.json out/previous/logs/a.log out/.lock out/metrics.txt"},
	{"run --metrics", "run --metrics m/run.prom" + focusOneCheckFlag, "m/run.prom", "m/other.prom"},
	{"run --sonobuoy", "run --sonobuoy" + focusOneCheckFlag, "done conformance.tar.gz conformance/junit_01.xml", "conformance/notes.txt"},
	{"certify --out", "certify --implementation IN/claim.yaml --out b", "b/notes.txt b.tar.gz", ""},
	{"report merge --out", "report merge IN/shard --out out", "out/report.html", "out/logs/shard-1/proxy.log"},
	{"report render --to", "report render IN/shard --to out", "out/report.md out/report.yaml", "out/SHA256SUMS"},
	{"report site --out", "report site c --out site", "site/index.html site/reports", "site/.git/HEAD site/CNAME site/requirements/mine.html"},
	{"report index", "report index c", "c/README.md c/calico/v3.32.1/ebpf/badge.svg", "c/CONTRIBUTING.md"},
	{"report coverage --write", "report coverage a=IN/shard --write c.md", "c.md", "other.md"},
	{"report defect --write", "report defect IN/failed api-port-names-unique --write d.md", "d.md", "other.md"},
	{"selftest --report-dir", "selftest --quick --fault lower-band-first --report-dir out", "out/selftest.json", ""},
	{"selftest --write", "selftest --write card.md", "card.md", ""},
	{"image build --output", "image build --output image.tar", "image.tar", ""},
	{"serve --kubeconfig", "serve --kubeconfig config", "config", ""},
	{"lab up --kubeconfig", "lab up --kubeconfig config", "config", ""},
}

func mustWriteFile(t *testing.T, path, content string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o644)); err != nil {
		t.Fatal(err)
	}
}

func mustReadFile(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func expectExit(t *testing.T, dir string, want int, args string) (stderr string) {
	t.Helper()
	stdout, stderr, code := runConformance(t, dir, strings.Fields(args)...)
	if code != want {
		t.Fatalf("%s: exit code %d, want %d\n%s%s", args, code, want, stdout, stderr)
	}
	return stderr
}

func TestOutputNeverDestroysAForeignFile(t *testing.T) {
	t.Setenv("SONOBUOY_RESULTS_DIR", ".")
	in, manual := t.TempDir(), mustReadFile(t, "../../docs/reference/reports.md")
	expectExit(t, in, 0, "run --shard 1/1 --report-dir shard"+focusOneCheckFlag)
	expectExit(t, in, 1, "run --fault port-names-repeated --report-dir failed"+focusOneCheckFlag)
	mustWriteFile(t, filepath.Join(in, "shard/logs/proxy.log"), "log")
	mustWriteFile(t, filepath.Join(in, "claim.yaml"), testSubmitterYAML)
	for _, c := range effort.Cases(fileWritingCommands) {
		t.Run(c.docsRow, func(t *testing.T) {
			if !strings.Contains(manual, "`"+c.docsRow) {
				t.Error("docs/reference/reports.md does not list the command")
			}
			if strings.HasPrefix(c.docsRow, "lab") && runtime.GOOS != "linux" {
				t.Skip("requires Linux")
			}
			args := strings.ReplaceAll(c.args, "IN/", in+"/")
			beside := func(foreign []string, run func(dir string)) {
				dir := t.TempDir()
				mustWriteFile(t, filepath.Join(dir, "c/calico/v3.32.1/ebpf/bundle.tar.gz"), mustReadFile(t, storedBundlePath))
				for _, name := range foreign {
					mustWriteFile(t, filepath.Join(dir, name), userFileContent)
				}
				run(dir)
				for _, name := range foreign {
					if mustReadFile(t, filepath.Join(dir, name)) != userFileContent {
						t.Errorf("%s was overwritten", name)
					}
				}
			}
			for name := range strings.FieldsSeq(c.blockingPaths) {
				beside([]string{name}, func(dir string) {
					if outputText := expectExit(t, dir, report.ExitUsage, args); !strings.Contains(outputText, strings.TrimSuffix(name, "/notes.txt")) {
						t.Errorf("the error does not name %s: %s", name, outputText)
					}
				})
			}
			if c.preservedPaths == "" {
				return
			}
			beside(strings.Fields(c.preservedPaths), func(dir string) {
				expectExit(t, dir, 0, args)
				// Delete the record of written files. Package owned must then recognize the command's earlier output by its content.
				records, _ := filepath.Glob(filepath.Join(dir, "*", owned.RecordFile))
				for _, record := range records {
					os.Remove(record)
				}
				expectExit(t, dir, 0, args)
				if len(records) > 0 {
					expectExit(t, dir, 0, args)
				}
			})
		})
	}
}

func TestOutputOfAnEarlierCommandIsSetAsideOnFailure(t *testing.T) {
	dir := t.TempDir()
	expectExit(t, dir, 0, "run --report-dir out"+focusOneCheckFlag)
	mustWriteFile(t, filepath.Join(dir, "claim.yaml"), testSubmitterYAML)
	mustWriteFile(t, filepath.Join(dir, "b.tar.gz"), mustReadFile(t, storedBundlePath))
	mustWriteFile(t, filepath.Join(dir, "out/selftest.json"), `{"faults": [], "neverFailed": []}`)
	for _, c := range []struct{ args, old, kept string }{
		{"report merge missing-shard --out out", "out/report.json", "out/previous/report.json"},
		{"certify --implementation claim.yaml --out b --parallel -1", "b.tar.gz", "b.tar.gz.previous"},
		{"selftest --report-dir out --write claim.yaml", "out/selftest.json", "out/selftest.json.previous"},
	} {
		before := mustReadFile(t, filepath.Join(dir, c.old))
		expectExit(t, dir, report.ExitUsage, c.args)
		if _, err := os.Stat(filepath.Join(dir, c.old)); err == nil || mustReadFile(t, filepath.Join(dir, c.kept)) != before {
			t.Errorf("%s: %s was not moved to %s", c.args, c.old, c.kept)
		}
	}
}

func TestOutputLogIsSavedBesideAForeignOne(t *testing.T) {
	from, dir := t.TempDir(), t.TempDir()
	mustWriteFile(t, filepath.Join(from, "proxy.log"), "ours")
	mustWriteFile(t, filepath.Join(dir, "logs/proxy.log"), userFileContent)
	ended := []report.EndedProgram{{Log: "logs/proxy.log"}}
	if err := copyLogs(from, dir, "logs", ended); err != nil || mustReadFile(t, filepath.Join(dir, ended[0].Log)) != "ours" {
		t.Errorf("the report refers to %s: %v", ended[0].Log, err)
	}
}
