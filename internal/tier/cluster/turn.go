package cluster

import (
	"context"
	"fmt"
	"sync"
)

// turn is a cancelable read-write lock on the cluster: any number of checks share it, or one holds it exclusively. A check that waits for
// exclusive access goes before checks that request shared access later.
type turn struct {
	mu               sync.Mutex
	sharedHolders    int
	exclusive        bool
	exclusiveWaiters int           // the number of checks that wait for exclusive access
	changed          chan struct{} // closed when the state changes; nil while nobody waits
}

// waitThenAcquire waits until the first callback returns true, and then calls the second. Both are called with the mutex held.
func (t *turn) waitThenAcquire(ctx context.Context, allowed func() bool, taken func()) error {
	for {
		t.mu.Lock()
		if allowed() {
			taken()
			t.mu.Unlock()
			return nil
		}
		if t.changed == nil {
			t.changed = make(chan struct{})
		}
		changed := t.changed
		t.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("wait for the cluster: %w", context.Cause(ctx))
		}
	}
}

func (t *turn) updateAndNotify(update func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	update()
	if t.changed != nil {
		close(t.changed)
		t.changed = nil
	}
}

// lockShared takes the lock in shared mode. release may be called more than once.
func (t *turn) lockShared(ctx context.Context) (release func(), err error) {
	err = t.waitThenAcquire(ctx, func() bool { return !t.exclusive && t.exclusiveWaiters == 0 }, func() { t.sharedHolders++ })
	return sync.OnceFunc(func() { t.updateAndNotify(func() { t.sharedHolders-- }) }), err
}

func (t *turn) lockExclusive(ctx context.Context) (release func(), err error) {
	t.updateAndNotify(func() { t.exclusiveWaiters++ })
	err = t.waitThenAcquire(ctx, func() bool { return !t.exclusive && t.sharedHolders == 0 }, func() { t.exclusive = true })
	t.updateAndNotify(func() { t.exclusiveWaiters-- })
	return sync.OnceFunc(func() { t.updateAndNotify(func() { t.exclusive = false }) }), err
}
