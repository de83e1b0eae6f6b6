package state

import (
	"slices"
	"time"

	"github.com/service-conformance/conformance/internal/check/harness"
)

// promptShare is the largest share of its time limit that a change may take and still count as prompt.
const promptShare = 0.25

// NoteProxyLatency records how long the proxies took to apply a change, or how long the check waited in vain for a plain Service.
func NoteProxyLatency(took time.Duration) {
	note(func(r *running) { r.proxyLatencies = append(r.proxyLatencies, took) })
}

// proxiesKeptUp reports whether the check has seen the proxies apply changes, and each of them promptly.
func (r *running) proxiesKeptUp() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	limit := harness.Bounded(harness.Patiently(harness.ConvergenceBound))
	return len(r.proxyLatencies) > 0 && slices.Max(r.proxyLatencies).Seconds() <= promptShare*limit.Seconds()
}

// NoteShortage records what the machine was short of during a wait that timed out.
func NoteShortage(what string) { note(func(r *running) { r.shortage = what }) }
