package check

import (
	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/internal/result"
)

// keep reports whether the check's objects are kept for inspection, and records their namespaces. They are not kept if
// the check has a known deviation, was inconclusive or disturbed, or may have filled a range.
func (cp *ControlPlane) keep() bool {
	if !setup.KeepFailed || current == nil || !ginkgo.CurrentSpecReport().Failed() || ended() || cp.exclusive {
		return false
	}
	if current.unknown != "" || current.disturbed != "" || current.declared.isExpectedToFail() {
		return false
	}
	for _, namespace := range cp.spaces {
		Record(result.KeptNamespace, "%s", namespace)
	}
	return true
}
