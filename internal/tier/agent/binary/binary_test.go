package binary

import (
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/service-conformance/conformance"
)

func TestEmbeddedSourceIsComplete(t *testing.T) {
	cmd := exec.Command("go", "list", "-deps", "./cmd/conformance-agent")
	cmd.Dir = t.TempDir()
	cmd.Env = append(cmd.Environ(), "GOOS=linux", "GOWORK=off", "GOPROXY=off", "GOFLAGS=-buildvcs=false")
	if err := os.CopyFS(cmd.Dir, conformance.AgentSource); err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = t.Output()
	if err := cmd.Run(); err != nil {
		t.Errorf("add the missing package to agentsource.go: %v", err)
	}
}

func TestCompileCachesBySource(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs XDG_CACHE_HOME")
	}
	goCache, err := exec.Command("go", "env", "GOCACHE").Output()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOCACHE", strings.TrimSpace(string(goCache)))
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("GOOS", "darwin")
	t.Setenv("GOFLAGS", "-buildmode=pie")
	source := fstest.MapFS{"go.mod": {Data: []byte("module example\n\ngo 1.27\n")}, "cmd/conformance-agent/main.go": {Data: []byte("package main\nfunc main() {}\n")}}
	for _, run := range []string{"first run", "second run, without Go"} {
		path, err := compile(t.Context(), source, t.TempDir(), runtime.GOARCH, io.Discard)
		if err == nil {
			err = exec.Command(path).Run()
		}
		if err != nil {
			t.Fatalf("%s: %v", run, err)
		}
		t.Setenv("PATH", "")
	}
	if _, err := Compile(t.Context(), t.TempDir(), runtime.GOARCH, io.Discard); err == nil || !strings.Contains(err.Error(), "release archive") {
		t.Errorf("other source, without Go: got %v, want an error with the fix", err)
	}
}
