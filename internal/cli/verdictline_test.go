package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
)

func TestAPartialScopeStandsBesideEveryVerdict(t *testing.T) {
	t.Parallel()
	dir := makeBundle(t, "one", "suites: [apischema]\nprofiles: [core]")
	files, err := bundle.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	r, err := files.Report()
	if err != nil {
		t.Fatal(err)
	}
	r.Candidate.Tier, r.Candidate.Implementation = "cluster", "kubernetes" // the badge of the reference has no verdict
	const want = "conformant (API schema only, and only core)"
	title, _, _ := strings.Cut(string(files[report.MarkdownFile]), "\n")
	for where, text := range map[string]string{
		"title": title, "log": string(files[bundle.LogFile]), "sentence": r.Sentence(), "line": r.VerdictLine(), "index": r.Shortly(), "badge": string(r.Badge()),
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%s: no %q in %s", where, want, text)
		}
	}
	if log := string(files[bundle.LogFile]); !strings.Contains(log, "passed (API schema only, and only core): core") {
		t.Errorf("the profile passes without its scope:\n%s", log)
	}
	if _, verdict, _ := strings.Cut(string(files[report.HTMLFile]), `<p class="verdict`); !strings.Contains(strings.Split(verdict, "</p>")[0], "API schema only") {
		t.Error("the verdict of the page has no scope")
	}
	if !strings.Contains(string(files[report.HTMLFile]), "API schema only, and only core: conformant</title>") {
		t.Error("the title of the page has no scope")
	}
	if m, err := files.Manifest(); err != nil || !strings.Contains(m.Reproduce, "--seed ") {
		t.Errorf("the command does not repeat the seed: %+v, %v", m, err)
	}
}

func TestVerifyTellsACustomerWhatFailed(t *testing.T) {
	t.Parallel()
	for name, wanted := range map[string][]string{
		"cilium/v1.20.2/kind": {
			"not signed", "MUST requirements failed: with ", "\nverdict: non-conformant (proxy only", "Nodes cannot reach the external IP.",
		},
		"k0s/v1.36.3+k0s.2-modified/iptables": {"\nverdict: conformant, ", " 41 min 17 s"},
	} {
		path, err := filepath.Abs(filepath.Join("..", "..", "reports", name, "bundle.tar.gz"))
		if err != nil {
			t.Fatal(err)
		}
		stdout, stderr, code := runConformance(t, t.TempDir(), "report", "verify", path)
		for _, want := range wanted {
			if code != report.ExitConformant || !strings.Contains(stdout, want) || strings.Contains(stdout, "exit code") {
				t.Errorf("%s: exit code %d, want %q in\n%s%s", name, code, want, stdout, stderr)
			}
		}
		_, _, code = runConformance(t, t.TempDir(), "report", "verify", "--require-conformant", path)
		if (code == report.ExitNonConformant) != strings.HasPrefix(name, "cilium") {
			t.Errorf("%s: exit code %d with --require-conformant", name, code)
		}
	}
}
