package cli

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

// wrongUsageGoldenFile lists invalid commands with their expected output. Run the test with UPDATE_GOLDEN=1 to regenerate that output.
const wrongUsageGoldenFile = "testdata/wrongusage.golden"

func TestWrongUsageIsOneClearLineAndExit64(t *testing.T) {
	t.Parallel()
	files := map[string]string{
		"taken/selftest.json": "mine", "taken/b.tar.gz": "mine",
		"kind.yaml":  "{kind: Cluster, apiVersion: kind.x-k8s.io/v1alpha4, networking: {apiServerPort: 6443}}",
		"kubeconfig": `{current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: "http://127.0.0.1:1"}}]}`,
		"README.md":  "", "empty": "", "file": "", "junk.yaml": "{", "expired.yaml": "deviations: [{requirement: alloc-unique}]", "wrong.yaml": "name: x\nfeatures: [Teleport]\n",
		"vendor.yaml": testSubmitterYAML, "proxy.yaml": "nodePortAddresses: [primary]", "mode.yaml": "mode: ipvs", "foreign.json": `{"kind":"ConformanceReport"}`, "partial/results.partial.jsonl": "{", "lab/report.json": `{"schemaVersion":1,"candidate":{"tier":"lab"}}`, "sound/report.json": `{"schemaVersion":1}`, "story.json": `{"steps":[{"request":"GET /api"}]}`,
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	golden, err := os.ReadFile(wrongUsageGoldenFile)
	if err != nil {
		t.Fatal(err)
	}
	blocks := strings.Split("\n"+strings.TrimSpace(string(golden)), "\n$ conformance ")[1:]
	update := os.Getenv("UPDATE_GOLDEN") != ""
	if !update {
		blocks = effort.Cases(blocks)
	}
	printed := make([]string, len(blocks))
	var wait sync.WaitGroup
	places := make(chan bool, runtime.NumCPU())
	for i, block := range blocks {
		args, _, _ := strings.Cut(block, "\n")
		wait.Go(func() {
			places <- true
			defer func() { <-places }()
			dir := t.TempDir()
			for name, text := range files {
				path := filepath.Join(dir, name)
				if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
					t.Error(err)
				}
			}
			before, _ := os.ReadDir(dir)
			where := strings.NewReplacer("DIR", dir, "TAKEN", listener.Addr().String(), "''", "")
			words := strings.Split(args, " ")
			for i := range words {
				words[i] = where.Replace(words[i])
			}
			stdout, stderr, code := runConformanceWithEnv(t, dir, append(isolatedEnv(t, dir), "SONOBUOY_RESULTS_DIR=/nonexistent"), words...)
			after, _ := os.ReadDir(dir)
			_, noJUnit := os.Stat(filepath.Join(dir, "conformance-report", report.JUnitFile))
			after = slices.DeleteFunc(after, func(e os.DirEntry) bool { // ignore the lab's cache, and the JUnit file of a failed set-up
				return e.Name() == "cache" || e.Name() == "conformance-report" && noJUnit == nil
			})
			if len(after) != len(before) {
				t.Errorf("%s: files were left behind: %v", args, after)
			}
			outputText := strings.NewReplacer(dir, "DIR", listener.Addr().String(), "TAKEN").Replace(stderr)
			if code != report.ExitUsage {
				t.Errorf("%s: exit code %d, want 64\n%s%s", args, code, stdout, stderr)
			}
			if strings.Contains(outputText, "goroutine ") || strings.Count(outputText, "\n") > 3 {
				t.Errorf("%s: too much for a user's mistake:\n%s", args, outputText)
			}
			printed[i] = fmt.Sprintf("$ conformance %s\n%s\n", args, strings.TrimSpace(outputText))
		})
	}
	wait.Wait()
	if update {
		if err := os.WriteFile(wrongUsageGoldenFile, []byte(strings.Join(printed, "\n")), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	for i, block := range blocks {
		if want := "$ conformance " + strings.TrimSpace(block); strings.TrimSpace(printed[i]) != want {
			t.Errorf("got\n%swant\n%s\nTo accept it: UPDATE_GOLDEN=1 go test -run WrongUsage ./internal/cli", printed[i], want)
		}
	}
}

// untriggerableMessages lists the usage messages that no command in the golden file can trigger, each with the reason.
var untriggerableMessages = map[string]string{
	"%s is a signed bundle and cannot be changed: specify another directory with --to":                                 "it needs a signed bundle, see TestASignedBundleIsVerifiedByItsKeyAlone",
	"cannot test traffic on this machine: %w; to test only the API server, use --suite allocation,apischema":           "it needs a machine without namespaces, see withoutnamespaces_linux_test.go",
	"cannot create nodes on this machine: %w":                                                                          "it needs a machine without namespaces, see withoutnamespaces_linux_test.go",
	"%s has another bundle; remove that directory, or name this configuration with --mode":                             "it needs two bundles, see reportadd_test.go",
	"%s was not added: an earlier release wrote it, so its verdicts cannot be recomputed; certify again with this one": "it needs a bundle, see reportadd_test.go",
	"--output: %w": "it needs a program for an image, see TestImageWithWrongUsage",
	"--report-dir cannot be used with --sonobuoy, which writes to Sonobuoy's results directory": "it needs a folder of Sonobuoy, see TestSonobuoyIsRefusedWhatItCannotHave",
	"--sonobuoy tests the cluster that it runs in; omit --cluster-command":                      "it needs a folder of Sonobuoy, see TestSonobuoyIsRefusedWhatItCannotHave",
	"--cluster-command needs /bin/sh, so it is not available on Windows":                        "it needs Windows",
	"--kind-setup needs /bin/sh, so it is not available on Windows":                             "it needs Windows",
}

// Every usage message in the source must be printed by a command in the golden file.
func TestEveryMessageOfWrongUsageIsListed(t *testing.T) {
	golden, err := os.ReadFile(wrongUsageGoldenFile)
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	set := token.NewFileSet()
	seen := map[string]bool{}
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(set, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok || len(call.Args) == 0 {
				return true
			}
			if function, ok := call.Fun.(*ast.Ident); !ok || function.Name != "usage" {
				return true
			}
			literal, ok := call.Args[0].(*ast.BasicLit)
			if !ok {
				return true
			}
			format, err := strconv.Unquote(literal.Value)
			if err != nil || format == "%w" {
				return true
			}
			seen[format] = true
			if !anyLineMatchesFormat(format, string(golden)) && untriggerableMessages[format] == "" {
				t.Errorf("%s: no command in %s prints %q", set.Position(literal.Pos()), wrongUsageGoldenFile, format)
			}
			return true
		})
	}
	for format := range untriggerableMessages {
		if !seen[format] {
			t.Errorf("%q is excused and nowhere in the source", format)
		}
	}
}

func anyLineMatchesFormat(format, lines string) bool {
	var pattern strings.Builder
	for i, part := range regexp.MustCompile(`%[a-z]`).Split(format, -1) {
		if i > 0 {
			pattern.WriteString(".*")
		}
		pattern.WriteString(regexp.QuoteMeta(part))
	}
	return regexp.MustCompile("(?m)^conformance: " + pattern.String()).MatchString(lines)
}

func TestSonobuoyIsRefusedWhatItCannotHave(t *testing.T) {
	t.Setenv("SONOBUOY_RESULTS_DIR", t.TempDir())
	for args, want := range map[string]string{
		"run --sonobuoy --report-dir x":                            "--report-dir cannot be used with --sonobuoy, which writes to Sonobuoy's results directory",
		"run --sonobuoy --tier lab":                                "--sonobuoy is for --tier cluster",
		"run --sonobuoy --tier cluster --cluster-command x --keep": "--sonobuoy tests the cluster that it runs in; omit --cluster-command",
	} {
		if _, stderr, code := runConformance(t, t.TempDir(), strings.Fields(args)...); code != report.ExitUsage || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit code %d, want 64 and %q\n%s", args, code, want, stderr)
		}
	}
}
