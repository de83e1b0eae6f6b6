package check

import (
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/host"
)

// BeginWait is for an API check that has a time limit of its own. Call the returned function when the limit has expired. It ends
// the check as inconclusive if the machine was short of memory or CPU meanwhile. Converge and traffic checks need no such call.
func BeginWait() (timedOut func(what string)) {
	shortage := host.Meter()
	return func(what string) {
		ginkgo.GinkgoHelper()
		if short := shortage(false); short != "" {
			note(func(*ledger) { current.shortage = short })
			TooSlow("%s; %s", short, what)
		}
	}
}

// promptShare is the largest share of its time limit that a change may take and still count as prompt.
const promptShare = 0.25

// noteProxyLatency records how long the proxies took to apply a change, or how long the check waited in vain for a plain Service.
func noteProxyLatency(took time.Duration) {
	note(func(l *ledger) { l.proxyLatencies = append(l.proxyLatencies, took) })
}

// proxiesKeptUp reports whether the check has seen the proxies apply changes, and each of them promptly.
func (l *ledger) proxiesKeptUp() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	limit := harness.Bounded(harness.Patiently(harness.ConvergenceBound))
	return len(l.proxyLatencies) > 0 && slices.Max(l.proxyLatencies).Seconds() <= promptShare*limit.Seconds()
}
