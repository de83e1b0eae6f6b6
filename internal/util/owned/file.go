package owned

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// outputMode lets other users, such as a web server or Sonobuoy's worker, read the output.
const outputMode = 0o644

// ForeignError means that a path cannot be written, because it holds something that this program did not write.
type ForeignError struct {
	Path string
	kind *Kind
}

func (e *ForeignError) Error() string {
	what := "a file"
	if e.kind != nil {
		what = e.kind.name
	}
	return fmt.Sprintf("refusing to replace %s: it is not %s as written by conformance; move it or choose another path", e.Path, what)
}

// isStream reports whether path is a pipe or a device such as /dev/stdout.
func isStream(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode()&(fs.ModeNamedPipe|fs.ModeCharDevice) != 0
}

// resolveSymlinks returns the target of path, so that a write replaces the target and keeps the symbolic link.
func resolveSymlinks(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	return path
}

// Check returns an error unless path does not exist, or is a file of this kind, an empty file (as mktemp creates), a pipe or a device.
func (k *Kind) Check(path string) error {
	info, err := os.Lstat(resolveSymlinks(path))
	switch {
	case errors.Is(err, fs.ErrNotExist), isStream(path):
		return nil
	case err != nil:
		return err
	case info.Mode().IsRegular() && (info.Size() == 0 || k.matches(path)):
		return nil
	}
	return &ForeignError{path, k}
}

// Write writes a file of this kind if Check allows it.
func (k *Kind) Write(path string, data []byte) error {
	return k.Stream(path, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// Stream is like Write, but calls writeContent to write the data.
func (k *Kind) Stream(path string, writeContent func(io.Writer) error) error {
	if err := k.Check(path); err != nil {
		return err
	}
	if !isStream(path) {
		return wholefile.Stream(resolveSymlinks(path), outputMode, writeContent)
	}
	stream, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(writeContent(stream), stream.Close())
}

// SetAside renames an earlier result to PATH.previous, so that it cannot be mistaken for the result of the work that is about to start.
func (k *Kind) SetAside(path string) error {
	if err := k.Check(path); err != nil || !exists(path) || isStream(path) {
		return err
	}
	previous := path + ".previous"
	if !isRegular(previous) || !k.matches(previous) {
		previous = unusedName("", previous)
	}
	return os.Rename(path, previous)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func isRegular(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode().IsRegular()
}

// unusedName returns the first of name, name.2, name.3 and so on that does not exist in dir.
func unusedName(dir, name string) string {
	free := name
	for n := 2; exists(filepath.Join(dir, free)); n++ {
		free = fmt.Sprintf("%s.%d", name, n)
	}
	return free
}
