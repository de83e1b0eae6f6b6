package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// checkNewFile returns an error if writeNewFile could not create path, so that a command can fail before it does any work.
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
