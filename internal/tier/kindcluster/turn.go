package kindcluster

import (
	"context"
	"os"
	"path/filepath"

	"github.com/service-conformance/conformance/internal/util/scratch"
)

// TakeTurn locks an existing cluster against this user's other test runs, and returns the function that unlocks it. Runs must not overlap,
// because each run temporarily changes the nodes (see Fence and StartOutside). onWait is called once if another run holds the lock. Without a
// user cache directory there is no locking. The only error is the cancellation of ctx.
func TakeTurn(ctx context.Context, name string, onWait func()) (end func(), err error) {
	var lock *scratch.Lock
	dir, err := os.UserCacheDir()
	if err == nil {
		lock, err = scratch.LockFile(ctx, filepath.Join(dir, "conformance", "kind", name+".lock"), onWait)
	}
	switch {
	case lock != nil:
		return lock.Remove, nil
	case ctx.Err() != nil:
		return nil, err
	}
	return func() {}, nil
}
