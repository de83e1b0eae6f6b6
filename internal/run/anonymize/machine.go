package anonymize

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
)

// systemDirectoryPattern matches directories that are the same on every machine.
var systemDirectoryPattern = regexp.MustCompile(`^/(s?bin|usr(/local)?/s?bin|(dev|proc|sys|lib/modules|etc/kubernetes)(/.*)?|etc|run|var/run)$`)

// addMachine registers the name of this machine, and its directories.
func (b *Bundle) addMachine() {
	for _, known := range []struct {
		find        func() (string, error)
		placeholder string
	}{
		{os.Hostname, "HOSTNAME"}, {os.Getwd, "$PWD"}, {os.UserHomeDir, "$HOME"}, {os.UserCacheDir, "$CACHE"}, {os.Executable, "conformance"},
	} {
		if value, err := known.find(); err == nil {
			b.values.Add(value, known.placeholder)
		}
	}
	b.values.Add(filepath.Clean(os.TempDir()), "$TMPDIR")
	if _, file, _, _ := runtime.Caller(0); filepath.IsAbs(file) { // a stack trace has the directory that the binary was built in
		source, _, _ := strings.Cut(file, "/internal/run/")
		b.values.Add(source, "$SOURCE")
	}
	for _, dir := range b.directories {
		if !systemDirectoryPattern.MatchString(dir) {
			b.values.Add(dir, "$DIR")
		}
	}
}
