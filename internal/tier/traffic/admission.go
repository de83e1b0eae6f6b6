//go:build linux

package traffic

import "time"

// A burst of hundreds of probes would time out from its own load, and delay those of other checks. So only maxActive run
// together. One whose request takes a tenth of its timeout, within these limits, is probably waiting and gives up its slot.
const (
	maxActive    = 32
	minActiveFor = 100 * time.Millisecond
	maxActiveFor = time.Second
)

// admission is a probe's slot among the maxActive running probes.
type admission struct {
	release   func()
	expiry    *time.Timer
	activeFor time.Duration
}

// admit waits until a probe with that timeout may start.
func (p *Prober) admit(timeout time.Duration) *admission {
	p.mu.Lock()
	if p.active == nil {
		p.active = make(chan struct{}, maxActive)
	}
	p.mu.Unlock()
	p.active <- struct{}{}
	a := &admission{release: func() { <-p.active }, activeFor: min(max(minActiveFor, timeout/10), maxActiveFor)}
	a.expiry = time.AfterFunc(a.activeFor, a.release)
	return a
}

// renew keeps the slot for another request, unless it has expired.
func (a *admission) renew() {
	if a.expiry.Stop() {
		a.expiry.Reset(a.activeFor)
	}
}

func (a *admission) end() {
	if a.expiry.Stop() {
		a.release()
	}
}
