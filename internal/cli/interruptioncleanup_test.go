package cli

import (
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/service-conformance/conformance/internal/report"
)

func TestWhenAndHowAnInterruptedRunIsCutShort(t *testing.T) {
	for name, c := range map[string]struct {
		then  func(*interruptHandler)
		after time.Duration
		code  int
	}{
		"tee has exited":        {func(i *interruptHandler) { i.handleSignal(syscall.SIGPIPE, time.Now()) }, shutdownTimeout, report.ExitUnknown},
		"the parent has exited": {func(i *interruptHandler) { i.handleSignal(syscall.SIGHUP, time.Now()) }, shutdownTimeout, report.ExitUnknown},
		"slow cluster":          {func(i *interruptHandler) { i.extendCleanupWhile(func() bool { return true }) }, cleanupTimeout, report.ExitUnknown},
		"lost cluster":          {func(i *interruptHandler) { i.extendCleanupWhile(func() bool { return false }) }, shutdownTimeout, report.ExitUnknown},
		"reported failure":      {func(i *interruptHandler) { i.setExitCode(report.ExitNonConformant) }, shutdownTimeout, report.ExitNonConformant},
	} {
		synctest.Test(t, func(t *testing.T) {
			codes, start := make(chan int, 2), time.Now()
			i := &interruptHandler{cancel: func(error) {}, exit: func(code int) { codes <- code }}
			i.handleSignal(os.Interrupt, start)
			time.Sleep(2 * duplicateSignalWindow)
			c.then(i)
			if code := <-codes; code != c.code || time.Since(start) != c.after {
				t.Errorf("%s: exit code %d after %s, want %d after %s", name, code, time.Since(start), c.code, c.after)
			}
		})
	}
}
