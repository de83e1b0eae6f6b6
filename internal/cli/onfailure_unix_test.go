//go:build unix

package cli

import (
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

func TestOnFailureRunsInTheUsersDirectoryAndPrintsNoCredential(t *testing.T) {
	faults, err := fault.Parse("port-names-repeated")
	if err != nil {
		t.Fatal(err)
	}
	const run = "run --focus api-port-names-unique-1,api-type-values-1 --report-dir report --parallel "
	s, m := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", faults: faults}), newClusterFixture(t)
	create := strings.Replace(m.create, " serve ", " serve --fault port-names-repeated ", 1)
	for _, arguments := range effort.Cases([][]string{
		append(strings.Fields(run+"2 --tier cluster --base-image none --service-cidr 10.96.0.0/16"), "--cluster-command", create, "--cluster-teardown-command", m.teardown),
		s.arguments(run + "2"), s.arguments(run + "1"), strings.Fields(run + "2 --fault port-names-repeated"),
	}) {
		dir := t.TempDir()
		mustWriteFile(t, dir+"/dump", "proxy state\npassword = \"Abc12345\"\n-----BEGIN PRIVATE KEY-----\nAbc12345\n-----END PRIVATE KEY-----\n")
		stdout, stderr, code := runConformance(t, dir, append(arguments, "--on-failure", `cat dump; echo "$CONFORMANCE_FAILED_CHECK" >state.txt`)...)
		if code != 1 || !strings.Contains(stderr, "proxy state\n") || strings.Contains(stdout+stderr, "Abc12345") {
			t.Errorf("%q: exit code %d\n%s%s", arguments, code, stdout, stderr)
		}
		if got := mustReadFile(t, dir+"/state.txt"); got != "api-port-names-unique-1\n" {
			t.Errorf("%q: the command wrote %q", arguments, got)
		}
		err := fs.WalkDir(os.DirFS(dir), "report", func(name string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() && strings.Contains(mustReadFile(t, filepath.Join(dir, name)), "proxy state") {
				t.Errorf("%q: the output is in %s", arguments, name)
			}
			return err
		})
		if err != nil {
			t.Error(err)
		}
	}
}

func TestOnFailureSeesTheServicesOfGeneratedWrites(t *testing.T) {
	t.Parallel()
	faults, err := fault.Parse("cluster-ip-mutable")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	var deletedAfter atomic.Bool
	s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", faults: faults, intercept: func(_ http.ResponseWriter, r *http.Request) bool {
		if _, err := os.Stat(dir + "/ran"); err == nil && r.Method == http.MethodDelete && strings.Contains(r.URL.Path, "/services/") {
			deletedAfter.Store(true)
		}
		return false
	}})
	_, _, code := runConformance(t, dir, append(s.arguments("run --suite allocation --explore 2s --seed 1 --parallel 1"), "--on-failure", "touch ran")...)
	if code != 1 || !deletedAfter.Load() {
		t.Errorf("exit code %d; a Service was deleted after the command: %t", code, deletedAfter.Load())
	}
}
