package clusterrun

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/testutil/leaktest"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

// childModeVariable, if set, makes the test binary act as the child that tests a cluster. Its arguments are a report directory and a verdict.
const childModeVariable = "CLUSTERRUN_TEST_AS_JUDGE"

func TestMain(m *testing.M) {
	if os.Getenv(childModeVariable) != "" {
		os.Exit(runAsChild(os.Args[1], result.Verdict(os.Args[2])))
	}
	os.Exit(leaktest.Run(m))
}

func runAsChild(dir string, verdict result.Verdict) int {
	res := result.Result{Suite: "allocation", Check: "alloc-dynamic-assigned: x", Requirements: []spec.ID{spec.AllocDynamicAssigned}, Verdict: verdict}
	if verdict == result.Unknown {
		res.Reason = "it took too long"
	}
	r := report.Build(report.Run{Planned: 1}, []result.Result{res})
	folder, err := report.OpenFolder(dir)
	if err == nil {
		_, err = folder.Finish(r)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "conformance:", err)
		return report.ExitHarness
	}
	return r.ExitCode()
}

// fakeProvider is a fake cluster provider that records where it exported logs and whether it was destroyed.
type fakeProvider struct {
	kubeconfig, logsDir string
	destroyed           bool
}

func (p *fakeProvider) CreateWithConfig(context.Context, string) (string, error) {
	return p.kubeconfig, nil
}

func (p *fakeProvider) LoadImageArchive(context.Context, string, ...string) error { return nil }

func (p *fakeProvider) ExportLogs(_ context.Context, folder string) error {
	p.logsDir = folder
	return nil
}

func (p *fakeProvider) Destroy(context.Context) error {
	p.destroyed = true
	return nil
}

// serveReadyCluster starts a fake API server whose nodes and system workloads appear ready, and returns its kubeconfig file.
func serveReadyCluster(t *testing.T) (kubeconfig string) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, map[string]string{
			"/api/v1/nodes": `{"kind":"NodeList","apiVersion":"v1","items":[{"metadata":{"name":"a"},"status":{"conditions":[{"type":"Ready","status":"True"}]}}]}`,
			"/apis/apps/v1/namespaces/kube-system/daemonsets":  `{"kind":"DaemonSetList","apiVersion":"apps/v1"}`,
			"/apis/apps/v1/namespaces/kube-system/deployments": `{"kind":"DeploymentList","apiVersion":"apps/v1"}`,
		}[r.URL.Path])
	}))
	t.Cleanup(server.Close)
	kubeconfig = filepath.Join(t.TempDir(), "kubeconfig")
	text := fmt.Sprintf(`{"apiVersion":"v1","kind":"Config","clusters":[{"name":"c","cluster":{"server":%q}}],"contexts":[{"name":"c","context":{"cluster":"c"}}],"current-context":"c"}`, server.URL)
	if err := os.WriteFile(kubeconfig, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return kubeconfig
}

// Unless a cluster is conformant, its logs must be exported before it is deleted, and their location printed.
func TestAClusterIsJudgedAndRemoved(t *testing.T) {
	t.Setenv(childModeVariable, "1")
	kubeconfig := serveReadyCluster(t)
	for verdict, conformant := range map[result.Verdict]bool{result.Conformant: true, result.Unknown: false} {
		t.Run(string(verdict), func(t *testing.T) {
			p := &fakeProvider{kubeconfig: kubeconfig}
			var out strings.Builder
			arguments := func(c Judged) []string { return []string{c.ReportDir, string(verdict)} }
			r, err := newRun(Options{Arguments: arguments, ReportDir: t.TempDir(), Out: &out, Err: os.Stderr}, "10.96.0.0/16")
			if err != nil {
				t.Fatal(err)
			}
			defer r.Close()
			r.create = func(ctx context.Context, i int) (*readyCluster, error) {
				c, err := kindcluster.CreateWith(ctx, p, r.clusterName(i), "", 1, "")
				return &readyCluster{Cluster: c}, err
			}
			merged, err := r.Judge(t.Context(), report.Run{})
			if err != nil || (merged.ExitCode() == report.ExitConformant) != conformant {
				t.Fatalf("verdict %v, error %v\n%s", merged, err, &out)
			}
			if mentionsLogs := strings.Contains(out.String(), "its logs are in "+r.logsDir(0)); mentionsLogs == conformant || (p.logsDir == r.logsDir(0)) == conformant || !p.destroyed {
				t.Errorf("logs in %q, told %t, destroyed %t\n%s", p.logsDir, mentionsLogs, p.destroyed, &out)
			}
		})
	}
}
