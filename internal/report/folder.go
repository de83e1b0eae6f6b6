package report

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/util/owned"
	"github.com/service-conformance/conformance/internal/util/redact"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

// Names of the files in a report folder.
const (
	JSONFile    = "report.json"
	partialFile = "results.partial.jsonl"
	lockFile    = ".conformance.lock" // held by the run that writes
	// PreviousFolder holds the reports of the run before, which a run moves away when it begins: what stands beside it is its own.
	PreviousFolder = "previous"
)

// Folder is where a run writes its reports. While the run lasts it keeps every result in a file of JSON lines, so that
// a crash loses none. The file goes when the reports are complete. Not safe for concurrent use.
type Folder struct {
	dir     string
	partial *os.File
	lock    *scratch.Lock
	oldLogs *[]string // cluster log directories that existed before the run; a pointer keeps Folder comparable
	// findings lists the files of findings that this run has written.
	findings *[]string
}

// OpenFolder creates and locks the directory, and moves the results of an earlier run to PreviousFolder. It fails if a file that this
// program did not write has the name of a report. All other files are left alone.
func OpenFolder(dir string) (*Folder, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("report directory: %w; choose another with --report-dir", err)
	}
	lock, err := scratch.AttemptLock(filepath.Join(dir, lockFile))
	if err != nil {
		return nil, fmt.Errorf("report directory is not writable: %w; choose another with --report-dir", err)
	}
	if lock == nil {
		return nil, fmt.Errorf("report directory: another run is writing to %s; choose another with --report-dir", dir)
	}
	err = owned.Reports.Update(dir, setAside)
	var partial *os.File
	if err == nil {
		partial, err = os.OpenFile(filepath.Join(dir, partialFile), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	}
	if err != nil {
		lock.Remove()
		return nil, fmt.Errorf("report directory: %w", err)
	}
	return &Folder{dir: dir, partial: partial, lock: lock, oldLogs: new(clusterLogs(dir)), findings: new([]string)}, nil
}

// setAside moves the reports and logs of the run before away, so that nobody takes them for those of this run, or of one that is killed.
func setAside(d *owned.Dir) error {
	rendered := filesOf(Formats)
	for _, name := range rendered {
		if filepath.Ext(name) != ".xml" {
			continue
		}
		// CI systems collect JUnit from subdirectories too. It can be rendered again from report.json.
		if err := d.Remove(name, PreviousFolder+"/"+name); err != nil {
			return err
		}
	}
	old := slices.DeleteFunc(d.Files(""), func(name string) bool {
		return !slices.Contains(rendered, name) && name != JSONFile && name != "metrics.txt" && !strings.HasPrefix(name, LogsFolder+"/")
	})
	replaced := d.Files(PreviousFolder + "/")
	if !slices.Contains(old, JSONFile) && slices.Contains(replaced, PreviousFolder+"/"+JSONFile) {
		// The run before could not write its report, so the last complete one stays. Only that run's logs join it.
		replaced = slices.DeleteFunc(slices.Clone(old), func(name string) bool { return strings.HasPrefix(name, LogsFolder+"/") })
	}
	if len(old) > 0 {
		if err := d.Remove(replaced...); err != nil {
			return err
		}
		if err := d.Move(PreviousFolder, old...); err != nil {
			return err
		}
	}
	if err := d.Remove(partialFile); err != nil {
		return err
	}
	return d.Check(append(filesOf(DefaultFormats()), JSONFile, partialFile)...)
}

// clusterNamePattern matches the random name of a cluster that a run created.
var clusterNamePattern = "conformance-" + strings.Repeat("[a-z2-7]", 6) + "-[1-9]*"

// clusterLogs lists the directories to which cluster providers export logs.
func clusterLogs(dir string) []string {
	names, _ := fs.Glob(os.DirFS(dir), LogsFolder+"/"+clusterNamePattern) // the pattern is valid
	return names
}

// Close unlocks the directory without writing a report. Results that were added stay readable by Open. After Finish it does nothing.
func (f *Folder) Close() error { return f.release(false) }

