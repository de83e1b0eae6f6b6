//go:build linux

package traffic

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAProbeKeepsItsPlaceUntilARequestWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Prober
		a := p.acquireSlot(time.Second)
		defer a.releaseUnlessExpired()
		for i, request := range []struct {
			takes  time.Duration
			active int
		}{{minSlotDuration - 1, 1}, {minSlotDuration - 1, 1}, {minSlotDuration + 1, 0}, {0, 0}} {
			<-time.After(request.takes)
			a.renew()
			if len(p.activeSlots) != request.active {
				t.Errorf("%d probes are active after request %d, want %d", len(p.activeSlots), i, request.active)
			}
		}
	})
}
