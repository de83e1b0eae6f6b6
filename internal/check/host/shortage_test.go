package host

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestShortage(t *testing.T) {
	for name, c := range map[string]struct {
		resource resource
		known    bool
		stalled  time.Duration // during the test's ten seconds
		keptUp   bool
		want     string
	}{
		"enough memory":      {memoryResource, true, 900 * time.Millisecond, false, ""},
		"a brief stall":      {memoryResource, true, 1500 * time.Millisecond, false, ""},
		"too little memory":  {memoryResource, true, 4 * time.Second, false, "this machine was short of memory: processes waited for it for 4 of 10 s"},
		"nobody can say":     {memoryResource, false, 4 * time.Second, false, ""},
		"busy CPUs":          {cpuResource, true, 9 * time.Second, false, ""},
		"too few CPUs":       {cpuResource, true, 10 * time.Second, false, "this machine was short of CPU: processes waited for it for 10 of 10 s"},
		"busy but prompt":    {cpuResource, true, 10 * time.Second, true, ""},
		"memory, yet prompt": {memoryResource, true, 4 * time.Second, true, "this machine was short of memory: processes waited for it for 4 of 10 s"},
	} {
		synctest.Test(t, func(t *testing.T) {
			total := time.Hour // the stall time that accumulated before the test
			c.resource.stalled = func() (time.Duration, bool) { return total, c.known }
			shortage := meter(c.resource)
			time.Sleep(10 * time.Second)
			total += c.stalled
			if got := shortage(c.keptUp); got != c.want {
				t.Errorf("%s: %q, want %q", name, got, c.want)
			}
		})
	}
}
