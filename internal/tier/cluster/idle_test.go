package cluster

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestPodsAreIdleOnlyAfterAPauseWithoutLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a activity
		var idle atomic.Int32
		begin := func() func() { return a.begin(idleBackendTimeout, func() { idle.Add(1) }) }
		after := func(d time.Duration, want int32) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			if idle.Load() != want {
				t.Errorf("idle %d times, want %d", idle.Load(), want)
			}
		}
		first, second := begin(), begin()
		first()
		after(2*idleBackendTimeout, 0)
		second()
		after(idleBackendTimeout/2, 0)
		third := begin()
		after(2*idleBackendTimeout, 0)
		third()
		after(2*idleBackendTimeout, 1)
	})
}
