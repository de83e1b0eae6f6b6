package check

import (
	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// byUnrestricted is what tests the cases that a candidate.Restriction rules out.
const byUnrestricted = "a cluster that allows it"

func restricted(r candidate.Restriction) Omission {
	return Omission{Path: r.Cases(), Reason: r.Cause(), TestedBy: byUnrestricted, code: verdict.Restricted}
}

// Restricted reports whether the cluster has a restriction. If so, the check must leave out those cases, and the report names them.
func Restricted(r candidate.Restriction) bool {
	if !admission().Restricts(r) {
		return false
	}
	omit(restricted(r))
	return true
}

// NeedUnrestricted ends the check as not tested if the cluster has a restriction.
func NeedUnrestricted(r candidate.Restriction) {
	ginkgo.GinkgoHelper()
	if Restricted(r) {
		restricted(r).endCheck()
	}
}

// endCheck ends the check as not tested, because it cannot do without the path.
func (o Omission) endCheck() {
	ginkgo.GinkgoHelper()
	note(func(*ledger) { current.reason = o.code })
	LeaveUnjudged(o.TestedBy, "%s", o.Reason)
}
