package kindcluster

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"
)

func newFakeShellPool(t *testing.T, commands map[string]string) *shellPool {
	t.Helper()
	commands["sleep"] = cmp.Or(commands["sleep"], `exec /bin/sleep "$@"`)
	installFakeNode(t, commands)
	all, err := NewKind("x", "").nodes()
	if err != nil {
		t.Fatal(err)
	}
	s := &shellPool{node: all[0]}
	t.Cleanup(s.close)
	return s
}

func TestScriptsShareAShellButNoState(t *testing.T) {
	s := newFakeShellPool(t, map[string]string{})
	first, _ := s.run(t.Context(), "echo $PPID")
	large := strings.Repeat("x", 100_000)
	for _, c := range []struct{ script, stdout, err string }{
		{script: "left=over; printf 'no newline'", stdout: "no newline"},
		{script: `echo "'$left'"; echo`, stdout: "''\n\n"},
		{script: "read -r line || echo no input", stdout: "no input\n"},
		{script: "echo before; echo why >&2; exit 3", stdout: "before\n", err: "node node: exit status 3: why"},
		{script: "false; echo after", err: "node node: exit status 1: "},
		{script: "v=" + large + "; echo $v >&2; echo $v", stdout: large + "\n"},
		{script: "echo $PPID", stdout: first},
	} {
		stdout, err := s.run(t.Context(), c.script)
		if stdout != c.stdout || (err == nil) != (c.err == "") || err != nil && err.Error() != c.err {
			t.Errorf("%.50s: got %.50q, %v; want %.50q, %q", c.script, stdout, err, c.stdout, c.err)
		}
	}
}

func TestAScriptThatWaitsBlocksNoOther(t *testing.T) {
	s := newFakeShellPool(t, map[string]string{})
	file := t.TempDir() + "/file"
	var waiting sync.WaitGroup
	defer waiting.Wait()
	for _, script := range []string{"echo >" + file + "1; until test -e " + file + "2", "echo >" + file + "2; until test -e " + file + "1"} {
		waiting.Go(func() {
			if _, err := s.run(t.Context(), script+"; do sleep 0.01; done"); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestAShellThatEndsOrIsCanceledIsReplaced(t *testing.T) {
	s := newFakeShellPool(t, map[string]string{})
	if _, err := s.run(t.Context(), "kill -KILL $PPID"); err == nil {
		t.Error("the end of the shell is not reported")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := s.run(ctx, "while kill -0 $PPID; do sleep 0.01; done; echo late"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want the error of the context", err)
	}
	if stdout, err := s.run(t.Context(), "echo next"); stdout != "next\n" || err != nil {
		t.Errorf("got %q, %v", stdout, err)
	}
}
