package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/clusterrun"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

// Time limits for shutting down after a signal.
const (
	// duplicateSignalWindow is the period in which repeated signals count as one. A single Ctrl-C or timeout(1) signal can reach a process
	// twice: once directly, and once forwarded by its parent.
	duplicateSignalWindow = time.Second
	// shutdownTimeout is the time allowed for a graceful exit.
	shutdownTimeout = 8 * time.Second
	// cleanupTimeout replaces shutdownTimeout while the cluster still responds to the cleanup. It is shorter than a pod's default 30s grace period.
	cleanupTimeout = 25 * time.Second
	// childExitTimeout is the extra time allowed when the signal was forwarded to a child process.
	childExitTimeout = 500 * time.Millisecond
)

// interruptHandler handles signals. The first signal cancels the program's context. A second signal, or a timeout, exits immediately.
type interruptHandler struct {
	cancel context.CancelCauseFunc
	exit   func(code int)
	// reporting is locked while a report is written. A timeout waits for it, but a second signal does not.
	reporting sync.Mutex

	mu              sync.Mutex
	disabled        bool      // true if the running subcommand does its own signal handling
	leftoverWarning string    // what an immediate exit would leave behind, if anything
	firstSignalAt   time.Time // time of the first signal, or zero
	childSignals    chan<- os.Signal

	clusterResponds func() bool // reports whether the cleanup can still make progress; set by extendCleanupWhile
	exitCode        *int        // the exit code that matches the printed verdict; nil until a verdict is printed
}

// signalHandler is the signal handler of this process. It is nil in tests that call commands directly.
var signalHandler *interruptHandler

// errInterrupted is the cause of a context that a signal canceled.
var errInterrupted = errors.New("interrupted")

// errorIfInterrupted returns the exit error for an interrupted command if ctx is done or err is a cancellation. Otherwise it returns nil.
func errorIfInterrupted(ctx context.Context, err error) error {
	if ctx.Err() != nil || errors.Is(err, context.Canceled) || errors.Is(err, errInterrupted) {
		return &exitError{code: report.ExitUnknown, err: errors.New("interrupted")}
	}
	return nil
}

// startSignalHandler starts handling signals, and returns the context that they cancel.
func startSignalHandler() (context.Context, *interruptHandler) {
	ctx, end := context.WithCancelCause(context.Background())
	i := &interruptHandler{cancel: end, exit: exitWithoutCleanup}
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		for s := range signals {
			i.handleSignal(s, time.Now())
		}
	}()
	if os.Getenv(clusterrun.FollowsVariable) != "" {
		go func() {
			_, _ = io.Copy(io.Discard, os.Stdin)
			i.handleSignal(syscall.SIGHUP, time.Now())
		}()
	}
	return ctx, i
}

// handleClosedPipe makes a closed output pipe trigger a graceful shutdown. By default, SIGPIPE would kill the program before its cleanup.
func (i *interruptHandler) handleClosedPipe() {
	if i == nil {
		return
	}
	gone := make(chan os.Signal, 1)
	signal.Notify(gone, syscall.SIGPIPE)
	go func() {
		for s := range gone {
			if pipeClosed(outputFDs...) {
				i.handleSignal(s, time.Now())
			}
		}
	}()
}

var signalDescriptions = map[os.Signal]string{
	os.Interrupt: "SIGINT", syscall.SIGTERM: "SIGTERM", syscall.SIGHUP: "the exit of the parent process", syscall.SIGPIPE: "a closed output pipe",
}

