package memory

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestParsePressure(t *testing.T) {
	got, ok := parsePressure([]byte("some avg10=0.00 avg60=18.18 avg300=55.63 total=563607801\nfull avg10=0.00 avg60=9.28 avg300=32.09 total=334826706\n"))
	if want := 563607801 * time.Microsecond; !ok || got != want {
		t.Errorf("%s, %t; want %s", got, ok, want)
	}
	for _, s := range []string{"", "full avg10=0.00 total=1\n", "some avg10=0.00\n", "some total=many\n"} {
		if _, ok := parsePressure([]byte(s)); ok {
			t.Errorf("%q was understood", s)
		}
	}
}

func TestStalledFollowsAMirroredMachine(t *testing.T) {
	t.Setenv(pressureFileEnvVar, "")
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		MirrorPressure(t.Context(), filepath.Join(t.TempDir(), "pressure"), func(_ context.Context, resource string) (string, error) {
			if resource == "cpu" {
				return fmt.Sprintf("some total=%d\n", time.Since(start).Microseconds()/2), nil
			}
			return fmt.Sprintf("some total=%d\n", time.Since(start).Microseconds()), nil
		})
		time.Sleep(3500 * time.Millisecond)
		if got, ok := Stalled(); !ok || got != 3*time.Second {
			t.Errorf("got %s, %t; want 3s", got, ok)
		}
		if got, ok := StalledOnCPU(); !ok || got != 1500*time.Millisecond {
			t.Errorf("on the CPU: got %s, %t; want 1.5s", got, ok)
		}
	})
}
