// Package sonobuoy implements Sonobuoy's plugin protocol. Results writes to the directory shared with the worker
// sidecar and marks it done, and Progress sends progress updates. The protocol follows release v0.57.5: pkg/worker,
// pkg/plugin and pkg/client/results of https://github.com/vmware-tanzu/sonobuoy.
package sonobuoy

import (
	"archive/tar"
	"cmp"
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

// ResultsVariable holds the path of the shared directory. The default is DefaultResultsDir.
const (
	ResultsVariable   = "SONOBUOY_RESULTS_DIR"
	DefaultResultsDir = "/tmp/sonobuoy/results"
)

const (
	doneFile      = "done"
	archiveFile   = "conformance.tar.gz" // Sonobuoy unpacks files whose names end in .gz
	reportDirName = "conformance"
)

// Results is the directory shared with Sonobuoy's worker. The worker waits for the file "done", and sends the file
// named in it to the aggregator, whatever the plugin's exit code. If the plugin fails without writing "done", Sonobuoy
// reports a plugin error five minutes later.
type Results struct{ dir string }

// OpenResults opens the shared directory, which Sonobuoy has created, and removes the results of an earlier plugin process.
func OpenResults() (*Results, error) {
	dir := cmp.Or(os.Getenv(ResultsVariable), DefaultResultsDir)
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
	if err := errors.Join(removeOldResults(dir, shared), removeOldResults(r.ReportDir(), owned.Reports)); err != nil {
		return nil, fmt.Errorf("results directory: %w", err)
	}
	if err := os.MkdirAll(r.ReportDir(), 0o755); err != nil {
		return nil, fmt.Errorf("results directory is not writable: %w", err)
	}
	return r, nil
}

// removeOldResults removes earlier results from dir. It fails if another program's file has a result's name, because Sonobuoy would collect that file.
func removeOldResults(dir string, layout owned.Layout) error {
	names := slices.Sorted(maps.Keys(layout))
	return layout.Update(dir, func(d *owned.Dir) error { return errors.Join(d.Remove(names...), d.Check(names...)) })
}

// ReportDir is the directory for the reports of the run. It exists and holds no earlier report.
func (r *Results) ReportDir() string { return filepath.Join(r.dir, reportDirName) }

// Submit archives the files that exist, under their base names, and returns the path of the archive. It must be the
// plugin's last action: it writes "done" atomically once the archive is complete.
func (r *Results) Submit(files ...string) (archive string, err error) {
	archive = filepath.Join(r.dir, archiveFile)
	if err := owned.Results.Stream(archive, func(w io.Writer) error { return writeTarGz(w, files) }); err != nil {
		return "", fmt.Errorf("archive the results: %w", err)
	}
	if err := owned.Done.Write(filepath.Join(r.dir, doneFile), []byte(archive)); err != nil {
		return "", fmt.Errorf("write Sonobuoy's done file: %w", err)
	}
	return archive, nil
}

// writeTarGz writes the files to w as a compressed tar archive, skipping any that do not exist.
func writeTarGz(w io.Writer, files []string) error {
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
