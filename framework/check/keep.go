package check

import (
	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
)

// keep reports whether the check's objects are kept for inspection, and records their namespaces. They are not kept if
// the check has a known deviation, was inconclusive or disturbed, or may have filled a range.
func (cp *ControlPlane) keep() bool {
	if !harness.Active.KeepFailed || current == nil || !ginkgo.CurrentSpecReport().Failed() || harness.Ended() || cp.declared.Exclusive {
		return false
	}
	if current.unknown != "" || current.disturbed != "" || current.declared.IsExpectedToFail() {
		return false
	}
	for _, namespace := range cp.workspace.Namespaces() {
		Record(result.KeptNamespace, "%s", namespace)
	}
	return true
}
