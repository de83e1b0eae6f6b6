package scratch

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"

	"github.com/service-conformance/conformance/internal/util/wait"
)

// A Lock is a lock file that this process holds. The system releases it when the process ends, even if it is killed.
type Lock struct{ file *flock.Flock }

// LockFile blocks until this process holds the lock file, creating the file and its directory. If another process holds the lock, LockFile calls
// onWait once, unless onWait is nil. If ctx ends first, the error wraps its cause.
func LockFile(ctx context.Context, path string, onWait func()) (*Lock, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	for {
		l, err := AttemptLock(path)
		if l != nil || err != nil {
			return l, err
		}
		if onWait != nil {
			onWait()
			onWait = nil
		}
		if wait.Sleep(ctx, 100*time.Millisecond) != nil {
			return nil, fmt.Errorf("wait for the lock %s, which another process holds: %w", path, context.Cause(ctx))
		}
	}
}

// AttemptLock creates and locks the file without blocking. It returns nil and no error if another process holds the lock.
func AttemptLock(path string) (*Lock, error) {
	f := flock.New(path, flock.SetPermissions(0o644))
	ok, err := f.TryLock()
	if err != nil {
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	if ok {
		// The previous holder may have removed the file after TryLock opened it. A lock on a removed file would exclude nobody.
		mine, err := f.Stat()
		now, errNow := os.Stat(path)
		if err == nil && errNow == nil && os.SameFile(mine, now) {
			return &Lock{f}, nil
		}
	}
	_ = f.Close() // Close releases the lock even if it returns an error
	return nil, nil
}

// Unlock releases the lock and keeps the file.
func (l *Lock) Unlock() { _ = l.file.Close() }

// Remove releases the lock and removes the file, if the system can remove open files.
func (l *Lock) Remove() {
	os.Remove(l.file.Path())
	l.Unlock()
}
