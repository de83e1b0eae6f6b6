package check

import "github.com/service-conformance/conformance/internal/result/timeline"

// KeepsTimeline records which backend answered each client in the course of the check, as evidence.
func KeepsTimeline() Option { return func(d *Declaration) { d.timeline = true } }

type (
	// Timeline is which backends answered each client, and what the check changed meanwhile.
	Timeline = timeline.Timeline
	// Mark is a change or a wait between requests.
	Mark = timeline.Mark
	// Lane is what a client got from one destination.
	Lane = timeline.Lane
	// Segment is a time in which a client got the same result.
	Segment = timeline.Segment
)

// markStep names a step in the timeline, unless all its cases are Aside.
func (n *Network) markStep(what string, cases []Case) {
	relevant := false
	for _, c := range cases {
		if relevant = relevant || !c.Aside; c.Aside {
			n.recorder.Ignore(c.To)
		}
	}
	if relevant {
		n.recorder.Expecting(what)
	}
}
