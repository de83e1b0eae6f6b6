package process

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCommandsThatCannotBeStarted(t *testing.T) {
	dir := t.TempDir()
	plain := filepath.Join(dir, "plain")
	if err := os.WriteFile(plain, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	for command, want := range map[string]string{
		"/does/not/exist --flag":       "executable /does/not/exist not found",
		"no-such-program-of-anybody x": "executable no-such-program-of-anybody not found",
		dir:                            "is a directory",
		plain + " {node}":              "is not executable",
		"":                             "",
		"/bin/sh -c 'echo {node}'":     "",
		"sleep 1":                      "",
		"if true; then echo; fi":       "",
		"VARIABLE=1 no-such-program":   "", // Startable skips a command that needs a shell to interpret it
		"$HOME/no-such-program":        "",
	} {
		err := Startable(command)
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %v, want %q", command, err, want)
		}
	}
}
