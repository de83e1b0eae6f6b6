// Package sonobuoy is what a plugin owes to Sonobuoy. It writes results into a folder that it shares with the worker
// beside it, and a file that tells where they are. It tells how far it is. What Sonobuoy demands was read from its
// release v0.57.5: pkg/worker, pkg/plugin and pkg/client/results of https://github.com/vmware-tanzu/sonobuoy.
package sonobuoy

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/service-conformance/conformance/internal/util/owned"
)

// ResultsVariable names the shared folder; without it the folder is DefaultResultsDir.
const (
	ResultsVariable   = "SONOBUOY_RESULTS_DIR"
	DefaultResultsDir = "/tmp/sonobuoy/results"
)

// Names of files in the shared folder.
const (
	doneFile    = "done"
	archiveFile = "conformance.tar.gz" // the aggregator unpacks what ends in .gz
	reportDir   = "conformance"
)

// Results is the shared folder. The worker waits for the file "done" in it, and then sends the file that "done" names
// to the aggregator. How the process of the plugin ends does not matter then. Without "done" a failed one counts as an
// error of the plugin, five minutes later.
type Results struct{ dir string }

// OpenResults takes the shared folder, which Sonobuoy has made, and removes from it what an earlier process of the plugin left.
func OpenResults() (*Results, error) {
	dir := os.Getenv(ResultsVariable)
	if dir == "" {
		dir = DefaultResultsDir
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(dir); err != nil {
		return nil, fmt.Errorf("results directory: %w; Sonobuoy normally creates it and sets %s", err, ResultsVariable)
	} else if !info.IsDir() {
		return nil, fmt.Errorf("%s is not a directory; set %s to the results directory", dir, ResultsVariable)
	}
	r := &Results{dir}
	shared := owned.Layout{doneFile: owned.Done, archiveFile: owned.Results}
	if err := errors.Join(removeOld(dir, shared), removeOld(r.ReportDir(), owned.Reports)); err != nil {
		return nil, fmt.Errorf("results directory: %w", err)
	}
	if err := os.MkdirAll(r.ReportDir(), 0o755); err != nil {
		return nil, fmt.Errorf("results directory is not writable: %w", err)
	}
	return r, nil
}

// removeOld removes earlier results. It fails on a foreign file with the name of one, which Sonobuoy would take for ours.
func removeOld(dir string, layout owned.Layout) error {
	names := slices.Sorted(maps.Keys(layout))
	return layout.Update(dir, func(d *owned.Dir) error { return errors.Join(d.Remove(names...), d.Check(names...)) })
}

// ReportDir is the directory for the reports of the run. It exists and holds no earlier report.
func (r *Results) ReportDir() string { return filepath.Join(r.dir, reportDir) }

// Submit packs those of the files that exist, by their base names, and hands the archive over, whose path it returns. It is the last thing that a
// plugin does: "done" appears when the archive is complete, with all that it says.
func (r *Results) Submit(files ...string) (archive string, err error) {
	archive = filepath.Join(r.dir, archiveFile)
	if err := owned.Results.Stream(archive, func(w io.Writer) error { return pack(w, files) }); err != nil {
		return "", fmt.Errorf("archive the results: %w", err)
	}
	if err := owned.Done.Write(filepath.Join(r.dir, doneFile), []byte(archive)); err != nil {
		return "", fmt.Errorf("write Sonobuoy's done file: %w", err)
	}
	return archive, nil
}

// pack writes a compressed tar archive of those of the files that exist.
func pack(w io.Writer, files []string) error {
	compressed := gzip.NewWriter(w)
	packed := tar.NewWriter(compressed)
	for _, path := range files {
		data, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			err = packed.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: filepath.Base(path), Mode: 0o644, Size: int64(len(data))})
		}
		if err == nil {
			_, err = packed.Write(data)
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(packed.Close(), compressed.Close())
}
