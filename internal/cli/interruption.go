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

	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/internal/run/clusterrun"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

// Time limits for shutting down after a signal.
const (
	// duplicateSignalWindow is the period in which repeated signals count as one. A terminal or timeout(1) signals both a process
	// and the parents that forward signals to it.
	duplicateSignalWindow = time.Second
	// shutdownTimeout is the time allowed for a graceful exit.
	shutdownTimeout = 8 * time.Second
	// cleanupTimeout replaces shutdownTimeout while the cluster being cleaned up responds. A pod's default grace period is 30 seconds.
	cleanupTimeout = 25 * time.Second
	// childExitTimeout is the extra time allowed when the signal was forwarded to a child process.
	childExitTimeout = 500 * time.Millisecond
)

// interruption handles signals. The first cancels the program's context. A second signal, or a timeout, exits
// immediately.
type interruption struct {
	end  context.CancelCauseFunc
	quit func(code int)

	mu        sync.Mutex
	disabled  bool      // the command handles signals itself
	leftovers string    // what an immediate exit would leave behind, if anything
	first     time.Time // time of the first signal, or zero
	forwarded chan<- os.Signal

	responds func() bool // see waitWhile
	code     *int        // the exit code that the summary has announced
}

// signalHandler is the signal handler of this process. It is nil in tests that call commands directly.
var signalHandler *interruption

// errInterrupted is the cause of a context that a signal canceled.
var errInterrupted = errors.New("interrupted")

// interrupted returns the exit error of a command that a signal interrupted, or nil if there was no signal.
func interrupted(ctx context.Context, err error) error {
	if ctx.Err() != nil || errors.Is(err, context.Canceled) || errors.Is(err, errInterrupted) {
		return &exitError{code: report.ExitUnknown, err: errors.New("interrupted")}
	}
	return nil
}

// listen starts handling signals, and returns the context that they cancel.
func listen() (context.Context, *interruption) {
	ctx, end := context.WithCancelCause(context.Background())
	i := &interruption{end: end, quit: quit}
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

// handleClosedPipe makes a closed output pipe trigger a graceful shutdown. By default, SIGPIPE would kill the program before it cleans
// up.
func (i *interruption) handleClosedPipe() {
	if i == nil {
		return
	}
	gone := make(chan os.Signal, 1)
	signal.Notify(gone, syscall.SIGPIPE)
	go func() {
		for s := range gone {
			if pipeClosed(output...) {
				i.handleSignal(s, time.Now())
			}
		}
	}()
}

// causes describes each handled signal for the interruption message.
var causes = map[os.Signal]string{
	os.Interrupt: "SIGINT", syscall.SIGTERM: "SIGTERM", syscall.SIGHUP: "the exit of the parent process", syscall.SIGPIPE: "a closed output pipe",
}

// handleSignal starts a graceful shutdown on the first signal, and exits on a later one.
func (i *interruption) handleSignal(s os.Signal, now time.Time) {
	i.mu.Lock()
	defer i.mu.Unlock()
	// Ctrl-C also ends the other commands of a pipeline, and a parent may exit first. Neither asks to skip the cleanup.
	if i.disabled || !i.first.IsZero() && (s == syscall.SIGPIPE || s == syscall.SIGHUP) {
		return
	}
	if i.forwarded != nil {
		select {
		case i.forwarded <- s:
		default: // enough signals are already queued
		}
	}
	switch {
	case i.first.IsZero():
		i.first = now
		within := shutdownTimeout
		if i.forwarded != nil { // the child process prints the message
			within += childExitTimeout
		} else if os.Getenv(clusterrun.FollowsVariable) == "" {
			over := ""
			if isTerminal(os.Stderr) {
				over = "\r\x1b[K" // erase the progress line and the echoed ^C
			}
			fmt.Fprintf(os.Stderr, "%sconformance: interrupted by %s: cleaning up; interrupt again to exit immediately\n", over, causes[s])
		}
		i.end(errInterrupted)
		time.AfterFunc(within, func() { i.awaitCleanup(now.Add(cleanupTimeout)) })
	case now.Sub(i.first) < duplicateSignalWindow:
	case i.forwarded == nil:
		fmt.Fprintln(os.Stderr, "conformance: interrupted again: exiting immediately")
		i.exitNow()
	default:
		time.AfterFunc(childExitTimeout, i.exitOnTimeout)
	}
}

// awaitCleanup exits at the deadline, or as soon as the cluster stops responding.
func (i *interruption) awaitCleanup(deadline time.Time) {
	i.mu.Lock()
	responds := i.responds
	i.mu.Unlock()
	for responds != nil && time.Now().Before(deadline) && responds() {
		time.Sleep(time.Second)
	}
	i.exitOnTimeout()
}

// waitWhile gives the cleanup up to cleanupTimeout, as long as responds returns true.
func (i *interruption) waitWhile(responds func() bool) {
	if i == nil {
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.responds = responds
}

// exitWith fixes the exit code, even if the cleanup is cut short.
func (i *interruption) exitWith(code int) {
	if i == nil {
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.code = &code
}

func (i *interruption) exitOnTimeout() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.exitNow()
}

// forwardSignals forwards signals to a child process until done is called. ok is false if a signal has already arrived.
func (i *interruption) forwardSignals() (signals <-chan os.Signal, done func(), ok bool) {
	if i == nil {
		return nil, func() {}, true
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if !i.first.IsZero() {
		return nil, nil, false
	}
	forwarded := make(chan os.Signal, 4)
	i.forwarded = forwarded
	return forwarded, func() {
		i.mu.Lock()
		defer i.mu.Unlock()
		i.forwarded = nil
	}, true
}

// leave disables this handler, for a command that ignores signals or forwards them itself.
func (i *interruption) leave() {
	if i == nil {
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.disabled = true
}

// warnOfLeftovers records what an immediate exit would leave behind, other than local processes and files, for a warning.
func (i *interruption) warnOfLeftovers(what string) {
	if i == nil {
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.leftovers = what
}

// exitNow exits immediately. The caller must hold i.mu.
func (i *interruption) exitNow() {
	if i.disabled {
		return
	}
	if i.leftovers != "" {
		fmt.Fprintln(os.Stderr, "conformance: this may leave", i.leftovers)
	}
	i.quit(*cmp.Or(i.code, new(report.ExitUnknown)))
}

// quit exits without waiting for cleanup. It removes temporary files, except those that the next run needs to finish cleaning up. Child
// processes exit with it.
func quit(code int) {
	time.AfterFunc(childExitTimeout, func() { os.Exit(code) })
	isolation.Abandon()
	scratch.Abandon()
	os.Exit(code)
}
