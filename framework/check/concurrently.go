package check

import (
	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/internal/check/state"
)

// Guarded must wrap the body f of every goroutine in a check. It recovers from a failed assertion, and notes the failure for the check.
func Guarded(f func()) {
	completed := false
	defer func() {
		if !completed {
			state.NoteGoroutineFailure()
		}
	}()
	defer ginkgo.GinkgoRecover()
	f()
	completed = true
}

// Concurrently runs f(0) … f(n-1), each in a goroutine of its own, and returns when all are done. A failed assertion in one
// of them ends the check, so a goroutine that calls Concurrently must be Guarded.
func Concurrently(n int, f func(i int)) {
	done := make(chan struct{})
	for i := range n {
		go func() {
			defer func() { done <- struct{}{} }()
			Guarded(func() { f(i) })
		}()
	}
	for range n {
		<-done
	}
	state.EndIfGoroutineFailed()
}
