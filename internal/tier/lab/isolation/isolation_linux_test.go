package isolation

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/testutil/fakes"
	"github.com/service-conformance/conformance/internal/tier/lab/process"

	"github.com/service-conformance/conformance/internal/testutil/prerequisite"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

func init() {
	// The fake program "isolating" calls Isolate and prints the result. The isolated child exits with the given code, or kills itself.
	fakes.Programs["isolating"] = func(args []string) {
		if !Isolated() {
			fmt.Println(Isolate(nil))
			return
		}
		code, err := strconv.Atoi(args[0])
		if err != nil {
			_, err := scratch.New("work")
			fakes.Check(err)
			_, err = process.NewRunDir(os.TempDir())
			fakes.Check(err)
			self, _ := os.FindProcess(os.Getpid())
			_ = self.Kill()
			select {}
		}
		os.Exit(code)
	}
}

// Isolate must return the child's exit code. If the child is killed, Isolate must return an error and remove the child's files.
func TestIsolateReturnsHowTheProcessEnded(t *testing.T) {
	prerequisite.Require(t, Works())
	program := filepath.Join(fakes.Install(t, "isolating"), "isolating")
	for ends, want := range map[string]string{"0": "0 <nil>", "2": "2 <nil>", "killed": "0 the lab process was terminated: signal: killed"} {
		cmd, tmp := exec.Command(program, ends), t.TempDir()
		cmd.Env = append(os.Environ(), "TMPDIR="+tmp)
		out, err := cmd.CombinedOutput()
		if output := strings.TrimSpace(string(out)); err != nil || output != want {
			t.Errorf("%s: %q, %v, want %q", ends, output, err, want)
		}
		if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
			t.Errorf("%s: left behind: %v %v", ends, left, err)
		}
	}
}

// Advice to run as root is useless to a user who is already root.
func TestRootIsNotToldToBecomeRoot(t *testing.T) {
	if advice := namespacePermissionHint(0); strings.Contains(advice, "root") || !strings.Contains(advice, "SYS_ADMIN") {
		t.Errorf("root is told: %s", advice)
	}
	if advice := namespacePermissionHint(1000); !strings.Contains(advice, "root") {
		t.Errorf("a user is told: %s", advice)
	}
}
