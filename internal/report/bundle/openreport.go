package bundle

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"strings"

	"github.com/service-conformance/conformance/internal/report"
)

// Stdin is the path that stands for standard input.
const Stdin = "-"

// IsArchive reports whether a path is a bundle archive, by its name or its header.
func IsArchive(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // do not peek into a pipe, which can be read only once
		return false
	}
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	return startsArchive(bufio.NewReader(f)) || strings.HasSuffix(path, ".tar.gz")
}

func startsArchive(r *bufio.Reader) bool { return hasMagic(r, 0, "\x1f\x8b") || isTar(r) }

func isTar(r *bufio.Reader) bool { return hasMagic(r, 257, "ustar") }

func hasMagic(r *bufio.Reader, offset int, magic string) bool {
	start, err := r.Peek(offset + len(magic))
	return err == nil && bytes.HasSuffix(start, []byte(magic))
}

// OpenReport reads the report of a report directory, a report.json or a bundle. The last two may come from Stdin.
func OpenReport(path string) (r *report.Report, err error) {
	var files Files
	switch {
	case path == Stdin:
		in := bufio.NewReader(os.Stdin)
		if path = "standard input"; !startsArchive(in) {
			return report.Read(path, in)
		}
		if files, err = readArchive(in); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	case IsArchive(path):
		if files, err = Open(path); err != nil {
			return nil, err
		}
	default:
		return report.Open(path)
	}
	if r, err = files.Report(); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return r, nil
}
