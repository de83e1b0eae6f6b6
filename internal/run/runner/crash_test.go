package runner

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

// crashingComponent is a component that crashes a moment after certain checks have passed.
type crashingComponent struct {
	crashesOn func(name string, runs int) bool
	runCounts map[string]int
	isDown    atomic.Bool
}

func (f *crashingComponent) Latency() time.Duration { return time.Second }

func (f *crashingComponent) Crashed() error {
	if f.isDown.Load() {
		return errors.New("panic")
	}
	return nil
}

func (f *crashingComponent) Recover(context.Context, string) error {
	<-time.After(time.Second)
	f.isDown.Store(false)
	return nil
}

func (f *crashingComponent) execute(ctx context.Context, b batch, sink result.Sink) error {
	for name := range strings.SplitSeq("abcdefghijklmnop", "") {
		if !b.has(name) || ctx.Err() != nil {
			continue
		}
		sink(result.Event{Check: name, Time: time.Now()})
		sink(result.Event{Check: name, Time: time.Now(), Step: &result.Step{Total: 1}})
		f.runCounts[name]++
		if f.crashesOn(name, f.runCounts[name]) {
			time.AfterFunc(500*time.Millisecond, func() { f.isDown.Store(true) })
		}
		<-time.After(200 * time.Millisecond)
		verdict := result.Conformant
		if f.isDown.Load() {
			verdict = result.NonConformant
		}
		sink(result.Event{Check: name, Time: time.Now(), Result: &result.Result{Check: name, Requirements: []spec.ID{spec.AllocUnique}, Verdict: verdict}})
	}
	return nil
}

func TestACrashFailsOnlyTheCheckThatReproducesIt(t *testing.T) {
	for name, c := range map[string]struct {
		crashesOn           func(string, int) bool
		failed              string
		passed, unexplained int
	}{
		"never":          {func(string, int) bool { return false }, "", 16, 0},
		"one check":      {func(n string, _ int) bool { return n == "h" }, "h", 15, 0},
		"the last check": {func(n string, _ int) bool { return n == "p" }, "p", 15, 0},
		"two checks":     {func(n string, _ int) bool { return n == "c" || n == "d" }, "cd", 14, 0},
		"only once":      {func(n string, runs int) bool { return n == "h" && runs == 1 }, "", 16, 1},
		"on anything":    {func(string, int) bool { return true }, "", 0, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &crashingComponent{crashesOn: c.crashesOn, runCounts: map[string]int{}}
				by, unexplained := map[result.Verdict]string{}, 0
				s := supervision{execute: f.execute, Options: Options{Supervisor: f, Unexplained: func(error) { unexplained++ }, Sink: func(e result.Event) {
					if e.Result != nil {
						by[e.Result.Verdict] += e.Check
					}
				}}}
				if err := s.run(t.Context()); err != nil {
					t.Fatal(err)
				}
				if by[result.NonConformant] != c.failed || len(by[result.Conformant]) != c.passed || unexplained != c.unexplained {
					t.Errorf("results %v, %d unexplained crashes", by, unexplained)
				}
			})
		})
	}
}
