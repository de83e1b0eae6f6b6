package process

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/service-conformance/conformance/internal/util/processgroup"
	"github.com/service-conformance/conformance/internal/util/scratch"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

const (
	// RunDirPrefix starts the names of the temporary folders of labs.
	RunDirPrefix = "conformance-lab-"
	// RecordFile is the file in a lab's directory that lists its owner and its processes.
	RecordFile = "processes.json"
)

// Identity identifies a process uniquely. PIDs are reused, but a PID with its start time is not.
type Identity struct {
	PID     int    `json:"pid"`
	Started string `json:"started"`
}

// Self is the identity of this process.
func Self() Identity {
	started, _ := StartTime(os.Getpid()) // if it is unknown, Alive assumes that any process with this PID is this one
	return Identity{os.Getpid(), started}
}

// Alive reports whether the process is running. If in doubt, it returns true.
func (i Identity) Alive() bool {
	started, err := StartTime(i.PID)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	return i.Started == "" || i.Started == started
}

// Kill ends the process and its group if it is certain that it is the same process, and waits until it is gone.
func (i Identity) Kill() error { return i.End(processgroup.Kill) }

// End is like Kill, but uses the given function to kill the process.
func (i Identity) End(kill func(*os.Process) error) error {
	started, err := StartTime(i.PID)
	if err != nil || i.Started == "" || started != i.Started {
		return nil //nolint:nilerr // it has ended, and another process may have its number
	}
	p, err := os.FindProcess(i.PID)
	if err != nil {
		return nil //nolint:nilerr // it has just ended
	}
	if err := kill(p); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("kill process %d: %w", i.PID, err)
	}
	for deadline := time.Now().Add(10 * time.Second); i.Alive(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			return fmt.Errorf("process %d did not exit", i.PID)
		}
	}
	return nil
}

// Record is the content of RecordFile.
type Record struct {
	// Owner is the process that removes the directory. A Detached directory has no owner, and is in use as long as one of
	// its processes runs.
	Owner     Identity   `json:"owner"`
	Detached  bool       `json:"detached,omitempty"`
	Processes []Identity `json:"processes,omitempty"`
	// PIDNamespace is the namespace in which these PIDs are valid, if known.
	PIDNamespace string `json:"pidNamespace,omitempty"`
}

func pidNamespace() string {
	name, _ := os.Readlink("/proc/self/ns/pid") // only Linux has one
	return name
}

// RunDir is the temporary folder of a lab. Its methods are safe for concurrent use.
type RunDir struct {
	Path   string
	mu     sync.Mutex
	Record Record
	// all lists every process ever added, in order.
	all []*Process
	// Ended, if set, is called for each process that exits unexpectedly. Set it before adding a process.
	Ended func(*Process)
}

// NewRunDir makes a folder in parent that belongs to this process.
func NewRunDir(parent string) (*RunDir, error) {
	path, err := os.MkdirTemp(parent, RunDirPrefix)
	if err != nil {
		return nil, err
	}
	d := &RunDir{Path: path, Record: Record{Owner: Self(), PIDNamespace: pidNamespace()}}
	if err := d.Write(); err != nil {
		os.RemoveAll(path)
		return nil, err
	}
	live.Store(d, nil)
	return d, nil
}

// live holds the run directories that this process owns.
var live sync.Map

func (d *RunDir) abandon() {
	d.mu.Lock() // never unlocked, so that no further process can be added
	for _, p := range d.Record.Processes {
		_ = p.Kill()
	}
	_ = EndMarked(d.Path)
	_ = os.RemoveAll(d.Path)
}

// File is the path of a file in the folder.
func (d *RunDir) File(name string) string { return filepath.Join(d.Path, name) }

// Mark returns the environment entry that identifies the lab's shell commands. The shell dies with this process, but
// its children may not, and EndMarked finds them by this entry.
func (d *RunDir) Mark() []string { return []string{LabVariable + "=" + d.Path} }

