package cli

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/report/site"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/util/owned"
)

// writeFailed gives a write error its exit code. A file in the way that this program did not write is a usage error.
func writeFailed(err error) error {
	if foreign := (*owned.ForeignError)(nil); errors.As(err, &foreign) {
		return usage("%w", err)
	}
	return harness("%w", err)
}

func writeOrShow(out io.Writer, kind *owned.Kind, write string, text []byte) error {
	if write == "" {
		_, err := out.Write(text)
		return err
	}
	if err := kind.Write(write, text); err != nil {
		if at, ok := errors.AsType[*fs.PathError](err); ok { // the path is that of a temporary file
			err = at.Err
		}
		return usage("--write %s: %w", write, err)
	}
	return nil
}

// writeFiles writes files into a collection of bundles. It keeps no ownership record, which would go stale in version control.
func writeFiles(dir string, files map[string][]byte) error {
	err := owned.Collection.Update(dir, func(d *owned.Dir) error { return d.Write(files) })
	if err = errors.Join(err, owned.Forget(dir)); err != nil {
		return writeFailed(err)
	}
	return nil
}

// writeSite writes a website and removes the pages that it no longer has.
func writeSite(dir string, files map[string][]byte) error {
	err := owned.Site.Update(dir, func(d *owned.Dir) error {
		var stale []string
		if site.Is(dir) {
			stale = slices.DeleteFunc(d.Files(""), func(name string) bool { return files[name] != nil || !owned.Site.Has(name) })
		}
		if err := d.Write(files); err != nil {
			return err
		}
		return d.Remove(stale...)
	})
	if err != nil {
		return writeFailed(err)
	}
	return nil
}

func setReportAside(dir string) error { return (&pipeline.Output{ReportDir: dir}).SetAside() }

func isDirectory(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

// copyLogs copies the files in from, if it is a directory, to a subdirectory of a report directory. A log is renamed if
// its name is taken, and the entries of ended that refer to it are updated.
func copyLogs(from, reportDir, subdirectory string, ended []report.EndedProgram) error {
	if !isDirectory(from) {
		return nil
	}
	copies := map[string]string{}
	err := owned.Reports.Update(reportDir, func(d *owned.Dir) error {
		return fs.WalkDir(os.DirFS(from), ".", func(name string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() {
				to := path.Join(subdirectory, name)
				copies[to], err = d.Copy(filepath.Join(from, name), to)
			}
			return err
		})
	})
	for i := range ended {
		if name := copies[ended[i].Log]; name != "" {
			ended[i].Log = name
		}
	}
	return err
}