func (f *Folder) release(reported bool) error {
	if f.lock == nil {
		return nil
	}
	info, err := f.partial.Stat()
	if err = errors.Join(err, f.partial.Close()); err == nil && (reported || info.Size() == 0) {
		err = os.Remove(f.partial.Name())
	}
	for _, logs := range clusterLogs(f.dir) {
		if !slices.Contains(*f.oldLogs, logs) {
			err = errors.Join(err, owned.Reports.Update(f.dir, func(d *owned.Dir) error { return d.Adopt(logs) }))
		}
	}
	f.lock.Remove()
	f.lock = nil
	return err
}

// CheckFolder reports what will keep OpenFolder from making the folder, as far as that can be known without making it.
// The caller adds which flag chooses another.
func CheckFolder(dir string) error {
	existing := filepath.Clean(dir)
	for {
		info, err := os.Stat(existing)
		if err == nil {
			if !info.IsDir() {
				return fmt.Errorf("report directory: %s is not a directory", existing)
			}
			break
		}
		if parent := filepath.Dir(existing); errors.Is(err, fs.ErrNotExist) && parent != existing {
			existing = parent
			continue
		}
		return fmt.Errorf("report directory: %w", err)
	}
	f, err := os.CreateTemp(existing, ".conformance-*")
	if err != nil {
		return fmt.Errorf("report directory is not writable: %w", err)
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// Add keeps a result. It replaces an earlier one of the same search.
func (f *Folder) Add(r *result.Result) error { return errors.Join(f.keep(r), f.writeFindings(r)) }

// keep writes a line that a crash leaves.
func (f *Folder) keep(what any) error {
	line, err := json.Marshal(redact.Report(what))
	if err != nil {
		return err
	}
	_, err = f.partial.Write(append(line, '\n'))
	return err
}

// Finish writes report.json and the default formats, each complete or not at all, and returns their paths, report.json last.
func (f *Folder) Finish(r *Report) ([]string, error) {
	if r.Selection.Searches() { // it may come from another directory, as on kind or in a merge
		r.Selection.ReportDir = f.dir
	}
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("write report: %w", err)
	}
	paths, err := r.WriteFormats(f.dir, DefaultFormats()...)
	if err = cmp.Or(err, f.finishFindings(r)); err != nil {
		return paths, err
	}
	if err := writeReports(f.dir, map[string][]byte{JSONFile: append(data, '\n')}); err != nil {
		return paths, err
	}
	return append(paths, filepath.Join(f.dir, JSONFile)), f.release(true)
}

// WriteFormats renders the report in the given formats into a directory, which it creates if necessary. It writes nothing if one of them
// cannot be rendered or would replace a file that this program did not write.
func (r *Report) WriteFormats(dir string, formats ...Format) (paths []string, err error) {
	files, metrics := map[string][]byte{}, map[string][]byte{}
	for _, format := range formats {
		data, err := format.Render(r)
		if err != nil {
			return nil, fmt.Errorf("render %s: %w", format.File, err)
		}
		path := filepath.Join(dir, format.File)
		paths = append(paths, path)
		if format.Name != MetricsFormat {
			files[filepath.ToSlash(filepath.Clean(format.File))] = data
			continue
		}
		// Metrics can have any name, and a collector's directory is no place for a record.
		if err := owned.Metrics.Check(path); err != nil {
			return nil, fmt.Errorf("write report: %w", err)
		}
		metrics[path] = data
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("write report: %w", err)
	}
	if err := writeReports(dir, files); err != nil {
		return nil, err
	}
	for path, data := range metrics {
		if err := owned.Metrics.Write(path, data); err != nil {
			return nil, fmt.Errorf("write report: %w", err)
		}
	}
	return paths, nil
}

func writeReports(dir string, files map[string][]byte) error {
	if err := owned.Reports.Update(dir, func(d *owned.Dir) error { return d.Write(files) }); err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	return nil
}
