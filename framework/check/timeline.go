package check

// KeepsTimeline makes the check record which backend answered each client over time, as evidence in the report.
func KeepsTimeline() Option { return func(d *Declaration) { d.Timeline = true } }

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
