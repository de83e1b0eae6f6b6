//go:build linux

package traffic

import "time"

// Hundreds of concurrent probes would time out from their own load, and delay other checks, so at most maxActiveProbes run at a time. A probe gives
// up its slot once a request has taken a tenth of its timeout, clamped to the durations below, because it is then probably just waiting.
const (
	maxActiveProbes = 32
	minSlotDuration = 100 * time.Millisecond
	maxSlotDuration = time.Second
)

// probeSlot is a probe's slot among the maxActiveProbes running probes.
type probeSlot struct {
	release      func()
	expiry       *time.Timer
	slotDuration time.Duration
}

// acquireSlot blocks until a slot is free, and takes it for a probe with the given timeout.
func (p *Prober) acquireSlot(timeout time.Duration) *probeSlot {
	p.mu.Lock()
	if p.active == nil {
		p.active = make(chan struct{}, maxActiveProbes)
	}
	p.mu.Unlock()
	p.active <- struct{}{}
	a := &probeSlot{release: func() { <-p.active }, slotDuration: min(max(minSlotDuration, timeout/10), maxSlotDuration)}
	a.expiry = time.AfterFunc(a.slotDuration, a.release)
	return a
}

// renew restarts the slot's timer for the next request, unless the slot has already expired.
func (a *probeSlot) renew() {
	if a.expiry.Stop() {
		a.expiry.Reset(a.slotDuration)
	}
}

func (a *probeSlot) end() {
	if a.expiry.Stop() {
		a.release()
	}
}
