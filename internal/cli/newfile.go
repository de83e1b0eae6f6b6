package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// checkNewFile says early why writeNewFile would fail.
func checkNewFile(path string) error {
	if path == "" {
		return errors.New("the file name is empty")
	}
	if _, err := os.Lstat(path); err == nil {
		return fmt.Errorf("%s exists; remove it or specify a new file", path)
	}
	trial, err := os.CreateTemp(filepath.Dir(path), ".conformance-")
	if err != nil {
		return fmt.Errorf("cannot write to the directory %s: %w", filepath.Dir(path), errors.Unwrap(err))
	}
	return errors.Join(trial.Close(), os.Remove(trial.Name()))
}

// writeNewFile writes a file that does not exist yet.
func writeNewFile(path string, data []byte, mode fs.FileMode) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = file.Write(data)
	if err = errors.Join(err, file.Close()); err != nil {
		_ = os.Remove(path)
	}
	return err
}
