package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
)

// TestMain makes the test binary act as the conformance program if runAsProgramEnvVar is set, so that tests can run it as a child process.
func TestMain(m *testing.M) {
	// Hashing this binary takes longer than most commands, so child processes get the digest from the environment.
	if digest := os.Getenv(programDigestEnvVar); digest != "" {
		executableDigest = func() (string, error) { return digest, nil }
	}
	if os.Getenv(runAsProgramEnvVar) != "" || os.Getenv("CONFORMANCE_WORKER") != "" {
		os.Exit(Main())
	}
	if os.Getenv(runAsRecorderEnvVar) != "" {
		os.Exit(runChecksAndPrintRequests())
	}
	os.Unsetenv("KUBERNETES_SERVICE_HOST")                                            // otherwise a test in a pod could run against its own cluster
	os.Setenv("KUBECONFIG", filepath.Join(os.TempDir(), "conformance-no-kubeconfig")) // never use the developer's cluster
	os.Setenv(programs.SourcesVariable, "off")                                        // no test may contact the real download hosts
	harness.All()                                                                     // fill the cache of checks now, because the first call is not safe for concurrent use
	if digest, err := executableDigest(); err == nil {
		os.Setenv(programDigestEnvVar, digest)
	}
	code := m.Run()
	os.RemoveAll(sharedCacheDir())
	os.Exit(code)
}

const runAsProgramEnvVar, programDigestEnvVar = "CONFORMANCE_TEST_AS_PROGRAM", "CONFORMANCE_TEST_PROGRAM_DIGEST"

// largeFillChecks matches the checks that fill a large Service CIDR. Tests can skip them, because checks of small CIDRs send the same kinds of requests.
var largeFillChecks = []string{"*divides added*", "*upper band of 10.96.0.0/19?*", "*upper band of 10.96.0.0/2?? then*"}

var skipLargeFillsFlag = " --skip " + strings.ReplaceAll(strings.Join(largeFillChecks, ","), " ", "?")

func runConformance(t *testing.T, dir string, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	return runConformanceWithEnv(t, dir, isolatedEnv(t, dir), args...)
}

// isolatedEnv returns environment variables that keep the program out of the developer's home and temporary directories.
func isolatedEnv(t *testing.T, dir string) []string {
	t.Helper()
	return []string{"HOME=" + dir, "XDG_CACHE_HOME=" + filepath.Join(dir, "cache"), "TMPDIR=" + privateTempDir(t)}
}

// runConformanceWithEnv is like runConformance, but sets the variables in env instead of those from isolatedEnv.
func runConformanceWithEnv(t *testing.T, dir string, env []string, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
	cmd.Dir = dir
	cmd.Env = slices.Concat(os.Environ(), []string{runAsProgramEnvVar + "=1"}, env)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	t.Logf("%.2f s of CPU time: %.200s", (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), strings.Join(args, " "))
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}

// privateTempDir returns a private TMPDIR, so that the program does not find the leftovers of other runs on this
// machine. The path is short enough for Unix sockets.
func privateTempDir(t *testing.T) string {
	t.Helper()
	path, err := os.MkdirTemp("", "t")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(path) })
	return path
}

func TestRunReportsAndExitsByVerdict(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, c := range []struct {
		args string
		code int
		want result.Verdict
	}{
		{"run --focus alloc-upper-band-first --service-cidr 10.96.0.0/26 --seed 7", report.ExitConformant, report.InPart},
		{"run --focus alloc-upper-band-first --service-cidr 10.96.0.0/26 --seed 7 --parallel 2", report.ExitConformant, report.InPart},
		{"run --focus alloc-upper-band-first --service-cidr 10.96.0.0/26 --fault lower-band-first", report.ExitNonConformant, result.NonConformant},
		{"run --focus alloc-upper-band-first --service-cidr 10.96.0.0/27,fd00:10:96::/123", report.ExitConformant, report.InPart},
		{"run --focus alloc-upper-band-first --feature KubeProxy", report.ExitUnknown, result.NotApplicable},
	} {
		t.Run(c.args, func(t *testing.T) {
			stdout, stderr, code := runConformance(t, dir, append(strings.Fields(c.args), "--report-dir", "out", "--skip", "*added ServiceCIDRs*")...)
			if code != c.code {
				t.Fatalf("exit code %d, want %d\n%s%s", code, c.code, stdout, stderr)
			}
			data, err := os.ReadFile(filepath.Join(dir, "out", report.JSONFile))
			if err != nil {
				t.Fatal(err)
			}
			var r report.Report
			if err := json.Unmarshal(data, &r); err != nil {
				t.Fatal(err)
			}
			if r.Verdict != c.want || len(r.Checks) == 0 {
				t.Errorf("verdict %s with %d checks, want %s", r.Verdict, len(r.Checks), c.want)
			}
			if strings.Contains(stdout, "\x1b[") {
				t.Errorf("colours in a pipe: %q", stdout)
			}
			if !strings.Contains(stdout, report.JUnitFile) {
				t.Errorf("the output does not say where the reports are:\n%s", stdout)
			}
		})
	}
}

func TestSlowChecksRunOnTheReferenceUnlessTurnedOff(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string]int{"--seed=1": report.ExitConformant, "--slow=false": report.ExitUnknown} {
		stdout, stderr, code := runConformance(t, t.TempDir(), "run", "--focus", "alloc-repair-unused-2", flag)
		if code != want {
			t.Errorf("%s: exit code %d, want %d\n%s%s", flag, code, want, stdout, stderr)
		}
	}
}

