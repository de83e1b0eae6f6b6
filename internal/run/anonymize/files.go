package anonymize

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/util/owned"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// PrivateDir returns the directory beside a report or bundle for what must not be published, such as the output of the user's commands.
func PrivateDir(dir string) string {
	if dir = filepath.Clean(dir); dir == "." || filepath.Base(dir) == ".." {
		dir, _ = filepath.Abs(dir) // the run has already used the working directory
	}
	return dir + "-logs"
}

var jsonFormat = report.Format{File: report.JSONFile, Render: func(r *report.Report) ([]byte, error) {
	data, err := json.MarshalIndent(r, "", "  ")
	return append(data, '\n'), err
}}

// writeFiles renders the formats and the log from r, adds the inputs, and moves all other files out of dir.
func writeFiles(dir string, r *report.Report, inputs map[string][]byte, out io.Writer) error {
	if problems := r.Problems(); len(problems) > 0 {
		return fmt.Errorf("the anonymized report is inconsistent: %w", problems[0])
	}
	written, err := r.WriteFormats(dir, append(report.DefaultFormats(), jsonFormat)...)
	if err != nil {
		return err
	}
	var log bytes.Buffer
	r.WriteFailures(&log, report.Palette{}, nil)
	r.WriteSummary(&log, report.Palette{})
	inputs[bundle.LogFile] = log.Bytes()
	for name, data := range inputs {
		path := filepath.Join(dir, name)
		if err := wholefile.Write(path, data, 0o644); err != nil {
			return err
		}
		written = append(written, path)
	}
	if err := owned.Reports.Update(dir, func(d *owned.Dir) error { return d.Remove(d.Files(report.PreviousFolder + "/")...) }); err != nil {
		return err
	}
	return moveOthers(dir, append(written, filepath.Join(dir, owned.RecordFile)), out)
}

// moveOthers moves what else is in dir to a new directory beside it, because nobody knows what it reveals. The file of --metrics stays.
func moveOthers(dir string, written []string, out io.Writer) error {
	var others []string
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		path := filepath.Join(dir, name)
		if err == nil && !entry.IsDir() && !slices.Contains(written, path) && (!entry.Type().IsRegular() || owned.Metrics.Check(path) != nil) {
			others = append(others, name)
		}
		return err
	})
	if err != nil || len(others) == 0 {
		return err
	}
	if err := os.MkdirAll(PrivateDir(dir), 0o755); err != nil {
		return err
	}
	to, err := os.MkdirTemp(PrivateDir(dir), "files-")
	if err != nil {
		return err
	}
	for _, name := range others {
		fmt.Fprintf(out, "%q is not part of a bundle; moving it to %s\n", name, to)
		if err := os.MkdirAll(filepath.Dir(filepath.Join(to, name)), 0o755); err != nil {
			return err
		}
		if err := os.Rename(filepath.Join(dir, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	return nil
}
