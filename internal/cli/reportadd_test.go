package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
)

func TestACertificateIsAddedUnderAnyName(t *testing.T) {
	t.Parallel()
	s, dir := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16"}), t.TempDir()
	names := strings.NewReplacer("reference", "Acme | Engine", "v0.1.0", "v1.37.1+k3s1")
	mustWriteFile(t, filepath.Join(dir, "claim.yaml"), names.Replace(testSubmitterYAML)+smallClaimYAML+"\nprofiles: [OpenAPI]\n")
	const certify = "certify --implementation claim.yaml --disposable --out b"
	expectOutput(t, dir, s.arguments(certify), 0, "expected time: ", "disruptive effects")

	add, place := strings.Fields("report add b.tar.gz"), filepath.Join("reports", "Acme-Engine", "v1.37.1+k3s1", "default")
	expectOutput(t, dir, add, report.ExitUsage, "set --to")
	mustWriteFile(t, filepath.Join(dir, "reports", "stray.tar.gz"), "mine")
	expectOutput(t, dir, add, 0, "added "+place, "left out "+filepath.Join("reports", "stray.tar.gz"))
	added, _ := os.ReadFile(filepath.Join(dir, "reports", "README.md"))
	expectOutput(t, dir, add, 0)
	expectOutput(t, dir, strings.Fields("report index reports"), 0, "1 reports", "left out")
	if index, _ := os.ReadFile(filepath.Join(dir, "reports", "README.md")); string(index) != string(added) || !strings.Contains(string(index), report.MarkdownText("Acme | Engine")) {
		t.Errorf("add wrote\n%s\nand index\n%s", added, index)
	}

	expectOutput(t, dir, s.arguments(certify+" --resume"), 0)
	expectOutput(t, dir, add, report.ExitUsage, "has another bundle")
	expectOutput(t, dir, strings.Fields("report add reports/stray.tar.gz"), report.ExitUsage, "was not added")
	earlier, _ := filepath.Abs("testdata/released/6dd9ceb3/bundle.tar.gz")
	expectOutput(t, dir, []string{"report", "add", earlier}, report.ExitUsage, "was not added")
}
