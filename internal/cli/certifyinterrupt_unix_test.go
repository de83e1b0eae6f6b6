//go:build unix

package cli

import (
	"context"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
)

func TestAnInterruptedCertificateAdvisesOnlyResume(t *testing.T) {
	t.Parallel()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	s, dir := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", beforeRequest: func(r *http.Request) {
		if isFromAPICheck(r) {
			interrupt()
		}
	}}), t.TempDir()
	mustWriteFile(t, filepath.Join(dir, "claim.yaml"), testSubmitterYAML+smallClaimYAML+"\nprofiles: [core]\n")
	cmd := exec.CommandContext(ctx, os.Args[0], s.arguments("certify --implementation claim.yaml --disposable --parallel 1 --out b")...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), runAsProgramEnvVar+"=1", "TMPDIR="+privateTempDir(t))
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	out, _ := cmd.CombinedOutput()
	t.Log(string(out))
	count := regexp.MustCompile(`\d+ checks did not finish`).Find(out)
	if strings.Contains(string(out), "--rerun") || !strings.Contains(string(out), "--resume") || count == nil {
		t.Fatal("want a count of the unfinished checks, and --resume alone")
	}
	want := "b: " + string(count) + "; repeat the certify command with --resume\nb: not valid, so it certifies nothing\n"
	if outputText, _, code := runConformance(t, dir, "report", "verify", "b"); outputText != want || code != report.ExitNonConformant {
		t.Errorf("exit code %d, got\n%swant\n%s", code, outputText, want)
	}
}
