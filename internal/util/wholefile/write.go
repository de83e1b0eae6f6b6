// Package wholefile writes files that appear complete or not at all. A reader sees the old content or the new one.
package wholefile

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// Write atomically creates or replaces the file at path. The file gets the given mode regardless of the umask.
func Write(path string, data []byte, mode fs.FileMode) error {
	return Stream(path, mode, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// Stream is like Write, but calls writeContent to write the data. If that fails, Stream returns its error and leaves path unchanged.
func Stream(path string, mode fs.FileMode, writeContent func(io.Writer) error) error {
	file, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-") // in the same directory, so that the rename is atomic
	if err != nil {
		return err
	}
	err = writeContent(file)
	if err == nil {
		err = file.Chmod(mode)
	}
	if err = errors.Join(err, file.Close()); err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		_ = os.Remove(file.Name())
	}
	return err
}
