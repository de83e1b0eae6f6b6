package memory

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/service-conformance/conformance/internal/util/wait"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// Stalled returns the total time since boot during which some process waited for memory (Linux pressure stall information). A
// machine with enough memory almost never stalls, however busy it is. ok is false if the system does not report it.
func Stalled() (total time.Duration, ok bool) { return stalledOn("memory") }

// StalledOnCPU is like Stalled, for the time during which some process waited for a CPU.
func StalledOnCPU() (total time.Duration, ok bool) { return stalledOn("cpu") }

func stalledOn(resource string) (time.Duration, bool) {
	pressure, err := os.ReadFile(cmp.Or(os.Getenv(pressureFileEnvVar), "/proc/pressure/") + resource)
	if err != nil {
		return 0, false
	}
	return parsePressure(pressure)
}

// pressureFileEnvVar holds the path of a mirrored file, without the name of its resource.
const pressureFileEnvVar = "CONFORMANCE_PRESSURE"

// MirrorPressure makes Stalled and StalledOnCPU report on another machine, in this process and its children. readPressure returns a file
// of that machine's /proc/pressure. Every second until ctx ends, each is copied to mirrorPath followed by its name. If the first copy
// fails, MirrorPressure does nothing.
func MirrorPressure(ctx context.Context, mirrorPath string, readPressure func(ctx context.Context, resource string) (string, error)) {
	update := func() bool {
		for _, resource := range []string{"memory", "cpu"} {
			text, err := readPressure(ctx, resource)
			if err != nil || wholefile.Write(mirrorPath+resource, []byte(text), 0o600) != nil {
				return false
			}
		}
		return true
	}
	if !update() || os.Setenv(pressureFileEnvVar, mirrorPath) != nil {
		return
	}
	go func() {
		for wait.Sleep(ctx, time.Second) == nil {
			update()
		}
	}()
}

// parsePressure returns the total from a line such as "some avg10=0.00 avg60=0.00 avg300=0.00 total=0", which gives it in microseconds.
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
