package cluster

import (
	"context"
	"sync"
	"time"
)

// idleBackendTimeout is how long idle backend pods are kept while no check sends traffic. The container runtime polls every pod, and on a small
// machine that load halves the rate at which other checks create Services.
const idleBackendTimeout = 8 * time.Second

// activity counts the running checks that send traffic (each holds a lease), and notices when none has run for a while.
type activity struct {
	mu     sync.Mutex
	leases int
	timer  *time.Timer
}

// begin counts a check as running until the returned function is called. onIdle runs once no check has been running for the given delay.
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

// removeIdlePods deletes the backend pods that no check is using. Later checks start new ones.
func (c *Cluster) removeIdlePods() {
	for _, p := range c.backends.pods.TakeAll() {
		_ = p.remove(context.Background()) // if this fails, deleting the namespace removes the object
	}
}
