//go:build unix

package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/agent"
)

// Each planted credential contains "sesame", and each other private value "planted".
const (
	plantedContext = "arn:aws:eks:us-east-1:123456789012:cluster/planted"
	credentials    = "url-sesame-1 token-sesame-2 outside-sesame-3 signing-sesame-4 proxy-sesame-5"
)

// plantInputs writes a kubeconfig for a server, and returns the environment of a run in dir.
func plantInputs(t *testing.T, dir, server string) []string {
	t.Helper()
	mustWriteFile(t, filepath.Join(dir, "planted.kubeconfig"), fmt.Sprintf(`{"current-context":%q,"contexts":[{"name":%[1]q,"context":{"cluster":"planted-c","user":"planted-u"}}],
"clusters":[{"name":"planted-c","cluster":{"server":%q}}],"users":[{"name":"planted-u","user":{"token":"token-sesame-2"}}]}`,
		plantedContext, strings.Replace(server, "://", "://me:url-sesame-1@", 1)))
	mustWriteFile(t, filepath.Join(dir, "planted.outside"), fmt.Sprintf("{url: %q, token: outside-sesame-3, direct: true}", server))
	mustWriteFile(t, filepath.Join(dir, "planted.yaml"), testSubmitterYAML+smallClaimYAML)
	return append(isolatedEnv(t, dir), "KUBECONFIG="+filepath.Join(dir, "planted.kubeconfig"), passwordEnvVar+"=signing-sesame-4",
		"FTP_PROXY="+strings.Replace(server, "://", "://me:proxy-sesame-5@", 1))
}

// expectNowhere asserts that pattern matches neither the output of a run nor a file below dir.
func expectNowhere(t *testing.T, pattern, dir, output string) bundle.Files {
	t.Helper()
	files, err := bundle.Open(dir)
	if err != nil {
		t.Fatal(err, output)
	}
	files["the output"] = []byte(output)
	for name, data := range files {
		if at := regexp.MustCompile(pattern).FindIndex(data); at != nil {
			t.Errorf("%s: %s", name, data[max(0, at[0]-80):min(len(data), at[1]+80)])
		}
	}
	return files
}

func refuse(w http.ResponseWriter, message string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusUnauthorized)
	status := apierrors.NewUnauthorized(message).Status()
	status.Kind, status.APIVersion = "Status", "v1"
	_ = json.NewEncoder(w).Encode(status)
}

func TestARefusedLoginRevealsNothing(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { refuse(w, credentials) }))
	defer server.Close()
	dir := t.TempDir()
	env := plantInputs(t, dir, server.URL)
	for command, private := range map[string]string{
		"run --focus api-annotation-syntax --print-report --report-dir": "sesame",
		"certify --implementation planted.yaml --out":                   "planted|123456789012|" + server.Listener.Addr().String() + "|" + dir,
	} {
		out := filepath.Join(t.TempDir(), "out")
		stdout, stderr, code := runConformanceWithEnv(t, dir, env, append(strings.Fields(command), out, "--tier", "cluster", "--outside", "planted.outside")...)
		if code != report.ExitUnknown || !strings.Contains(stderr, "cannot reach the API server at http://REDACTED@") {
			t.Errorf("%s: exit code %d\n%s%s", command, code, stdout, stderr)
		}
		expectNowhere(t, "sesame", out, stdout+stderr)
		expectNowhere(t, private, out, "")
	}
}

func TestAClusterCommandRevealsNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	mustWriteFile(t, filepath.Join(dir, "planted.yaml"), testSubmitterYAML+smallClaimYAML)
	mustWriteFile(t, filepath.Join(dir, "up.sh"), `set -x; echo "error: planted refuses $CLOUD and $TOKEN" >&2; exit 1`)
	const logs = "out-logs"
	for _, command := range []string{"run --focus api-annotation-syntax --report-dir", "certify --implementation planted.yaml --out"} {
		out := t.TempDir()
		stdout, stderr, _ := runConformanceWithEnv(t, dir, append(isolatedEnv(t, dir), "CLOUD=env-sesame-1"), append(strings.Fields(command), filepath.Join(out, "out"),
			"--tier", "cluster", "--cluster-command", "TOKEN=literal-sesame-2 sh up.sh", "--cluster-teardown-command", "false --password sesame")...)
		expectNowhere(t, "sesame", out, stdout+stderr)
		if found, _ := filepath.Glob(filepath.Join(out, logs, "*", "cluster-command.log")); len(found) != 1 || !strings.Contains(stdout+stderr, "planted refuses $CLOUD and REDACTED") {
			t.Errorf("%s: logs %v\n%s%s", command, found, stdout, stderr)
		}
		expectNowhere(t, `planted refuses|up\.sh|false --password`, filepath.Join(out, "out"), "")
	}
}

