package cli

import (
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// Ctrl-C on `conformance run | tee log` also ends tee. The fake cluster deletes objects so slowly that the workers are stopped in mid-cleanup.
func TestCtrlCOnAPipelineReportsAndCleansUp(t *testing.T) {
	t.Parallel()
	var creates atomic.Int64
	const enough = 100
	busy := make(chan struct{})
	s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", beforeRequest: func(r *http.Request) {
		services := strings.Contains(r.URL.Path, "/services") && !strings.HasSuffix(r.URL.Path, "/presence")
		if services && r.Method == http.MethodPost && creates.Add(1) == enough {
			close(busy)
		}
		if services && r.Method == http.MethodDelete && creates.Load() >= enough {
			time.Sleep(5 * time.Second)
		}
	}})
	tee, stdout, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer stdout.Close()
	var stderr strings.Builder
	dir := t.TempDir()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "run", "--tier", "cluster", "--kubeconfig", s.kubeconfig, "--suite", "apischema", "--expectations", "none", "--parallel", "2", "--report-dir", dir)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), runAsProgramEnvVar+"=1", "HOME="+t.TempDir()), stdout, &stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	<-busy
	if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	tee.Close()
	_ = cmd.Wait()
	if r, err := report.Open(dir); err != nil || !r.Interrupted || r.ExitCode() != cmd.ProcessState.ExitCode() || strings.Count(stderr.String(), "\n") != 1 {
		t.Errorf("%s, error of the report: %v, standard error:\n%s", cmd.ProcessState, err, &stderr)
	}
	left, err := s.admin.CoreV1().Namespaces().List(t.Context(), metav1.ListOptions{LabelSelector: testobjects.RunLabel})
	if err != nil {
		t.Fatal(err)
	}
	for _, ns := range left.Items {
		t.Errorf("namespace %s was left", ns.Name)
	}
}
