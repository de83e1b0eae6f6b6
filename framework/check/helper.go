package check

import (
	"sync/atomic"

	"github.com/onsi/ginkgo/v2/types"
)

// helper is ginkgo.GinkgoHelper for one function that is called for every request. Ginkgo walks the stack on each
// call, although it needs to be told only once.
type helper struct{ marked atomic.Bool }

var createHelper, doHelper, askHelper helper

// mark keeps the calling function out of the locations of failures.
func (h *helper) mark() {
	if !h.marked.Load() {
		types.MarkAsHelper(1)
		h.marked.Store(true)
	}
}
