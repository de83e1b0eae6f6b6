//go:build unix

package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/onsi/gomega"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/clusterrun"
	"github.com/service-conformance/conformance/internal/util/redact"
)

// clusterFixture is a fixture for --cluster-command. Its clusters are reference API servers that keep their files in dir.
type clusterFixture struct {
	t                *testing.T
	dir, tmpDir      string
	create, teardown string
	livenessPipe     *os.File // read end of a pipe that reaches EOF when every process of the run has exited
}

func newClusterFixture(t *testing.T) *clusterFixture {
	t.Helper()
	m := &clusterFixture{t: t, dir: t.TempDir(), tmpDir: privateTempDir(t)}
	t.Setenv("PROGRAM", os.Args[0]) // the fixture's shell commands use these variables
	t.Setenv("D", m.dir)
	m.create = `echo making {name} >&2; "$PROGRAM" serve --service-cidr {service-cidr} --kubeconfig "$D/{name}.kc" >/dev/null 2>&1 </dev/null & echo $! >"$D/{name}.pid"
until [ -s "$D/{name}.kc" ]; do sleep 0.02; done; cat "$D/{name}.kc"`
	m.teardown = `if [ -e "$D/{name}.pid" ]; then kill $(cat "$D/{name}.pid"); rm "$D/{name}.pid"; fi; echo {name} >>"$D/gone"`
	t.Cleanup(func() {
		for _, pid := range m.clusterPIDs() {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	})
	return m
}

func (m *clusterFixture) clusterPIDs() (pids []int) {
	files, _ := filepath.Glob(filepath.Join(m.dir, "*.pid"))
	for _, f := range files {
		var pid int
		if text, err := os.ReadFile(f); err == nil {
			if _, err := fmt.Sscan(string(text), &pid); err == nil {
				pids = append(pids, pid)
			}
		}
	}
	return pids
}

func (m *clusterFixture) teardownCount() int {
	text, _ := os.ReadFile(filepath.Join(m.dir, "gone"))
	return strings.Count(string(text), "conformance-")
}

func (m *clusterFixture) env() []string { return []string{"HOME=" + m.dir, "TMPDIR=" + m.tmpDir} }

func (m *clusterFixture) reportDir() string { return filepath.Join(m.dir, "report") }

func (m *clusterFixture) arguments(more ...string) []string {
	return append([]string{
		"run", "--tier", "cluster", "--cluster-command", m.create, "--cluster-teardown-command", m.teardown, "--expectations", "none", "--report-dir", m.reportDir(),
	}, more...)
}

func (m *clusterFixture) run(more ...string) (stdout, stderr string, code int) {
	m.t.Helper()
	return runConformanceWithEnv(m.t, m.dir, m.env(), m.arguments(more...)...)
}

func (m *clusterFixture) readReport() *report.Report {
	m.t.Helper()
	data, err := os.ReadFile(filepath.Join(m.reportDir(), report.JSONFile))
	if err != nil {
		m.t.Fatal(err)
	}
	var r report.Report
	if err := json.Unmarshal(data, &r); err != nil {
		m.t.Fatal(err)
	}
	return &r
}

// expectNoLeftovers asserts that the given number of clusters were torn down, and that none left anything behind.
func (m *clusterFixture) expectNoLeftovers(clusters int) {
	m.t.Helper()
	if m.livenessPipe != nil { // wait for all processes, because the child of a killed run still writes its report
		if err := m.livenessPipe.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
			m.t.Fatal(err)
		}
		if _, err := io.Copy(io.Discard, m.livenessPipe); err != nil {
			m.t.Errorf("a process of the run is left: %v", err)
		}
	}
	if left := m.clusterPIDs(); len(left) > 0 || m.teardownCount() != clusters {
		m.t.Errorf("clusters are left: %v; %d teardowns, want %d", left, m.teardownCount(), clusters)
	}
	if files, err := os.ReadDir(m.tmpDir); err != nil || len(files) > 0 {
		m.t.Errorf("files are left: %v, error %v", files, err)
	}
}

func TestACommandMakesAClusterForEachServiceRange(t *testing.T) {
	m := newClusterFixture(t)
	stdout, stderr, code := m.run("--focus", "alloc-dynamic-assigned", "--focus", "api-loadbalancer-*", "--service-cidr", "10.96.0.0/24", "--service-cidr", "10.97.0.0/25,fd00::/112")
	if code != report.ExitConformant || stderr != "" {
		t.Fatalf("exit code %d\n%s%s", code, stdout, stderr)
	}
	m.expectNoLeftovers(2)
	r := m.readReport()
	var ranges []string
	for _, c := range r.Checks {
		if !slices.Contains(ranges, c.ServiceCIDR) {
			ranges = append(ranges, c.ServiceCIDR)
		}
	}
	if r.Candidate.Tier != "cluster" || !slices.Contains(ranges, "10.96.0.0/24") || !slices.Contains(ranges, "10.97.0.0/25,fd00::/112") {
		t.Errorf("tier %s, ranges %q", r.Candidate.Tier, ranges)
	}
	if !r.Candidate.Careful {
		t.Error("load balancers may be made, which a cloud bills")
	}
	if !strings.Contains(stdout, "all 2 clusters") || strings.Count(stdout, "reports: ") != 1 || strings.ContainsAny(stdout, "\x1e\x1b\r") {
		t.Errorf("it said\n%s", stdout)
	}
}

