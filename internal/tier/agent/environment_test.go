//go:build linux

package agent

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestEnvironmentIsToldWithoutTheConfiguration(t *testing.T) {
	r := startTestAgent(t, Config{})
	t.Setenv(ConfigVariable, `{"tokenDigest":"`+TokenDigest(testToken)+`"}`)
	t.Setenv("WEB_SERVICE_HOST", "10.96.0.7")
	t.Setenv("A_SERVICE_TEXT", "two\nlines, a=b")
	variables, err := r.client.Environment(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if !slices.IsSorted(variables) || !slices.Contains(variables, "WEB_SERVICE_HOST=10.96.0.7") || !slices.Contains(variables, "A_SERVICE_TEXT=two\nlines, a=b") {
		t.Errorf("told %q", variables)
	}
	if strings.Contains(strings.Join(variables, "\n"), ConfigVariable) {
		t.Error("the configuration of the agent is told")
	}
}

func TestTheEnvironmentIsThatFromBeforeTheShell(t *testing.T) {
	file := filepath.Join(t.TempDir(), "environ")
	if err := os.WriteFile(file, []byte("B=two\nlines\x00"+ConfigVariable+"={}\x009APP_PORT=80\x00"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv(EnvironmentFileVariable, file)
	if got, err := containerEnvironment(); err != nil || !slices.Equal(got, []string{"9APP_PORT=80", "B=two\nlines"}) {
		t.Errorf("%q, %v", got, err)
	}
}
