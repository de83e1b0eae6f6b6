//go:build linux

package traffic

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAProbeKeepsItsPlaceUntilARequestWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // on a fake clock
		var p Prober
		a := p.admit(time.Second)
		defer a.end()
		for i, request := range []struct {
			takes  time.Duration
			active int
		}{{minActiveFor - 1, 1}, {minActiveFor - 1, 1}, {minActiveFor + 1, 0}, {0, 0}} {
			<-time.After(request.takes)
			if a.renew(); len(p.active) != request.active {
				t.Errorf("%d probes are active after request %d, want %d", len(p.active), i, request.active)
			}
		}
	})
}