func TestACommandMayChooseTheServiceRange(t *testing.T) {
	m := newClusterFixture(t)
	m.create = strings.ReplaceAll(m.create, "{service-cidr}", "10.98.0.0/24")
	stdout, stderr, code := m.run("--focus", "alloc-dynamic-assigned", "--allow-disruptive")
	if code != report.ExitConformant || !strings.Contains(stdout, "with Service CIDR 10.98.0.0/24") || strings.Contains(stdout, "10.96") {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
	if m.readReport().Candidate.Careful {
		t.Error("--allow-disruptive is not heeded")
	}
	m.expectNoLeftovers(1)
}

func TestAClusterThatACommandCouldNotMakeIsUnknown(t *testing.T) {
	for name, c := range map[string]struct {
		create func(string) string
		want   string
	}{
		"it fails":      {func(string) string { return "echo no quota >&2; exit 3" }, "cluster command: exit status 3: ⟦no quota⟧; its logs are in "},
		"another range": {func(s string) string { return strings.ReplaceAll(s, "{service-cidr}", "10.99.0.0/16") }, "the cluster has [10.99.0.0/16], not [10.96.0.0/24]"},
		"no kubeconfig": {func(string) string { return "echo done" }, "it printed something else"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newClusterFixture(t)
			m.create = c.create(m.create)
			stdout, stderr, code := m.run("--focus", "alloc-dynamic-assigned", "--service-cidr", "10.96.0.0/24")
			if code != report.ExitUnknown || !strings.Contains(stdout, c.want) || stderr != "" {
				t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
			}
			for _, checked := range m.readReport().Checks {
				if !strings.HasPrefix(checked.Reason, "no cluster: ") || !strings.Contains(checked.Reason, redact.Report(c.want)) || strings.Contains(checked.Reason, "\n") {
					t.Errorf("a check is %s: %q", checked.Verdict, checked.Reason)
				}
			}
			if logs, _ := filepath.Glob(filepath.Join(m.reportDir()+"-logs", "*", "cluster-command.log")); len(logs) != 1 {
				t.Errorf("logs %v", logs)
			}
			m.expectNoLeftovers(1)
		})
	}
}

func TestAClusterOfACommandIsKept(t *testing.T) {
	m := newClusterFixture(t)
	stdout, stderr, code := m.run("--focus", "alloc-dynamic-assigned", "--service-cidr", "10.96.0.0/24", "--keep")
	if code != report.ExitConformant || !strings.Contains(stdout, "is kept: kubeconfig "+m.tmpDir) || !strings.Contains(stdout, `rm "$D/conformance-`) {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
	if _, stderr, code := runConformanceWithEnv(t, m.dir, m.env(), "cleanup"); code != 0 || m.teardownCount() != 0 || len(m.clusterPIDs()) != 1 {
		t.Errorf("cleanup: exit code %d, %s; %d teardowns, clusters %v", code, stderr, m.teardownCount(), m.clusterPIDs())
	}
}

// startRun starts a run on one cluster, and returns once a file in m.dir matches the glob pattern. The caller then stops the run.
func (m *clusterFixture) startRun(pattern string, more ...string) (*exec.Cmd, *bytes.Buffer) {
	m.t.Helper()
	cmd := exec.CommandContext(m.t.Context(), os.Args[0], m.arguments(append(more, "--service-cidr", "10.96.0.0/24")...)...)
	cmd.Env = slices.Concat(os.Environ(), []string{runAsProgramEnvVar + "=1"}, m.env())
	cmd.Dir = m.dir
	outputText := &bytes.Buffer{}
	cmd.Stdout, cmd.Stderr = outputText, outputText
	alive, inherited, err := os.Pipe()
	if err != nil {
		m.t.Fatal(err)
	}
	defer inherited.Close()
	m.t.Cleanup(func() { _ = alive.Close() })
	m.livenessPipe, cmd.ExtraFiles = alive, []*os.File{inherited}
	if err := cmd.Start(); err != nil {
		m.t.Fatal(err)
	}
	gomega.NewWithT(m.t).Eventually(func() ([]string, error) { return filepath.Glob(filepath.Join(m.dir, pattern)) }).WithTimeout(time.Minute).ShouldNot(gomega.BeEmpty(), "files %s", pattern)
	return cmd, outputText
}

func TestAnInterruptedRunTearsDownItsCluster(t *testing.T) {
	for name, c := range map[string]struct{ create, until string }{
		"while it is made":   {"; touch $D/half; sleep 1000", "half"},
		"while it is judged": {"", "report/conformance-*/results.partial.jsonl"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newClusterFixture(t)
			m.create += c.create
			cmd, outputText := m.startRun(c.until)
			if err := cmd.Process.Signal(os.Interrupt); err != nil {
				t.Fatal(err)
			}
			signaled := time.Now()
			_ = cmd.Wait()
			if code := cmd.ProcessState.ExitCode(); code != report.ExitUnknown || m.teardownCount() != 1 {
				t.Errorf("exit code %d after %d teardowns\n%s", code, m.teardownCount(), outputText)
			}
			// A process that exceeds its shutdown timeout (3s at least) leaves its temporary files for the next command to remove.
			if time.Since(signaled) >= 3*time.Second {
				runConformanceWithEnv(t, m.dir, m.env(), "cleanup")
			}
			m.expectNoLeftovers(1)
		})
	}
}

