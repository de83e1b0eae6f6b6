package memory

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"strconv"
	"strings"
	"time"
)

// Stalled returns the total time since boot during which some process waited for memory (Linux pressure stall information). A
// machine with enough memory has almost none, however busy it is. ok is false if the system does not report it.
func Stalled() (total time.Duration, ok bool) {
	pressure, err := os.ReadFile(cmp.Or(os.Getenv(mirrorVariable), "/proc/pressure/memory"))
	if err != nil {
		return 0, false
	}
	return parsePressure(pressure)
}

const mirrorVariable = "CONFORMANCE_MEMORY_PRESSURE"

// MirrorPressure makes Stalled describe another machine, in this process and those that it starts. Until the context ends, it
// copies that machine's pressure to a file every second. It does nothing if that cannot be read at first.
func MirrorPressure(ctx context.Context, file string, read func(context.Context) (string, error)) {
	update := func() bool {
		text, err := read(ctx)
		return err == nil && os.WriteFile(file+".new", []byte(text), 0o600) == nil && os.Rename(file+".new", file) == nil
	}
	if !update() || os.Setenv(mirrorVariable, file) != nil {
		return
	}
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(time.Second):
				update()
			}
		}
	}()
}

// parsePressure finds the total, in microseconds, of the line "some avg10=0.00 avg60=0.00 avg300=0.00 total=0".
func parsePressure(text []byte) (time.Duration, bool) {
	for line := range bytes.Lines(text) {
		if !bytes.HasPrefix(line, []byte("some ")) {
			continue
		}
		_, number, _ := strings.Cut(string(line), "total=")
		n, err := strconv.ParseInt(strings.TrimSpace(number), 10, 64)
		return time.Duration(n) * time.Microsecond, err == nil
	}
	return 0, false
}
