package cli

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

func TestASelectedPartThatWasNotTestedExits2(t *testing.T) {
	t.Parallel()
	effort.Sweep(t)
	withoutNodes := func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/api/v1/nodes" || r.URL.Query().Has("watch") {
			return false
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"kind":"NodeList","apiVersion":"v1","items":[]}`)
		return true
	}
	bandBug, err := fault.Parse("band-offset-no-minimum")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		cluster fakeClusterOptions
		flags   string
		code    int
		text    string
	}{
		{fakeClusterOptions{intercept: withoutNodes}, "--smoke", report.ExitUnknown, "--suite allocation,apischema"},
		{fakeClusterOptions{intercept: withoutNodes}, "--smoke --suite allocation,apischema", report.ExitConformant, ""},
		{fakeClusterOptions{cidrs: "10.96.0.0/26", faults: bandBug}, "--base-image none --focus band-offsets", report.ExitUnknown, "--focus band-offsets was not tested"},
	} {
		c.cluster.cidrs = cmp.Or(c.cluster.cidrs, "10.96.0.0/16")
		s := startFakeCluster(t, c.cluster)
		stdout, stderr, code := runConformance(t, t.TempDir(), append(strings.Fields("run --tier cluster "+c.flags), "--kubeconfig", s.kubeconfig)...)
		if code != c.code || !strings.Contains(strings.Join(strings.Fields(stdout), " "), c.text) {
			t.Errorf("%s: exit code %d, want %d and %q\n%s%s", c.flags, code, c.code, c.text, stdout, stderr)
		}
	}
}

func TestLostOutputIsAnError(t *testing.T) {
	t.Parallel()
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Skip(err)
	}
	defer full.Close()
	dir := t.TempDir()
	expectExit(t, dir, 0, "run --focus api-port-names-unique --report-dir out")
	for _, command := range []string{"report diff out out", "report baseline out", "list", "explain alloc-unique"} {
		cmd := exec.Command(os.Args[0], strings.Fields(command)...)
		cmd.Dir, cmd.Env, cmd.Stdout = dir, append(os.Environ(), runAsProgramEnvVar+"=1"), full
		if _ = cmd.Run(); cmd.ProcessState.ExitCode() != report.ExitHarness {
			t.Errorf("%s: exit code %d", command, cmd.ProcessState.ExitCode())
		}
	}
}
