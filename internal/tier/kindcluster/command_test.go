//go:build unix

package kindcluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/onsi/gomega"
	"k8s.io/client-go/tools/clientcmd"
)

// nodelessKubeconfig starts a fake API server that has no nodes, and returns the text of its kubeconfig.
func nodelessKubeconfig(t *testing.T) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"kind":"NodeList","apiVersion":"v1"}`)
	}))
	t.Cleanup(server.Close)
	return fmt.Sprintf(`{"apiVersion":"v1","kind":"Config","clusters":[{"name":"c","cluster":{"server":%q}}],"contexts":[{"name":"c","context":{"cluster":"c"}}],"current-context":"c"}`, server.URL)
}

// newTestCommand returns a Command with the given create command. Its commands can use the directory $D, where $D/kc is a kubeconfig.
func newTestCommand(t *testing.T, create string) (c Command, dir string) {
	t.Helper()
	dir = t.TempDir()
	t.Setenv("D", dir)
	if err := os.WriteFile(filepath.Join(dir, "kc"), []byte(nodelessKubeconfig(t)), 0o600); err != nil {
		t.Fatal(err)
	}
	return Command{Name: "n", ServiceCIDR: "10.96.0.0/16,fd00::/112", Create: create, Teardown: "echo {name} {service-cidr} >>$D/gone", Folder: t.TempDir()}, dir
}

func acceptAnyCluster(context.Context, string) error { return nil }

func teardownCount(t *testing.T, dir string) int {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "gone"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	return strings.Count(string(text), "n 10.96.0.0/16,fd00::/112\n")
}

func expectTeardownRecords(t *testing.T, folder string, want int) {
	t.Helper()
	if names, err := Commands(folder); err != nil || len(names) != want {
		t.Errorf("clusters that the next start would remove: %v, error %v, want %d", names, err, want)
	}
}

func TestCommandMakesAClusterAndRemovesIt(t *testing.T) {
	// A background process keeps the command's outputs open, as a cluster of local processes would.
	c, dir := newTestCommand(t, `echo made {name} {service-cidr} >&2; echo "$KUBECONFIG" >$D/own; sleep 1000 & echo $! >$D/pid; cat $D/kc`)
	made, err := CreateByCommand(t.Context(), c, "", func(_ context.Context, kubeconfig string) error {
		_, err := clientcmd.LoadFromFile(kubeconfig)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Kill(readPIDFile(t, dir), syscall.SIGKILL) }()
	if own, err := os.ReadFile(filepath.Join(dir, "own")); err != nil || !strings.HasPrefix(string(own), c.Folder) {
		t.Errorf("KUBECONFIG of the command is %q, error %v: it is not a file of the run's own", own, err)
	}
	if syscall.Kill(readPIDFile(t, dir), 0) != nil {
		t.Error("what the command has left running was ended")
	}
	logs := filepath.Join(t.TempDir(), "logs")
	if err := made.ExportLogs(t.Context(), logs); err != nil {
		t.Error(err)
	}
	if text, err := os.ReadFile(filepath.Join(logs, commandLogName)); err != nil || string(text) != "made n 10.96.0.0/16,fd00::/112\n" {
		t.Errorf("log %q, error %v", text, err)
	}
	expectTeardownRecords(t, c.Folder, 1)
	if err := made.Delete(t.Context()); err != nil || teardownCount(t, dir) != 1 {
		t.Errorf("error %v, the teardown was called %d times", err, teardownCount(t, dir))
	}
	expectTeardownRecords(t, c.Folder, 0)
}

func readPIDFile(t *testing.T, dir string) int {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "pid"))
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	return pid
}

func TestCommandThatFailsIsTornDown(t *testing.T) {
	misfit := errors.New("another range")
	for name, c := range map[string]struct {
		create   string
		validate func(context.Context, string) error
		want     string
	}{
		"exit code":         {"echo one >&2; echo no quota >&2; exit 3", acceptAnyCluster, "cluster command: exit status 3: ⟦no quota⟧; its logs are in "},
		"no such program":   {"conformance-no-such-program", acceptAnyCluster, "exit status 127: "},
		"nothing printed":   {"echo all went well >&2", acceptAnyCluster, "it printed nothing: ⟦all went well⟧"},
		"a progress report": {"echo making; cat $D/kc", acceptAnyCluster, "it printed something else"},
		"a path":            {"echo $D/kc", acceptAnyCluster, "it printed something else"},
		"cluster misfits":   {"cat $D/kc", func(context.Context, string) error { return misfit }, "another range"},
		"too much":          {"yes | head -c 2000000", acceptAnyCluster, "more than 1 MiB"},
	} {
		t.Run(name, func(t *testing.T) {
			command, dir := newTestCommand(t, c.create)
			logs := filepath.Join(t.TempDir(), "logs")
			_, err := CreateByCommand(t.Context(), command, logs, c.validate)
			if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
				t.Errorf("error %v, want one line with %q", err, c.want)
			}
			if teardownCount(t, dir) != 1 {
				t.Errorf("the teardown was called %d times", teardownCount(t, dir))
			}
			if _, err := os.Stat(filepath.Join(logs, commandLogName)); err != nil {
				t.Error(err)
			}
			expectTeardownRecords(t, command.Folder, 0)
		})
	}
}

func TestCommandThatIsInterruptedEndsAndIsTornDown(t *testing.T) {
	for name, heeds := range map[string]string{"heeds it": "", "does not": "trap '' TERM; "} {
		t.Run(name, func(t *testing.T) {
			c, dir := newTestCommand(t, heeds+"sleep 1000 & echo $! >$D/pid.new; mv $D/pid.new $D/pid; wait; sleep 1000")
			ctx, cancel := context.WithCancel(t.Context())
			go func() {
				defer cancel()
				gomega.NewWithT(t).Eventually(filepath.Join(dir, "pid")).WithTimeout(time.Minute).Should(gomega.BeAnExistingFile())
			}()
			_, err := CreateByCommand(ctx, c, "", acceptAnyCluster)
			if !errors.Is(err, context.Canceled) || teardownCount(t, dir) != 1 {
				t.Errorf("error %v, the teardown was called %d times", err, teardownCount(t, dir))
			}
			gomega.NewWithT(t).Eventually(isProcessRunning).WithArguments(readPIDFile(t, dir)).WithTimeout(time.Minute).Should(gomega.BeFalse(), "the process is there") // the killed process may take a moment to disappear
			expectTeardownRecords(t, c.Folder, 0)
		})
	}
}

// isProcessRunning reports whether a process exists and is not a zombie.
func isProcessRunning(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return syscall.Kill(pid, 0) == nil && !errors.Is(err, os.ErrNotExist)
	}
	_, after, _ := strings.Cut(string(stat), ") ")
	return !strings.HasPrefix(after, "Z")
}

func TestCommandThatNeverBeganIsNotTornDown(t *testing.T) {
	c, dir := newTestCommand(t, "cat $D/kc")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := CreateByCommand(ctx, c, "", acceptAnyCluster); !errors.Is(err, context.Canceled) || teardownCount(t, dir) != 0 {
		t.Errorf("error %v, the teardown was called %d times", err, teardownCount(t, dir))
	}
	expectTeardownRecords(t, c.Folder, 0)
}

// A failed teardown is retried in the original working directory until it succeeds.
func TestTheNextStartTearsDownWhatIsLeft(t *testing.T) {
	c, dir := newTestCommand(t, "cat $D/kc")
	c.Teardown = "echo busy >&2; test -e $D/free && pwd >$D/where"
	here := t.TempDir()
	t.Chdir(here)
	made, err := CreateByCommand(t.Context(), c, "", acceptAnyCluster)
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	if err := made.Delete(t.Context()); err == nil || !strings.Contains(err.Error(), "exit status 1: ⟦busy⟧") || !strings.Contains(err.Error(), c.Teardown) {
		t.Errorf("error %v", err)
	}
	expectTeardownRecords(t, c.Folder, 1)
	if err := deleteLeftoverClusters(c.Folder); err == nil || !strings.Contains(err.Error(), "cluster n: ") {
		t.Errorf("error %v", err)
	}
	expectTeardownRecords(t, c.Folder, 1)
	if err := os.WriteFile(filepath.Join(dir, "free"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := deleteLeftoverClusters(c.Folder); err != nil {
		t.Error(err)
	}
	expectTeardownRecords(t, c.Folder, 0)
	if where, err := os.ReadFile(filepath.Join(dir, "where")); err != nil || strings.TrimSpace(string(where)) != here {
		t.Errorf("the teardown was called in %q, error %v, want %s", where, err, here)
	}
}

func TestPasswordOfAKeyReachesNoCommand(t *testing.T) {
	t.Setenv("CONFORMANCE_SIGN_PASSWORD", "open")
	c, dir := newTestCommand(t, "env >$D/env; cat $D/kc")
	if _, err := CreateByCommand(t.Context(), c, "", acceptAnyCluster); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(filepath.Join(dir, "env")); err != nil || strings.Contains(string(text), "CONFORMANCE_SIGN_PASSWORD") {
		t.Errorf("error %v, the command sees\n%s", err, text)
	}
}

func TestCheckKubeconfig(t *testing.T) {
	good := nodelessKubeconfig(t)
	if err := checkKubeconfig([]byte("\n" + good + "\n")); err != nil {
		t.Error(err)
	}
	for text, want := range map[string]string{
		"": "nothing", " \n": "nothing", "{": "something else", "a: b": "something else", "[]": "something else",
		strings.Replace(good, `"current-context":"c"`, `"current-context":"d"`, 1):          "d",
		strings.Replace(good, `"server":`, `"certificate-authority":"ca.crt","server":`, 1): "refers to ca.crt",
	} {
		if err := checkKubeconfig([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error %v, want %q", text, err, want)
		}
	}
}

func FuzzCheckKubeconfig(f *testing.F) {
	f.Add([]byte("apiVersion: v1\nkind: Config\nclusters: [{name: c, cluster: {server: 'https://127.0.0.1'}}]\ncontexts: [{name: c, context: {cluster: c}}]\ncurrent-context: c\n"))
	f.Add([]byte("{"))
	f.Fuzz(func(t *testing.T, text []byte) {
		if checkKubeconfig(text) != nil {
			return
		}
		if config, err := clientcmd.RESTConfigFromKubeConfig(text); err != nil || config.Host == "" {
			t.Errorf("taken, and of no use: %v, %v", config, err)
		}
	})
}