// One check gets an error that quotes every private value. It passes when the run is resumed.
func TestABundleIsAnonymousAndStillWorks(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	faults, err := parseFaults([]string{"port-names-repeated"})
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	var repaired atomic.Bool
	s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", faults: faults, intercept: func(w http.ResponseWriter, r *http.Request) bool {
		refused := !repaired.Load() && strings.Contains(r.UserAgent(), "api-annotation-syntax")
		if refused {
			refuse(w, fmt.Sprintf(`User "planted-role" at %s in %s: planted-node, 10.77.1.5, <planted & co>, planted-c, planted-u, %s %s`, r.Host, dir, plantedContext, credentials))
		}
		return refused
	}})
	if err := s.server.StoreNode(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "planted-node"}, Status: corev1.NodeStatus{
		Addresses: []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "10.77.1.5"}},
	}}); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(s)
	defer server.Close()
	env, out := plantInputs(t, dir, server.URL), filepath.Join(dir, "out")
	command := []string{
		"certify", "--tier", "cluster", "--implementation", "planted.yaml", "--out", out, "--outside", "planted.outside", "--context", plantedContext,
		"--namespace-annotation", "owner=<planted & co>", "--disposable",
	}
	for _, more := range [][]string{nil, {"--resume"}} {
		stdout, stderr, code := runConformanceWithEnv(t, dir, env, append(command, more...)...)
		expectNowhere(t, "sesame", out, stdout+stderr)
		files := expectNowhere(t, "planted|123456789012|10.77.1.5|"+server.Listener.Addr().String()+"|"+dir, out, "")
		if code != report.ExitNonConformant || !repaired.Swap(true) && !strings.Contains(string(files[report.JSONFile]), "node-4, 240.0.0.1, REDACTED, CLUSTER, USER, CONTEXT") {
			t.Fatalf("exit code %d\n%s%s", code, stdout, stderr)
		}
	}
	if stdout, stderr, code := runConformance(t, dir, "report", "verify", out+".tar.gz"); code != 0 || strings.Contains(stdout, "another build") {
		t.Errorf("verify: exit code %d\n%s%s", code, stdout, stderr)
	}
	if script, stderr, _ := runConformance(t, dir, "report", "defect", out, "api-port-names-unique", "--script"); !strings.Contains(script, `${NAMESPACE_ANNOTATIONS-'{"owner":"REDACTED"}'}`) {
		t.Errorf("script:\n%s%s", script, stderr)
	}
	if _, err := os.Stat(filepath.Join(out, report.PreviousFolder)); err == nil {
		t.Error("the bundle holds the earlier report")
	}
}

func TestARunDoesNotProbeUnassignedAddressesForItsOwnInformation(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	dir := t.TempDir()
	s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", intercept: func(w http.ResponseWriter, r *http.Request) bool {
		var probes []candidate.Probe
		if !strings.HasSuffix(r.URL.Path, agent.PathProbe) || strings.Contains(r.URL.Path, "path-") || json.NewDecoder(r.Body).Decode(&probes) != nil {
			return false
		}
		return json.NewEncoder(w).Encode(slices.Repeat([][]candidate.Outcome{{{Result: candidate.Refused}}}, len(probes))) == nil
	}})
	stdout, stderr, _ := runConformance(t, dir, "run", "--tier", "cluster", "--kubeconfig", s.kubeconfig, "--agent-image", "agent", "--focus", "proxy-tcp-forwarded-1", "--max-wait", "1s", "--report-dir", "out")
	expectNowhere(t, `"surroundings"|treats unused addresses`, filepath.Join(dir, "out"), stdout+stderr)
	if !strings.Contains(stdout, "probes a few node ports at each node's InternalIP") {
		t.Errorf("the plan omits what this machine sends:\n%s%s", stdout, stderr)
	}
}

func TestAMissingCredentialPluginStaysOutOfTheBundle(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	dir := t.TempDir()
	env := plantInputs(t, dir, server.URL)
	mustWriteFile(t, filepath.Join(dir, "planted.kubeconfig"), fmt.Sprintf(`{"current-context":"c","contexts":[{"name":"c","context":{"cluster":"c","user":"u"}}],
"clusters":[{"name":"c","cluster":{"server":%q}}],"users":[{"name":"u","user":{"exec":{"apiVersion":"client.authentication.k8s.io/v1",
"interactiveMode":"Never","command":"planted-login","installHint":"Get it from\n  https://planted.example/login  today"}}}]}`, server.URL))
	runConformanceWithEnv(t, dir, env, "certify", "--tier", "cluster", "--implementation", "planted.yaml", "--out", "out")
	if files := expectNowhere(t, "planted", filepath.Join(dir, "out"), ""); !strings.Contains(string(files[report.JSONFile]), "PLUGIN") {
		t.Errorf("the report does not say what is missing:\n%s", files[report.JSONFile])
	}
}