func TestCleanupTearsDownTheClusterOfAKilledRun(t *testing.T) {
	m := newClusterFixture(t)
	cmd, _ := m.startRun("report/conformance-*/results.partial.jsonl")
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait()
	if m.teardownCount() != 0 || len(m.clusterPIDs()) != 1 {
		t.Fatalf("%d teardowns, clusters %v", m.teardownCount(), m.clusterPIDs())
	}
	stdout, stderr, code := runConformanceWithEnv(t, t.TempDir(), m.env(), "cleanup")
	if code != 0 || !strings.Contains(stderr, "running its teardown command") || !strings.Contains(stdout, "directory "+m.tmpDir) {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
	gomega.NewWithT(t).Eventually(func() ([]os.DirEntry, error) { // retry, because the child process takes a moment to notice that its parent is gone
		_, _, _ = runConformanceWithEnv(t, t.TempDir(), m.env(), "cleanup")
		return os.ReadDir(m.tmpDir)
	}).WithTimeout(time.Minute).Should(gomega.BeEmpty(), "what is left")
	m.expectNoLeftovers(1)
}

func TestATeardownThatFailsIsCalledAgain(t *testing.T) {
	m := newClusterFixture(t)
	m.teardown = `test -e "$D/free" || { echo the cloud is busy >&2; exit 1; }; ` + m.teardown
	stdout, stderr, code := m.run("--focus", "alloc-dynamic-assigned", "--service-cidr", "10.96.0.0/24")
	if code != report.ExitConformant || !strings.Contains(stderr, "the cloud is busy") || !strings.Contains(stderr, "`conformance cleanup` retries the teardown command") {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
	if _, stderr, code := runConformanceWithEnv(t, m.dir, m.env(), "cleanup"); code != report.ExitHarness || !strings.Contains(stderr, "the cloud is busy") {
		t.Errorf("cleanup: exit code %d, %s", code, stderr)
	}
	if err := os.WriteFile(filepath.Join(m.dir, "free"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, stderr, code := runConformanceWithEnv(t, m.dir, m.env(), "cleanup"); code != 0 {
		t.Errorf("cleanup: exit code %d, %s", code, stderr)
	}
	m.expectNoLeftovers(1)
}

// The child process must get --allow-disruptive only if the user passed it, because that flag creates billable resources. The child must also clean up.
func TestArgumentsOfTheProcessThatJudgesAClusterOfACommand(t *testing.T) {
	for _, disruptive := range []bool{false, true} {
		f := parsedFlags(t, "--tier=cluster")
		f.cluster.commands.create, f.cluster.allowDisruptive = "x", disruptive
		cmd := newRun()
		if err := cmd.ParseFlags(f.childArguments(f.cluster.childFlags(), clusterrun.Judged{Kubeconfig: "kc", ServiceCIDR: "10.96.0.0/24"})[1:]); err != nil {
			t.Fatal(err)
		}
		for name, want := range map[string]string{"tier-name": "cluster", "allow-disruptive": fmt.Sprint(disruptive), "disposable": "false", "cluster-command": ""} {
			if got := cmd.Flags().Lookup(name).Value.String(); got != want {
				t.Errorf("--%s is %s, want %s", name, got, want)
			}
		}
	}
}

func TestOutsideTakesThePlaceholdersOfTheClusterCommand(t *testing.T) {
	m := newClusterFixture(t)
	m.create = `(sleep 0.3; echo 'failed: none for this test' >"$D/{name}.outside") >/dev/null 2>&1 & ` + m.create
	stdout, stderr, code := m.run("--focus", "api-type-default", "--outside", filepath.Join(m.dir, "{name}.outside"))
	if code != report.ExitConformant || strings.Contains(stdout, "cannot send traffic from outside") {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
	m.expectNoLeftovers(1)
}
