// Package scratch provides temporary folders (New) and lock files (LockFile). If a process is killed, the next start
// sees from the released lock that its folders are orphaned, and removes them.
package scratch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

const prefix = "conformance-"

// ownerFile names the file in a folder that its process holds locked.
const ownerFile = ".owner"

// A Folder is a temporary folder of this process.
type Folder struct {
	Path  string
	owner *Lock
}

// sweepHooks holds the functions that OnSweep registered.
var sweepHooks sync.Map // of func(path string) error, by kind

// OnSweep registers a function to call before an orphaned folder of a kind is removed, so that it can remove the
// resources that the folder records. If the function fails, the folder stays, and the next start tries again.
func OnSweep(kind string, hook func(path string) error) { sweepHooks.Store(kind, hook) }

// sweepHookFor returns the OnSweep function for a folder's kind, or nil.
func sweepHookFor(path string) (hook func(string) error) {
	sweepHooks.Range(func(kind, f any) bool {
		if strings.HasPrefix(filepath.Base(path), prefix+kind.(string)+"-") {
			hook = f.(func(string) error)
		}
		return hook == nil
	})
	return hook
}

// live holds the folders that this process owns.
var live sync.Map

// Abandon removes this process's folders just before a forced exit. Folders of a kind registered with OnSweep stay, so
// that the next start can clean up the resources that they record.
func Abandon() {
	live.Range(func(f, _ any) bool {
		if f := f.(*Folder); sweepHookFor(f.Path) == nil {
			f.Remove()
		}
		return true
	})
}

// New creates a folder in the system's temporary directory. It first removes this user's orphaned folders of the same
// kind.
func New(kind string) (*Folder, error) { return newFolder(os.TempDir(), kind) }

func newFolder(parent, kind string) (*Folder, error) {
	if _, err := sweep(parent, kind); err != nil {
		fmt.Fprintf(os.Stderr, "could not clean up after a killed run; the next run will retry: %v\n", err)
	}
	path, err := os.MkdirTemp(parent, prefix+kind+"-")
	if err != nil {
		return nil, err
	}
	owner, err := AttemptLock(filepath.Join(path, ownerFile))
	if err == nil && owner == nil {
		err = errors.New("another process holds " + filepath.Join(path, ownerFile))
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(path))
	}
	f := &Folder{path, owner}
	live.Store(f, nil)
	return f, nil
}

// Remove deletes the folder. What cannot be deleted is left to the next start.
func (f *Folder) Remove() {
	live.Delete(f)
	f.owner.Unlock() // some systems do not remove open files
	_ = os.RemoveAll(f.Path)
}

// Keep leaves the folder to the user: nobody removes it when this process is gone.
func (f *Folder) Keep() error {
	live.Delete(f)
	f.owner.Remove()
	if err := os.Remove(filepath.Join(f.Path, ownerFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Sweep removes this user's orphaned folders of every kind, and returns their paths. The error comes from the OnSweep functions.
func Sweep() (removed []string, err error) { return sweep(os.TempDir(), "*") }

// sweep removes folders whose owner has exited. Failures wait for the next start. A folder without an owner file is new or kept, and
// stays.
func sweep(parent, kind string) (removed []string, err error) {
	paths, err := filepath.Glob(filepath.Join(parent, prefix+kind+"-*"))
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, path := range paths {
		file := filepath.Join(path, ownerFile)
		if info, err := os.Lstat(path); err != nil || !info.IsDir() || !OwnedByUser(info) {
			continue
		}
		if info, err := os.Lstat(file); err != nil || !info.Mode().IsRegular() {
			continue
		}
		owner, err := AttemptLock(file)
		if err != nil || owner == nil {
			continue
		}
		if hook := sweepHookFor(path); hook != nil {
			if err := hook(path); err != nil {
				errs = append(errs, err)
				owner.Unlock()
				continue
			}
		}
		(&Folder{path, owner}).Remove()
		removed = append(removed, path)
	}
	return removed, errors.Join(errs...)
}
