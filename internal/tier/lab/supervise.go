package lab

import (
	"context"
	"time"
)

// Crashed implements runner.Supervisor.
func (l *Lab) Crashed() error {
	if !l.clusterMu.TryLock() { // clusterMu is held while the nodes start
		return nil
	}
	defer l.clusterMu.Unlock()
	if l.World == nil {
		return nil
	}
	return l.World.Crashed()
}

// Latency implements runner.Supervisor. The lab sees a child process exit at once, so a crash shows within about one proxy sync.
func (*Lab) Latency() time.Duration { return time.Second }

// Recover implements runner.Supervisor.
func (l *Lab) Recover(ctx context.Context, runID string) error {
	l.clusterMu.Lock()
	defer l.clusterMu.Unlock()
	return l.World.Recover(ctx, runID)
}
