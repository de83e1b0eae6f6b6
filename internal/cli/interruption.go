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

// Bounds on what happens after a signal.
const (
	// sameSignal is the time in which signals count as one. A terminal, or a program such as timeout, sends its signal
	// to a process and to those that pass it on.
	sameSignal = time.Second
	// endsWithin is how long the program takes to end.
	endsWithin = 8 * time.Second
	// cleansWithin replaces it for as long as the cluster that is being cleaned responds. A pod gets 30 seconds by default.
	cleansWithin = 25 * time.Second
	// passedOnWithin is how much longer it waits for a process that a signal was passed on to.
	passedOnWithin = 500 * time.Millisecond
)

// interruption is what signals do to the program. The first one ends its context. A later one ends the program at once,
// and so does time.
type interruption struct {
	end  context.CancelCauseFunc
	quit func(code int)

	mu     sync.Mutex
	left   bool      // signals are left to the command
	leaves string    // what the program leaves if it ends at once; empty if nothing
	first  time.Time // zero until there is one
	passed chan<- os.Signal

	responds func() bool // see waitWhile
	code     *int        // that the summary has announced
}

// ending is the interruption of this process; nil in tests that call commands directly.
var ending *interruption

// errInterrupted is why a context ended that a signal has ended.
var errInterrupted = errors.New("interrupted")

// interrupted is how a command ends that a signal has interrupted; nil if none has.
func interrupted(ctx context.Context, err error) error {
	if ctx.Err() != nil || errors.Is(err, context.Canceled) || errors.Is(err, errInterrupted) {
		return &exitError{code: report.ExitUnknown, err: errors.New("interrupted")}
	}
	return nil
}

// listen begins to heed signals and returns the context that they end.
func listen() (context.Context, *interruption) {
	ctx, end := context.WithCancelCause(context.Background())
	i := &interruption{end: end, quit: quit}
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		for s := range signals {
			i.heed(s, time.Now())
		}
	}()
	if os.Getenv(clusterrun.FollowsVariable) != "" {
		go func() {
			_, _ = io.Copy(io.Discard, os.Stdin)
			i.heed(syscall.SIGHUP, time.Now())
		}()
	}
	return ctx, i
}

// withReader has the program end as by a signal, and clean up, when nobody reads its output any more. Else the system would end it at once.
func (i *interruption) withReader() {
	if i == nil {
		return
	}
	gone := make(chan os.Signal, 1)
	signal.Notify(gone, syscall.SIGPIPE)
	go func() {
		for s := range gone {
			if unread(output...) {
				i.heed(s, time.Now())
			}
		}
	}()
}

// causes name what heed heeds.
var causes = map[os.Signal]string{
	os.Interrupt: "SIGINT", syscall.SIGTERM: "SIGTERM", syscall.SIGHUP: "the exit of the parent process", syscall.SIGPIPE: "a closed output pipe",
}

// heed does what a signal asks for.
func (i *interruption) heed(s os.Signal, now time.Time) {
	i.mu.Lock()
	defer i.mu.Unlock()
	// Ctrl-C also ends the other commands of a pipeline, and a parent may exit first. Neither asks to skip the cleanup.
	if i.left || !i.first.IsZero() && (s == syscall.SIGPIPE || s == syscall.SIGHUP) {
		return
	}
	if i.passed != nil {
		select {
		case i.passed <- s:
		default: // it has a number of them already
		}
	}
	switch {
	case i.first.IsZero():
		i.first = now
		within := endsWithin
		if i.passed != nil { // the other process says it
			within += passedOnWithin
		} else if os.Getenv(clusterrun.FollowsVariable) == "" {
			over := ""
			if isTerminal(os.Stderr) {
				over = "\r\x1b[K" // the progress, and what the terminal shows of the key
			}
			fmt.Fprintf(os.Stderr, "%sconformance: interrupted by %s: cleaning up; interrupt again to exit immediately\n", over, causes[s])
		}
		i.end(errInterrupted)
		time.AfterFunc(within, func() { i.awaitCleanup(now.Add(cleansWithin)) })
	case now.Sub(i.first) < sameSignal:
	case i.passed == nil:
		fmt.Fprintln(os.Stderr, "conformance: interrupted again: exiting immediately")
		i.atOnce()
	default:
		time.AfterFunc(passedOnWithin, i.timeIsOver)
	}
}

// awaitCleanup ends the program at the deadline, or as soon as waiting is of no use.
func (i *interruption) awaitCleanup(deadline time.Time) {
	i.mu.Lock()
	responds := i.responds
	i.mu.Unlock()
	for responds != nil && time.Now().Before(deadline) && responds() {
		time.Sleep(time.Second)
	}
	i.timeIsOver()
}

// waitWhile gives the cleanup up to cleansWithin, as long as responds returns true.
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

func (i *interruption) timeIsOver() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.atOnce()
}

// passOn hands signals to a process that does the work of this one, until done is called. It returns false if there has been a signal.
func (i *interruption) passOn() (signals <-chan os.Signal, done func(), ok bool) {
	if i == nil {
		return nil, func() {}, true
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if !i.first.IsZero() {
		return nil, nil, false
	}
	passed := make(chan os.Signal, 4)
	i.passed = passed
	return passed, func() {
		i.mu.Lock()
		defer i.mu.Unlock()
		i.passed = nil
	}, true
}

// leave leaves signals to the command, which outlives them or passes them on in its own way.
func (i *interruption) leave() {
	if i == nil {
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.left = true
}

// mayLeave says what the program leaves outside of this machine's processes and files if it ends at once.
func (i *interruption) mayLeave(what string) {
	if i == nil {
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.leaves = what
}

// atOnce ends the program. The lock is held.
func (i *interruption) atOnce() {
	if i.left {
		return
	}
	if i.leaves != "" {
		fmt.Fprintln(os.Stderr, "conformance: this may leave", i.leaves)
	}
	i.quit(*cmp.Or(i.code, new(report.ExitUnknown)))
}

// quit ends the program without waiting for anything, and removes what it has on disk, but what the next start needs to remove the rest. Other processes of its own end with it.
func quit(code int) {
	time.AfterFunc(passedOnWithin, func() { os.Exit(code) })
	isolation.Abandon()
	scratch.Abandon()
	os.Exit(code)
}
