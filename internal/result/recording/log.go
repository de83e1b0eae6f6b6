// Package recording follows what a traffic check does, and reduces it to the transcript of one failed probe. It sees only requests, pods and
// probes, so it serves written and generated checks alike. A Log collects them; start reading at Transcribe.
package recording

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// Log is what a check has done lately. The zero value is ready, and safe for concurrent use.
type Log struct {
	mu      sync.Mutex
	history History
	size    int
	asides  int
}

// History is a Log at one moment. Later events do not change it.
type History struct {
	events   []event
	sources  []source
	obstacle string
}

// event is one of: a write, an action on a pod, a pause, or an assertion with the probes that passed.
type event struct {
	// write decodes the request only when it is needed. aside marks the writes of helpers.
	write func() transcript.Step
	aside bool

	action transcript.Action
	pod    *candidate.Pod

	pause time.Duration

	what   string
	passed []Passed
}

type source struct {
	client  candidate.Client
	address netip.Addr
}

// Passed is a probe that had its expected result.
type Passed struct {
	probe    candidate.Probe
	answered bool
	pod      string // if the same one answered every request
}

// PassedWith summarizes the outcomes of a probe.
func PassedWith(probe candidate.Probe, outcomes []candidate.Outcome) Passed {
	probe.Count = 0
	p := Passed{probe: probe, answered: slices.ContainsFunc(outcomes, func(o candidate.Outcome) bool { return o.Result == candidate.Answered })}
	if p.answered && !slices.ContainsFunc(outcomes, func(o candidate.Outcome) bool { return o.Pod != outcomes[0].Pod }) {
		p.pod = outcomes[0].Pod.Name
	}
	return p
}

// A Log that exceeds maxSize forgets its older half, except for the pods. A probe counts 1, and takes about 300 bytes.
const (
	maxSize     = 40000
	sizeOfEvent = 10
)

func (e *event) size() int { return sizeOfEvent + len(e.passed) }

func (l *Log) add(e event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e.aside = l.asides > 0
	l.history.events, l.size = append(l.history.events, e), l.size+e.size()
	if l.size <= maxSize {
		return
	}
	l.history.events = slices.DeleteFunc(slices.Clone(l.history.events), func(e event) bool {
		old := l.size > maxSize/2
		if old {
			l.size -= e.size()
		}
		return old && e.pod == nil
	})
}

// Wrote records a write that the API server accepted.
func (l *Log) Wrote(decode func() transcript.Step) { l.add(event{write: decode}) }

// ChangedPod records an action on a pod.
func (l *Log) ChangedPod(action transcript.Action, pod candidate.Pod) {
	l.add(event{action: action, pod: &pod})
}

// Paused records that the check let time pass.
func (l *Log) Paused(d time.Duration) { l.add(event{pause: d}) }

// Probed records an assertion on the change that what describes.
func (l *Log) Probed(what string, passed []Passed) { l.add(event{what: what, passed: passed}) }

// SendsFrom records the source address of a client.
func (l *Log) SendsFrom(client candidate.Client, address netip.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := (source{client, address}); address.IsValid() && !slices.Contains(l.history.sources, s) {
		l.history.sources = append(l.history.sources, s)
	}
}

// Obstruct records that the check did something that no script can repeat.
func (l *Log) Obstruct(reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.history.obstacle = reason
}

// Aside marks the writes of a helper, until end is called. A transcript has them only if the failed probe went to their Service.
func (l *Log) Aside() (end func()) {
	count := func(change int) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.asides += change
	}
	count(1)
	return func() { count(-1) }
}

// History returns the events so far.
func (l *Log) History() History {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.history
}
