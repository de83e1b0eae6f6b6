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
	// RunDirPrefix is the name prefix of the temporary directories of labs.
	RunDirPrefix = "conformance-lab-"
	// RecordFile is the file in a lab's directory that lists its owner and its processes.
	RecordFile = "processes.json"
)

// Identity identifies a process uniquely. PIDs are reused, but a PID with its start time is not.
type Identity struct {
	PID     int    `json:"pid"`
	Started string `json:"started"`
}

// Self returns the identity of this process.
func Self() Identity {
	started, _ := StartTime(os.Getpid()) // without a start time, Alive compares only the PID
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

// Kill kills the process and its group, and waits until it is gone. It does nothing unless the PID's start time still matches.
func (i Identity) Kill() error { return i.End(processgroup.Kill) }

// End is like the Kill method, but ends the process by calling the parameter kill.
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
	name, _ := os.Readlink("/proc/self/ns/pid") // fails and returns "" on systems other than Linux
	return name
}

// RunDir is the temporary directory of a lab. Its methods are safe for concurrent use.
type RunDir struct {
	Path               string
	mu                 sync.Mutex
	Record             Record
	everAddedProcesses []*Process
	// Ended, if set, is called for each process that exits unexpectedly. Set it before adding a process.
	Ended func(*Process)
}

// NewRunDir creates a run directory in parent, and records this process as its owner.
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
	ownedRunDirs.Store(d, nil)
	return d, nil
}

var ownedRunDirs sync.Map

func (d *RunDir) killAllAndRemove() {
	d.mu.Lock() // never unlocked, so that no further process can be added
	for _, p := range d.Record.Processes {
		_ = p.Kill()
	}
	_ = EndMarked(d.Path)
	_ = os.RemoveAll(d.Path)
}

// File returns the path of the named file in the directory.
func (d *RunDir) File(name string) string { return filepath.Join(d.Path, name) }

// Mark returns the environment entry to set for the lab's shell commands. A shell dies with this process, but its children may survive. They inherit this
// entry, so EndMarked can find and kill them.
func (d *RunDir) Mark() []string { return []string{LabVariable + "=" + d.Path} }

// Processes returns every process ever added, in order.
func (d *RunDir) Processes() []*Process {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.everAddedProcesses)
}

// Add adds a process to the directory's record, and calls Ended if the process later exits unexpectedly.
func (d *RunDir) Add(p *Process) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.everAddedProcesses = append(d.everAddedProcesses, p)
	if d.Ended != nil {
		go func() {
			<-p.Done
			if !p.Died() {
				return
			}
			_ = p.StartError() // called for its side effect: an exit due to a taken port or a feature gate no longer counts as Died
			if p.Died() {
				d.Ended(p)
			}
		}()
	}
	d.Record.Processes = append(d.Record.Processes, p.Identity())
	return d.Write()
}

// Forget removes an exited process from the directory's record.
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
	_ = d.Write() // a stale entry is harmless, because no other process gets the same PID and start time
}

// Detach gives up this process's ownership of the directory, so that the directory outlives the process.
func (d *RunDir) Detach() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.Record.Detached = true
	ownedRunDirs.Delete(d)
	return d.Write()
}

func (d *RunDir) Write() error {
	b, err := json.MarshalIndent(d.Record, "", "  ")
	if err != nil {
		return err
	}
	return wholefile.Write(d.File(RecordFile), append(b, '\n'), 0o600)
}

// Remove deletes the directory.
func (d *RunDir) Remove() error {
	ownedRunDirs.Delete(d)
	return os.RemoveAll(d.Path)
}

// Sweep cleans up after the current user's killed runs: it kills their processes and removes their directories, whose paths it returns.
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

// SweepIn is like Sweep, for the run directories in parent. It keeps a directory whose owner is still running or is unknown.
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
	if r.PIDNamespace != "" && r.PIDNamespace != pidNamespace() { // the recorded processes are not visible from this PID namespace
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
	ownedRunDirs.Range(func(d, _ any) bool {
		d.(*RunDir).killAllAndRemove()
		return true
	})
}