// Processes returns every process ever added, in order.
func (d *RunDir) Processes() []*Process {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.all)
}

// Add records a process of the folder.
func (d *RunDir) Add(p *Process) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.all = append(d.all, p)
	if d.Ended != nil {
		go func() {
			<-p.Done
			if p.Died() && p.StartError() != nil && p.Died() { // StartError clears Died if a port or a feature gate is the cause
				d.Ended(p)
			}
		}()
	}
	d.Record.Processes = append(d.Record.Processes, p.Identity())
	return d.Write()
}

// Forget removes a process that has ended from the record.
func (d *RunDir) Forget(p *Process) {
	d.mu.Lock()
	defer d.mu.Unlock()
	kept := d.Record.Processes[:0]
	for _, i := range d.Record.Processes {
		if i != p.Identity() {
			kept = append(kept, i)
		}
	}
	d.Record.Processes = kept
	_ = d.Write() // a stale entry is harmless, because identities are never reused
}

// Detach gives up the ownership of the folder.
func (d *RunDir) Detach() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.Record.Detached = true
	live.Delete(d)
	return d.Write()
}

func (d *RunDir) Write() error {
	b, err := json.MarshalIndent(d.Record, "", "  ")
	if err != nil {
		return err
	}
	return wholefile.Write(d.File(RecordFile), append(b, '\n'), 0o600)
}

// Remove deletes the folder.
func (d *RunDir) Remove() error {
	live.Delete(d)
	return os.RemoveAll(d.Path)
}

// Sweep removes the folders, and ends the processes, that killed runs of this user left behind, and returns the paths of the folders.
func Sweep() (removed []string, err error) {
	before := runDirs(os.TempDir())
	err = SweepIn(os.TempDir())
	after := runDirs(os.TempDir())
	return slices.DeleteFunc(before, func(path string) bool { return slices.Contains(after, path) }), err
}

// runDirs returns the lab directories in parent, of any user.
func runDirs(parent string) []string {
	paths, _ := filepath.Glob(filepath.Join(parent, RunDirPrefix+"*")) // fails only if parent itself contains malformed glob syntax
	return paths
}

// SweepIn removes the folders in parent, and ends the processes, that killed runs of this user left behind.
// Folders whose owner still runs, or is unknown, stay.
func SweepIn(parent string) error {
	paths, err := filepath.Glob(filepath.Join(parent, RunDirPrefix+"*"))
	if err != nil {
		return err
	}
	var errs []error
	for _, path := range paths {
		if info, err := os.Lstat(path); err != nil || !info.IsDir() || !scratch.OwnedByUser(info) {
			continue
		}
		errs = append(errs, sweepDir(path))
	}
	return errors.Join(errs...)
}

func sweepDir(path string) error {
	b, err := os.ReadFile(filepath.Join(path, RecordFile))
	if err != nil {
		return nil //nolint:nilerr // it is being made at this moment
	}
	var r Record
	if err := json.Unmarshal(b, &r); err != nil {
		return fmt.Errorf("%s: %w; remove that directory manually", filepath.Join(path, RecordFile), err)
	}
	if r.PIDNamespace != "" && r.PIDNamespace != pidNamespace() { // its processes cannot be seen from here
		return nil
	}
	if r.Detached {
		for _, p := range r.Processes {
			if p.Alive() {
				return nil
			}
		}
	} else if r.Owner.Alive() {
		return nil
	}
	for _, p := range r.Processes {
		if err := p.Kill(); err != nil {
			return err
		}
	}
	if err := EndMarked(path); err != nil {
		return err
	}
	return os.RemoveAll(path)
}

// AbandonAll kills the processes of all directories that this process owns, and removes them. Call it just before a forced exit.
func AbandonAll() {
	live.Range(func(d, _ any) bool {
		d.(*RunDir).abandon()
		return true
	})
}
