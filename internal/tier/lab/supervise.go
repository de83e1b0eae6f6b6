package lab

import (
	"context"
	"time"
)

// Crashed implements runner.Supervisor.
func (l *Lab) Crashed() error {
	if !l.clusterMu.TryLock() { // do not block while the nodes are starting, which holds the lock
		return nil
	}
	defer l.clusterMu.Unlock()
	if l.World == nil {
		return nil
	}
	return l.World.Crashed()
}

// Latency implements runner.Supervisor. It is the time from storing an object that crashes a component to noticing the exit: about one proxy sync.
func (*Lab) Latency() time.Duration { return time.Second }

// Recover implements runner.Supervisor.
func (l *Lab) Recover(ctx context.Context, runID string) error {
	l.clusterMu.Lock()
	defer l.clusterMu.Unlock()
	return l.World.Recover(ctx, runID)
}
