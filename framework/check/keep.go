package check

import (
	"slices"

	"github.com/onsi/ginkgo/v2"
)

// KeptNamespace names the evidence of a namespace that stays after a failed check (Setup.KeepFailed).
const KeptNamespace = "kept namespace"

// keep reports whether the objects of the check stay, and records where. They do not if the check has a known
// deviation, was undecided or disturbed, or may have filled a range.
func (cp *ControlPlane) keep() bool {
	if !setup.KeepFailed || current == nil || !ginkgo.CurrentSpecReport().Failed() || ended() || cp.exclusive {
		return false
	}
	if current.unknown != "" || current.disturbed != "" || slices.ContainsFunc(current.declared.Requirements, KnownToBreak) {
		return false
	}
	for _, namespace := range cp.spaces {
		Record(KeptNamespace, "%s", namespace)
	}
	return true
}
