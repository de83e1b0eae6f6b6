//go:build linux

package traffic

import "time"

// At most maxActiveProbes probes run at a time, because hundreds would overload the machine, time out, and delay other checks. A probe that has waited for a
// tenth of its timeout is probably idle, so it lets another probe start. That wait is clamped between minSlotDuration and maxSlotDuration.
const (
	maxActiveProbes = 32
	minSlotDuration = 100 * time.Millisecond
	maxSlotDuration = time.Second
)

// probeSlot is a probe's slot among the maxActiveProbes running probes.
type probeSlot struct {
	release      func()
	expiryTimer  *time.Timer
	slotDuration time.Duration
}

// acquireSlot blocks until a slot is free, and takes it for a probe with the given timeout.
func (p *Prober) acquireSlot(timeout time.Duration) *probeSlot {
	p.mu.Lock()
	if p.activeSlots == nil {
		p.activeSlots = make(chan struct{}, maxActiveProbes)
	}
	p.mu.Unlock()
	p.activeSlots <- struct{}{}
	a := &probeSlot{release: func() { <-p.activeSlots }, slotDuration: min(max(minSlotDuration, timeout/10), maxSlotDuration)}
	a.expiryTimer = time.AfterFunc(a.slotDuration, a.release)
	return a
}

// renew restarts the slot's timer for the next request, unless the slot has already expired.
func (a *probeSlot) renew() {
	if a.expiryTimer.Stop() {
		a.expiryTimer.Reset(a.slotDuration)
	}
}

func (a *probeSlot) releaseUnlessExpired() {
	if a.expiryTimer.Stop() {
		a.release()
	}
}
