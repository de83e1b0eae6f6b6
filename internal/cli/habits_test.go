package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
)

// pipeToConformance is like runConformance, but gives the program input, and returns its output and its errors together.
func pipeToConformance(t *testing.T, dir, input, line string) (output string, code int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], strings.Fields(line)...)
	cmd.Dir, cmd.Stdin = dir, strings.NewReader(input)
	cmd.Env = slices.Concat(os.Environ(), []string{runAsProgramEnvVar + "=1"}, isolatedEnv(t, dir))
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

func TestTitlesAndPipes(t *testing.T) {
	t.Parallel()
	const (
		run     = "run --seed 1 --focus proxy-internal-local-drops-1,proxy-clusterip-reachable-1 --report-dir "
		fault   = " --fault internal-local-falls-back"
		title   = "ith internalTrafficPolicy: Local, clients reach pods on other nodes"
		service = "kind: Service\nmetadata: {name: web}\nspec: {internalTrafficPolicy: Local}\n"
	)
	dir := t.TempDir()
	expect := func(input, line string, wantCode int, want string) string {
		t.Helper()
		out, code := pipeToConformance(t, dir, input, line)
		if code != wantCode || !strings.Contains(out, want) {
			t.Fatalf("%s: exit code %d, want %d and %q:\n%s", line, code, wantCode, want, out)
		}
		return out
	}
	expect("", run+"old", 0, "")
	expect("", run+"new"+fault, 1, title)
	stored, err := os.ReadFile(filepath.Join(dir, "new", report.JSONFile))
	if err != nil {
		t.Fatal(err)
	}
	expect(service, "report diff old new --services -", 1, "1 of 1 Service is affected\n\nweb\n  W"+title)
	expect(strings.Replace(service, "Local", "Cluster", 1), "report diff old new --services - -o json", 0, `"affected": 0`)
	expect(string(stored), "report diff old - --output markdown", 1, "**internalTrafficPolicy**\n\n- W"+title)
	expect("", "report diff old - --services -", report.ExitUsage, "only one input")
	expect(string(stored), "report render - --format csv", 0, "proxy-internal-local-drops,MUST,TrafficPolicy,core,failed,\"W"+title)
	expect("", "report render new --format junit --to -", 0, `<failure message="W`+title)
	expect("", "report merge old --out -", report.ExitUsage, "standard output")
	if _, err := os.Stat(filepath.Join(dir, "-")); err == nil {
		t.Error("a command created the file -")
	}

	baseline := expect("", "report baseline new", 0, title)
	if err := os.WriteFile(filepath.Join(dir, "baseline.yaml"), []byte(baseline), 0o644); err != nil {
		t.Fatal(err)
	}
	_, summary, _ := strings.Cut(expect("", run+"job --expectations baseline.yaml"+fault, 0, "no new failures"), "verdict:")
	if strings.Count(summary, "\n") > 8 {
		t.Errorf("the summary of a green job has more than eight lines:\n%s", summary)
	}
}

func TestExplainTakesFieldsAndFeatures(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"externalTrafficPolicy": "proxy-external-local-drops", "spec.sessionAffinity": "proxy-affinity-client-ip", "sessionaffinity": "proxy-affinity-client-ip",
		"spec.type": "api-type-change", "EndpointControllers": "proxy-slice-labels", "the": "",
	} {
		var out strings.Builder
		about, _ := requirementsAbout(name)
		listStatements(&out, about, "en")
		if !strings.Contains(out.String(), want) || (want == "") != (about == nil) {
			t.Errorf("%s:\n%s", name, &out)
		}
	}
}

func TestKubeconfigImpliesTheTierAndAsImpersonates(t *testing.T) {
	t.Parallel()
	var impersonated, others atomic.Int32
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		map[bool]*atomic.Int32{true: &impersonated, false: &others}[r.Header.Get("Impersonate-User") == "jane"].Add(1)
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, "{}")
	}))
	defer server.Close()
	dir := t.TempDir()
	config := "{current-context: a, contexts: [{name: a, context: {cluster: a}}], clusters: [{name: a, cluster: {insecure-skip-tls-verify: true, server: '" +
		server.URL + "'}}]}"
	if err := os.WriteFile(filepath.Join(dir, "kc"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	out, _ := pipeToConformance(t, dir, "", "doctor --kubeconfig kc --as jane")
	if impersonated.Load() == 0 || others.Load() > 0 {
		t.Errorf("%d requests as jane, and %d others:\n%s", impersonated.Load(), others.Load(), out)
	}
}
