package cluster

import (
	"context"
	"sync"
	"time"
)

// idleBackendTimeout is how long idle backend pods are kept while no check sends traffic. The container runtime polls every pod, and on a small
// machine that load halves the rate at which other checks create Services.
const idleBackendTimeout = 8 * time.Second

// activity counts the data plane leases, and notices when no lease has been active for a while.
type activity struct {
	mu     sync.Mutex
	leases int
	timer  *time.Timer
}

// begin registers a lease, which the returned function ends. onIdle runs once there has been no lease for the given delay.
func (a *activity) begin(delay time.Duration, onIdle func()) (end func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.leases++
	if a.timer != nil {
		a.timer.Stop()
	}
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.leases--
		if a.leases == 0 {
			a.timer = time.AfterFunc(delay, onIdle)
		}
	}
}

// removeIdlePods deletes the backends that no lease is using. Later leases start new ones.
func (c *Cluster) removeIdlePods() {
	for _, p := range c.backends.pods.TakeAll() {
		_ = p.remove(context.Background()) // if this fails, deleting the namespace removes the object
	}
}
