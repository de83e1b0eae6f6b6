// Package scratch provides temporary directories (New) and lock files (LockFile). Each directory holds a lock file. If its process is killed, the
// next process sees from the released lock that the directory is orphaned, and removes it.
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

const dirPrefix = "conformance-"

// lockFileName is the name of the lock file in each directory. The process that created the directory holds the lock.
const lockFileName = ".owner"

// A Folder is a temporary directory that belongs to this process.
type Folder struct {
	Path      string
	ownerLock *Lock
}

var sweepHooks sync.Map // maps a directory kind (the label passed to New) to the cleanup function that OnSweep registered

// OnSweep registers hook to be called before an orphaned directory of the given kind is removed, so that it can delete the resources that are listed
// there. If hook fails, the directory stays, and the next process tries again.
func OnSweep(kind string, hook func(path string) error) { sweepHooks.Store(kind, hook) }

// sweepHookFor returns the cleanup function that OnSweep registered for directories named like path, or nil.
func sweepHookFor(path string) (hook func(string) error) {
	sweepHooks.Range(func(kind, f any) bool {
		if strings.HasPrefix(filepath.Base(path), dirPrefix+kind.(string)+"-") {
			hook = f.(func(string) error)
		}
		return hook == nil
	})
	return hook
}

// ownedDirs is the set of *Folder values that this process has created, and on which it has called neither Remove nor Keep.
var ownedDirs sync.Map

// Abandon removes this process's directories just before a forced exit. Directories with an OnSweep hook stay, so that the next process can delete the
// resources that are listed in them.
func Abandon() {
	ownedDirs.Range(func(f, _ any) bool {
		if f := f.(*Folder); sweepHookFor(f.Path) == nil {
			f.Remove()
		}
		return true
	})
}

// New creates a temporary directory whose name includes kind. It first removes this user's orphaned directories of that kind.
func New(kind string) (*Folder, error) { return newFolder(os.TempDir(), kind) }

func newFolder(parent, kind string) (*Folder, error) {
	if _, err := sweep(parent, kind); err != nil {
		fmt.Fprintf(os.Stderr, "could not clean up after a killed run; the next run will retry: %v\n", err)
	}
	path, err := os.MkdirTemp(parent, dirPrefix+kind+"-")
	if err != nil {
		return nil, err
	}
	ownerLock, err := AttemptLock(filepath.Join(path, lockFileName))
	if err == nil && ownerLock == nil {
		err = errors.New("another process holds " + filepath.Join(path, lockFileName))
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(path))
	}
	f := &Folder{path, ownerLock}
	ownedDirs.Store(f, nil)
	return f, nil
}

// Remove deletes the directory. It ignores errors, and leaves what it cannot delete to a later sweep.
func (f *Folder) Remove() {
	ownedDirs.Delete(f)
	f.ownerLock.Unlock() // close the lock file first, because some systems cannot remove open files
	_ = os.RemoveAll(f.Path)
}

// Keep leaves the directory to the user. It removes the lock file, so that no later process sweeps the directory.
func (f *Folder) Keep() error {
	ownedDirs.Delete(f)
	f.ownerLock.Remove()
	if err := os.Remove(filepath.Join(f.Path, lockFileName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Sweep removes this user's orphaned directories of every kind, and returns their paths. The error comes from the OnSweep hooks.
func Sweep() (removed []string, err error) { return sweep(os.TempDir(), "*") }

// sweep removes the directories in parent whose process has exited. The next sweep retries any that it cannot remove. A directory without a
// lock file is being created or was kept, so it stays.
func sweep(parent, kind string) (removed []string, err error) {
	paths, err := filepath.Glob(filepath.Join(parent, dirPrefix+kind+"-*"))
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, path := range paths {
		file := filepath.Join(path, lockFileName)
		if info, err := os.Lstat(path); err != nil || !info.IsDir() || !OwnedByUser(info) {
			continue
		}
		if info, err := os.Lstat(file); err != nil || !info.Mode().IsRegular() {
			continue
		}
		ownerLock, err := AttemptLock(file)
		if err != nil || ownerLock == nil {
			continue
		}
		if hook := sweepHookFor(path); hook != nil {
			if err := hook(path); err != nil {
				errs = append(errs, err)
				ownerLock.Unlock()
				continue
			}
		}
		(&Folder{path, ownerLock}).Remove()
		removed = append(removed, path)
	}
	return removed, errors.Join(errs...)
}
