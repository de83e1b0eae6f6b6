package control

import (
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/state"
)

// MarkLostSYNsDropped returns the outcomes, with Dropped for connections that were answered only after a SYN retransmission. It leaves a connection alone
// if a concurrent control request to a pod IP was also delayed or lost, because then the machine is at fault. A single retransmission in the whole
// series is only recorded, since any network can lose a packet. An outage of over a second causes at least two.
func MarkLostSYNsDropped(outcomes, controls []candidate.Outcome) []candidate.Outcome {
	var repeated []int
	for i, o := range outcomes {
		excused := slices.ContainsFunc(controls, func(c candidate.Outcome) bool {
			return (c.Repeated > 0 || c.Result != candidate.Answered || c.Duration >= synRetransmitDelay) && overlapInTime(o, c)
		})
		if o.Repeated > 0 && !excused {
			repeated = append(repeated, i)
		}
	}
	if len(repeated) == 0 {
		return outcomes
	}
	state.Record("retransmissions", "%d of %d connections lost their first packet; none of %d concurrent connections to a pod IP did",
		len(repeated), len(outcomes), len(controls))
	if len(repeated) == 1 && outcomes[repeated[0]].Repeated == 1 {
		return outcomes
	}
	outcomes = slices.Clone(outcomes)
	for _, i := range repeated {
		o := outcomes[i]
		outcomes[i] = candidate.Outcome{Result: candidate.Dropped, Start: o.Start, Duration: o.Duration, Repeated: o.Repeated}
	}
	return outcomes
}

// synRetransmitDelay is how long TCP waits before it first retransmits a SYN. A request that took this long may have stalled while connecting.
const synRetransmitDelay = time.Second

// overlapInTime reports whether two requests were in flight at the same time, give or take a second.
func overlapInTime(a, b candidate.Outcome) bool {
	const slack = time.Second
	return a.Start.Before(b.Start.Add(b.Duration+slack)) && b.Start.Before(a.Start.Add(a.Duration+slack))
}
