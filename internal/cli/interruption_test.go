package cli

import (
	"context"
	"errors"
	"os"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/service-conformance/conformance/internal/report"
)

// The first signal cancels the context. A forwarded duplicate does not count as a second signal, and a real second
// signal exits immediately.
func TestASecondSignalEndsAtOnce(t *testing.T) {
	ctx, end := context.WithCancelCause(t.Context())
	quits := []int{}
	i := &interruptHandler{cancel: end, exit: func(code int) { quits = append(quits, code) }}
	began := time.Now()
	i.handleSignal(os.Interrupt, began)
	i.handleSignal(syscall.SIGTERM, began.Add(duplicateSignalWindow/2))
	if !errors.Is(context.Cause(ctx), errInterrupted) || len(quits) > 0 {
		t.Fatalf("after the first signal: %v, quits %v", context.Cause(ctx), quits)
	}
	i.handleSignal(os.Interrupt, began.Add(duplicateSignalWindow))
	if len(quits) != 1 || quits[0] != report.ExitUnknown {
		t.Errorf("after the second signal: quits %v", quits)
	}
}

func TestATimeoutWaitsForTheReport(t *testing.T) {
	exited := make(chan bool, 1)
	var written atomic.Bool
	i := &interruptHandler{exit: func(int) { exited <- written.Load() }}
	release := i.holdTimeout()
	timedOut := make(chan struct{})
	i.extendCleanupWhile(func() bool { close(timedOut); return false })
	go i.awaitCleanup(time.Now().Add(time.Hour))
	<-timedOut
	runtime.Gosched()
	written.Store(true)
	release()
	if !<-exited {
		t.Error("the process exited before its report was written")
	}
}

// The agent and `lab shell` disable the handler. In a shell, Ctrl-C is meant for the command that runs inside it.
func TestSignalsThatAreLeftToTheCommandEndNothing(t *testing.T) {
	ctx, end := context.WithCancelCause(t.Context())
	i := &interruptHandler{cancel: end, exit: func(code int) { t.Errorf("it quits with %d", code) }}
	i.disable()
	i.handleSignal(os.Interrupt, time.Now())
	i.handleSignal(os.Interrupt, time.Now().Add(2*duplicateSignalWindow))
	i.exitOnTimeout()
	if ctx.Err() != nil {
		t.Error("the context ended")
	}
}

// The child process must get every signal, and must not start after a signal has arrived.
func TestSignalsArePassedOn(t *testing.T) {
	ctx, end := context.WithCancelCause(t.Context())
	i := &interruptHandler{cancel: end, exit: func(int) {}}
	signals, done, ok := i.forwardSignals()
	if !ok {
		t.Fatal("there was no signal, and none is passed on")
	}
	i.handleSignal(os.Interrupt, time.Now())
	if s := <-signals; s != os.Interrupt {
		t.Errorf("passed on: %v", s)
	}
	done()
	if _, _, ok := i.forwardSignals(); ok || ctx.Err() == nil {
		t.Error("work begins after a signal")
	}
}
