package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
)

const reportArgumentHelp = "A report is a report.json, a report directory, or a bundle (directory or .tar.gz)."

// isBundleArchive reports whether a path is a bundle archive, by its name or its gzip header.
func isBundleArchive(path string) bool {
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

func isBundle(path string) bool {
	_, err := os.Stat(filepath.Join(path, bundle.ManifestFile))
	return err == nil || isBundleArchive(path)
}

func readReport(path string) (*report.Report, error) {
	if !isBundleArchive(path) {
		return report.Open(path)
	}
	files, err := bundle.Open(path)
	if err != nil {
		return nil, err
	}
	r, err := files.Report()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return r, nil
}

// printJSON prints v as indented JSON. It escapes "#", so that a CI runner cannot mistake any text for a logging command such as "##[error]".
func printJSON(out io.Writer, v any) error {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return harnessError("%w", err)
	}
	fmt.Fprintln(out, strings.ReplaceAll(string(data), "#", `\u0023`))
	return nil
}
