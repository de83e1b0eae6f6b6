package bundle

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/service-conformance/conformance/internal/report"
)

// IsArchive reports whether a path is a bundle archive, by its name or its gzip header.
func IsArchive(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // do not peek into a pipe, which can be read only once
		return false
	}
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	var magic [2]byte
	_, err = io.ReadFull(f, magic[:])
	return err == nil && magic == [2]byte{0x1f, 0x8b} || strings.HasSuffix(path, ".tar.gz")
}

// OpenReport reads the report of a report directory, a report.json or a bundle.
func OpenReport(path string) (*report.Report, error) {
	if !IsArchive(path) {
		return report.Open(path)
	}
	files, err := Open(path)
	if err != nil {
		return nil, err
	}
	r, err := files.Report()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return r, nil
}
