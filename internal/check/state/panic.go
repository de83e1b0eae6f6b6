package state

import (
	"fmt"
	"regexp"
	"strconv"

	"github.com/onsi/ginkgo/v2/types"

	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// panicOutcome returns the outcome of a check that panicked. That is a bug of the check, whatever the implementation did.
func panicOutcome(f *types.Failure) result.Outcome {
	return result.Outcome{State: verdict.Inconclusive, Reason: verdict.Panicked, Evidence: fmt.Sprintf(
		"the check itself panicked: %s (%s); report this as a bug of the suite", f.ForwardedPanic, location(panicSite(f.Location)))}
}

// stackFrame matches a frame of a stack trace: its package, file and line.
var stackFrame = regexp.MustCompile(`(?m)^([^\s.(]+).*\n\s+(.+):(\d+)(?: .*)?$`)

// panicSite returns the innermost frame outside the Go runtime. Ginkgo gives the runtime's frame for an error such as an index out of range.
func panicSite(l types.CodeLocation) types.CodeLocation {
	for _, frame := range stackFrame.FindAllStringSubmatch(l.FullStackTrace, -1) {
		if line, err := strconv.Atoi(frame[3]); err == nil && frame[1] != "runtime" && frame[1] != "panic" {
			return types.CodeLocation{FileName: frame[2], LineNumber: line}
		}
	}
	return l
}
