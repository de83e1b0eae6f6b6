package check

import (
	"sync/atomic"

	"github.com/onsi/ginkgo/v2/types"
)

// helperMarker replaces ginkgo.GinkgoHelper in a function that is called for every request. GinkgoHelper walks the stack on
// each call, whereas helperMarker does so only once.
type helperMarker struct{ marked atomic.Bool }

// Each of these marks one method of ControlPlane (Create, Do and Ask) as a Ginkgo helper.
var createHelper, doHelper, askHelper helperMarker

// mark tells Ginkgo to skip the calling function when it reports where a failure occurred.
func (h *helperMarker) mark() {
	if !h.marked.Load() {
		types.MarkAsHelper(1)
		h.marked.Store(true)
	}
}