// handleSignal starts a graceful shutdown on the first signal, and exits on a later signal.
func (i *interruptHandler) handleSignal(s os.Signal, now time.Time) {
	i.mu.Lock()
	defer i.mu.Unlock()
	// Ignore SIGPIPE and SIGHUP during a shutdown. They only mean that Ctrl-C also ended the rest of the pipeline or the parent process.
	if i.disabled || !i.firstSignalAt.IsZero() && (s == syscall.SIGPIPE || s == syscall.SIGHUP) {
		return
	}
	if i.childSignals != nil {
		select {
		case i.childSignals <- s:
		default: // enough signals are already queued
		}
	}
	switch {
	case i.firstSignalAt.IsZero():
		i.firstSignalAt = now
		within := shutdownTimeout
		if i.childSignals != nil { // print no message here, because the child process prints it
			within += childExitTimeout
		} else if os.Getenv(clusterrun.FollowsVariable) == "" {
			over := ""
			if isTerminal(os.Stderr) {
				over = "\r\x1b[K" // erase the progress line and the echoed ^C
			}
			fmt.Fprintf(os.Stderr, "%sconformance: interrupted by %s: cleaning up; interrupt again to exit immediately\n", over, signalDescriptions[s])
		}
		i.cancel(errInterrupted)
		time.AfterFunc(within, func() { i.awaitCleanup(now.Add(cleanupTimeout)) })
	case now.Sub(i.firstSignalAt) < duplicateSignalWindow:
	case i.childSignals == nil:
		fmt.Fprintln(os.Stderr, "conformance: interrupted again: exiting immediately")
		i.exitNow()
	default:
		time.AfterFunc(childExitTimeout, i.exitOnTimeout)
	}
}

// awaitCleanup lets the cleanup continue until the deadline, or until the cluster stops responding. It then exits the process.
func (i *interruptHandler) awaitCleanup(deadline time.Time) {
	i.mu.Lock()
	responds := i.clusterResponds
	i.mu.Unlock()
	for responds != nil && time.Now().Before(deadline) && responds() {
		time.Sleep(time.Second)
	}
	i.reporting.Lock()
	defer i.reporting.Unlock()
	i.exitOnTimeout()
}

// holdTimeout keeps the timeout from ending the process until release is called, which may be more than once.
func (i *interruptHandler) holdTimeout() (release func()) {
	if i == nil {
		return func() {}
	}
	i.reporting.Lock()
	return sync.OnceFunc(i.reporting.Unlock)
}

// extendCleanupWhile gives the cleanup after a signal up to cleanupTimeout instead of shutdownTimeout, as long as clusterResponds returns true.
func (i *interruptHandler) extendCleanupWhile(clusterResponds func() bool) {
	if i == nil {
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.clusterResponds = clusterResponds
}

// setExitCode sets the code that the process exits with if a second signal or a timeout cuts the cleanup short.
func (i *interruptHandler) setExitCode(code int) {
	if i == nil {
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.exitCode = &code
}

func (i *interruptHandler) exitOnTimeout() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.exitNow()
}

// forwardSignals forwards signals to a child process until done is called. ok is false if a signal has already arrived.
func (i *interruptHandler) forwardSignals() (signals <-chan os.Signal, done func(), ok bool) {
	if i == nil {
		return nil, func() {}, true
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if !i.firstSignalAt.IsZero() {
		return nil, nil, false
	}
	forwarded := make(chan os.Signal, 4)
	i.childSignals = forwarded
	return forwarded, func() {
		i.mu.Lock()
		defer i.mu.Unlock()
		i.childSignals = nil
	}, true
}

// disable turns this handler off, for a command that ignores signals or forwards them itself.
func (i *interruptHandler) disable() {
	if i == nil {
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.disabled = true
}

// setLeftoverWarning sets the warning that exitNow prints. The warning names what an immediate exit leaves behind, other than local processes and files.
func (i *interruptHandler) setLeftoverWarning(what string) {
	if i == nil {
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.leftoverWarning = what
}

// exitNow exits immediately. The caller must hold i.mu.
func (i *interruptHandler) exitNow() {
	if i.disabled {
		return
	}
	if i.leftoverWarning != "" {
		fmt.Fprintln(os.Stderr, "conformance: this may leave", i.leftoverWarning)
	}
	i.exit(*cmp.Or(i.exitCode, new(report.ExitUnknown)))
}

// exitWithoutCleanup exits without waiting for the cleanup. It still removes temporary files, except those that the next run needs to
// finish cleaning up. Child processes exit with this process.
func exitWithoutCleanup(code int) {
	time.AfterFunc(childExitTimeout, func() { os.Exit(code) })
	isolation.Abandon()
	scratch.Abandon()
	os.Exit(code)
}
