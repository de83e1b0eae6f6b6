package check

import (
	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/spec"
)

// AssertAbout is About for an assertion that is not a Case. failure describes what went wrong, and is empty if it held.
func AssertAbout(id spec.ID, failure string) {
	ginkgo.GinkgoHelper()
	switch {
	case !runnable(Declaration{Requirements: []spec.ID{id}}):
	case failure == "":
		note(func(l *ledger) { l.decided = append(l.decided, id) })
	default:
		failLater(Finding{Requirement: id, Message: failure})
	}
}
