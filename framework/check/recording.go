package check

import (
	"cmp"
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/recording"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file tells package recording what a traffic check does, and stores the transcript of each failure.

type podAction struct {
	action transcript.Action
	pod    candidate.Pod
}

func (n *Network) notePod(action transcript.Action, pod candidate.Pod) {
	n.journal.add(entry{pod: &podAction{action, pod}})
}

func (n *Network) noteReadiness(pod candidate.Pod, ready bool) {
	if ready {
		n.notePod(transcript.Ready, pod)
	} else {
		n.notePod(transcript.Unready, pod)
	}
}

func (j *journal) record(e *entry) {
	if e.pod != nil {
		j.recording.ChangedPod(e.pod.action, e.pod.pod)
	} else if e.writes() && !e.createsNamespace() {
		j.recording.Wrote(func() transcript.Step {
			e.decode()
			return e.toTranscriptStep(false)
		})
	}
}

// noteAssertion records an assertion on traffic that ends the check if it fails.
func (n *Network) noteAssertion(what string, cases []Case, outcomes [][]candidate.Outcome, failed bool) {
	n.recordProbes(what, cases, outcomes)
	if !failed {
		n.journal.add(entry{passed: true})
		return
	}
	nodes := n.Nodes()
	n.journal.mu.Lock()
	defer n.journal.mu.Unlock()
	n.journal.nodes = nodes
}

func (n *Network) recordProbes(what string, cases []Case, outcomes [][]candidate.Outcome) {
	var passed []recording.Passed
	for i := range outcomes {
		if c := &cases[i]; !c.Aside && cmp.Or(c.Want.Still, &c.Want).Met(outcomes[i]) {
			passed = append(passed, recording.PassedWith(c.probe(), outcomes[i]))
		}
	}
	n.journal.recording.Probed(what, passed)
}

func (n *Network) recordingOf(what string, within time.Duration, c *Case, outcomes []candidate.Outcome) *recording.Case {
	return &recording.Case{
		History: n.journal.recording.History(), Nodes: n.plane.Nodes, Time: time.Now(), What: what, Within: within,
		Probe: c.probe(), Outcomes: outcomes, Met: c.Want.Met, MetByFew: cmp.Or(c.Want.Still, &c.Want).Met,
	}
}

// addTranscript gives a failed outcome its time and, in a traffic check, its transcript.
func (r *running) addTranscript(o *result.Outcome) {
	o.Time = r.failedAt
	if r.cp != nil && r.declared.Traffic {
		var services []string
		if k := slices.IndexFunc(r.findings, func(f Finding) bool { return f.Requirement == o.Requirement }); k >= 0 {
			services = r.findings[k].Services
		}
		t, seen := recording.Transcribe(o.Observations, services, cmp.Or(o.Context, &verdict.Context{}))
		o.Transcript, o.Time = r.cp.withCluster(t, r.declared, r.result.ServiceCIDR), cmp.Or(seen, o.Time)
	}
	if o.Time = o.Time.UTC().Truncate(time.Millisecond); onVirtualClock() { // there is no log to match, and a seed always gives the same failure
		o.Time = time.Time{}
	}
	for i := range o.Observations {
		o.Observations[i].Recording = nil
	}
}
