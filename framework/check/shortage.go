package check

import (
	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/internal/check/host"
)

// BeginWait is for an API check that has a time limit of its own. Call the returned function when the limit has expired. It ends
// the check as inconclusive if the machine was short of memory or CPU meanwhile. Converge and traffic checks need no such call.
func BeginWait() (timedOut func(what string)) {
	shortage := host.Meter()
	return func(what string) {
		ginkgo.GinkgoHelper()
		if short := shortage(); short != "" {
			note(func(*ledger) { current.shortage = short })
			TooSlow("%s; %s", short, what)
		}
	}
}