// Runs with one worker and with two workers must give the same report. The test passes flags that change verdicts, to expose a worker that ignores them.
func TestWorkersBuildTheSameReference(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	var reports [][]byte
	for _, parallel := range []string{"1", "2"} {
		dir := t.TempDir()
		runConformance(t, dir, "run", "--suite", "apischema", "--without", "DryRun", "--kubernetes-version", "v1.31.0", "--seed", "7", "--parallel", parallel)
		reports = append(reports, normalizedReport(t, filepath.Join(dir, "conformance-report")))
	}
	if !bytes.Equal(reports[0], reports[1]) {
		t.Errorf("the report of two processes differs from that of one: %s", firstDifference(reports[1], reports[0]))
	}
}

// A relative kubeconfig path must also work for workers that run in other directories.
func TestWorkersFindARelativeKubeconfig(t *testing.T) {
	t.Parallel()
	s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16"})
	dir, name := filepath.Split(s.kubeconfig)
	stdout, stderr, code := runConformance(t, dir, "run", "--tier", "cluster", "--kubeconfig", name, "--focus", "alloc-dynamic-assigned", "--parallel", "2", "--expectations", "none")
	if code != report.ExitConformant {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
	if plan := strings.Index(stdout, "Service CIDRs"); plan < 0 || plan > strings.Index(stdout, "checks, suite") {
		t.Errorf("it is not said beforehand what the run will do:\n%s", stdout)
	}
}

// Addresses from an additional ServiceCIDR must not fail any check, with or without workers.
func TestChecksOfTheRangeDoNotApplyToAnExtendedCluster(t *testing.T) {
	t.Parallel()
	s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/28"})
	more := &networkingv1.ServiceCIDR{ObjectMeta: metav1.ObjectMeta{Name: "more"}, Spec: networkingv1.ServiceCIDRSpec{CIDRs: []string{"10.97.0.0/16"}}}
	if _, err := s.admin.NetworkingV1().ServiceCIDRs().Create(t.Context(), more, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, parallel := range []string{"1", "2"} {
		stdout, stderr, code := runConformance(t, dir, "run", "--tier", "cluster", "--kubeconfig", s.kubeconfig, "--focus", "alloc-dynamic-in-range", "--parallel", parallel,
			"--expectations", "none", "--report-dir", "out")
		data, err := os.ReadFile(filepath.Join(dir, "out", report.JSONFile))
		if err != nil || code != report.ExitUnknown || !strings.Contains(string(data), "also provide 10.97.0.0/16") {
			t.Errorf("exit code %d, error %v\n%s%s%s", code, err, stdout, stderr, data)
		}
	}
}

func TestExplainTellsEverythingAboutARequirement(t *testing.T) {
	t.Parallel()
	stdout, stderr, code := runConformance(t, t.TempDir(), "explain", "alloc-upper-band-first")
	if code != 0 {
		t.Fatal(stderr)
	}
	for _, want := range []string{"alloc-upper-band-first (MUST)", "source", "https://", "check", "suites/allocation/", "fault", "lower-band-first"} {
		if !strings.Contains(stdout, want) {
			t.Errorf("no %q in:\n%s", want, stdout)
		}
	}
}

func TestFailFastEndsWithTheFirstFailure(t *testing.T) {
	t.Parallel()
	stdout, stderr, code := runConformance(t, t.TempDir(), "run", "--focus", "alloc-upper-band-*", "--fault", "lower-band-first", "--skip", "alloc-upper-band-again", "--fail-fast")
	if code != report.ExitNonConformant || !strings.Contains(stdout, "a check failed (--fail-fast)") || !strings.Contains(stdout, "checks did not finish") {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
}

// The fault breaks a secondary requirement of the check. The check's main requirement must still pass.
func TestAnAddressTakenAgainLeavesTheOthersDecided(t *testing.T) {
	t.Parallel()
	stdout, stderr, code := runConformance(t, t.TempDir(), "run", "--focus", "alloc-downgrade-releases-secondary", "--fault", "freed-address-taken-again")
	// The requirement that fails is a SHOULD, which does not affect the exit code.
	if code != report.ExitConformant || !strings.Contains(stdout, "1 passed, 1 failed") || !strings.Contains(stdout, "alloc-freed-stays-free (SHOULD, which does not fail the run)") {
		t.Errorf("exit code %d, want one requirement conformant and the other one red\n%s%s", code, stdout, stderr)
	}
}

func TestMaxWaitReplacesTheWaitForAChange(t *testing.T) {
	t.Parallel()
	args := []string{"run", "--focus", "proxy-service-added: *", "--fault", "cluster-ip-not-served"}
	for _, c := range []struct {
		flags []string
		want  string
	}{{nil, "still wrong after 30s"}, {[]string{"--max-wait", "3s"}, "still wrong after 3s"}, {[]string{"--max-wait", "5m"}, "still wrong after 5m0s"}} {
		stdout, stderr, code := runConformance(t, t.TempDir(), append(args, c.flags...)...)
		if code != report.ExitNonConformant || !strings.Contains(stdout, c.want) {
			t.Errorf("%v: exit code %d, want 1 and %q\n%s%s", c.flags, code, c.want, stdout, stderr)
		}
	}
}

func TestColoursAreForATerminalThatWantsThem(t *testing.T) {
	t.Setenv("NO_COLOR", "")
	if paletteFor(false) != (report.Palette{}) || paletteFor(true) != report.Colours {
		t.Error("want colours on a terminal, and only there")
	}
	t.Setenv("NO_COLOR", "1")
	if paletteFor(true) != (report.Palette{}) {
		t.Error("NO_COLOR is not heeded")
	}
}
