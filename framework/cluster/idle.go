package cluster

import (
	"context"
	"sync"
	"time"
)

// idleAfter is how long unused backends stay while no check sends traffic. The container runtime polls each of them, which
// on a small machine halves the rate at which other checks create Services.
const idleAfter = 8 * time.Second

// activity counts the data plane leases, and notices when there has been none for a while.
type activity struct {
	mu     sync.Mutex
	leases int
	timer  *time.Timer
}

// begin counts a lease. Once the last one has ended and no other begins within the delay, onIdle runs.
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
		_ = p.remove(context.Background()) // on an error, it is deleted with its namespace
	}
}
