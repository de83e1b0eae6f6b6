package cli

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/testutil/prerequisite"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
)

// withoutNamespacesEnvVar makes the test binary run conformance as a root user that cannot create network namespaces.
const withoutNamespacesEnvVar = "CONFORMANCE_TEST_WITHOUT_NAMESPACES"

func init() {
	if isolation.Isolated() { // this process is the probe that isolation.Works starts
		os.Setenv(runAsProgramEnvVar, "1")
	}
	if os.Getenv(withoutNamespacesEnvVar) == "" {
		return
	}
	// The limit applies only to this process's user namespace.
	if err := os.WriteFile("/proc/sys/user/max_net_namespaces", []byte("0"), 0); err != nil {
		panic(err)
	}
	os.Unsetenv(withoutNamespacesEnvVar)
}

func requireNamespaces(t *testing.T) {
	t.Helper()
	prerequisite.Require(t, isolation.Works())
}

// A run that selects traffic checks without permission to create namespaces must be rejected before anything is built,
// whatever else it selects.
func TestTrafficThatCannotBeSentIsNoPass(t *testing.T) {
	t.Parallel()
	requireNamespaces(t)
	dir := t.TempDir()
	for _, args := range []string{
		"run --tier lab --proxy-command /does/not/exist --focus alloc-any-port,proxy-clusterip-reachable",
		"run --tier lab --suite allocation,proxy",
		"run --tier lab",
		"lab up --kubeconfig kc --proxy-command /does/not/exist",
		"lab up --kubeconfig kc --nodes 2",
	} {
		t.Run(args, func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), os.Args[0], strings.Fields(args)...)
			cmd.Dir, cmd.Env = dir, append(os.Environ(), runAsProgramEnvVar+"=1", withoutNamespacesEnvVar+"=1", "HOME="+dir)
			cmd.SysProcAttr = &syscall.SysProcAttr{
				Cloneflags:  syscall.CLONE_NEWUSER,
				UidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Geteuid(), Size: 1}},
				GidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getegid(), Size: 1}},
			}
			var out bytes.Buffer
			cmd.Stdout, cmd.Stderr = &out, &out
			if exit := (*exec.ExitError)(nil); !errors.As(cmd.Run(), &exit) || exit.ExitCode() != report.ExitUsage {
				t.Errorf("exit code %d, not %d", cmd.ProcessState.ExitCode(), report.ExitUsage)
			}
			if outputText := out.String(); !strings.Contains(outputText, "this user cannot create network namespaces") || strings.Contains(outputText, "run as root") {
				t.Errorf("it said %q", outputText)
			}
		})
	}
	reports := filepath.Join(dir, "conformance-report")
	if left, _ := filepath.Glob(filepath.Join(dir, "*")); len(left) != 1 || !strings.Contains(mustReadFile(t, filepath.Join(reports, report.JUnitFile)), "<error") {
		t.Errorf("it wrote %v, want only a JUnit file with an error", left)
	}
	if _, err := report.Open(reports); err == nil {
		t.Error("it wrote a report")
	}
}
