package cli

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/site"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/util/owned"
)

// wrapWriteError wraps err as a usage error if a file that this program did not write is in the way, and otherwise as an internal error.
func wrapWriteError(err error) error {
	if foreign := (*owned.ForeignError)(nil); errors.As(err, &foreign) {
		return usage("%w", err)
	}
	return harnessError("%w", err)
}

func writeFileOrPrint(out io.Writer, kind *owned.Kind, outputPath string, text []byte) error {
	if outputPath == "" || outputPath == standardStream {
		_, err := out.Write(text)
		return err
	}
	if err := kind.Write(outputPath, text); err != nil {
		if at, ok := errors.AsType[*fs.PathError](err); ok { // drop the path, which names a temporary file
			err = at.Err
		}
		return usage("--write %s: %w", outputPath, err)
	}
	return nil
}

// writeCollectionFiles writes files into dir, a directory of bundles. It then deletes this program's record of
// which files it wrote, because dir is under version control, where that record would go stale.
func writeCollectionFiles(dir string, files map[string][]byte) error {
	err := owned.Collection.Update(dir, func(d *owned.Dir) error { return d.Write(files) })
	if err = errors.Join(err, owned.Forget(dir)); err != nil {
		return wrapWriteError(err)
	}
	return nil
}

// writeSite writes the files of a website to dir, and removes earlier pages that are no longer among them.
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
		return wrapWriteError(err)
	}
	return nil
}

func moveOldReportAside(dir string) error { return (&pipeline.Output{ReportDir: dir}).SetAside() }

func isDirectory(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

// copyLogs copies the files in sourceDir, if it exists, to reportDir/subdirectory. If the name of a log is taken, the copy
// gets another name, and the entries of endedPrograms that refer to that log are updated.
func copyLogs(sourceDir, reportDir, subdirectory string, endedPrograms []report.EndedProgram) error {
	if !isDirectory(sourceDir) {
		return nil
	}
	copies := map[string]string{}
	err := owned.Reports.Update(reportDir, func(d *owned.Dir) error {
		return fs.WalkDir(os.DirFS(sourceDir), ".", func(name string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() {
				to := path.Join(subdirectory, name)
				copies[to], err = d.Copy(filepath.Join(sourceDir, name), to)
			}
			return err
		})
	})
	for i := range endedPrograms {
		if name := copies[endedPrograms[i].Log]; name != "" {
			endedPrograms[i].Log = name
		}
	}
	return err
}
