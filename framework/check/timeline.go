package check

import "github.com/service-conformance/conformance/internal/result/timeline"

// KeepsTimeline makes the check record which backend answered each client over time, as evidence in the report.
func KeepsTimeline() Option { return func(d *Declaration) { d.timeline = true } }

type (
	// Timeline shows which backends answered each client over time, and what the check changed meanwhile.
	Timeline = timeline.Timeline
	// Mark is a change or a wait between requests.
	Mark = timeline.Mark
	// Lane is the sequence of results that one client got from one destination.
	Lane = timeline.Lane
	// Segment is an interval in which a client kept getting the same result.
	Segment = timeline.Segment
)

// markStep labels the start of an assertion on the report's traffic timeline, unless none of its cases tests a requirement (Case.Aside).
func (n *Network) markStep(what string, cases []Case) {
	relevant := false
	for _, c := range cases {
		relevant = relevant || !c.Aside
		if c.Aside {
			n.recorder.Ignore(c.To)
		}
	}
	if relevant {
		n.recorder.Expecting(what)
	}
}
