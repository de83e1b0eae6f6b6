package check

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/transcribe"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// This file adds what a check does to its history.

// CommandOf formats a request to this API server as a kubectl or curl command, for checks that build their own failure message.
func (cp *ControlPlane) CommandOf(method, path, contentType string, body []byte, options ...RequestOption) string {
	return (&history.Request{Server: cp.server, Method: method, Target: targetOf(path, options), ContentType: contentType, Body: body}).Command()
}

// recording returns a transport that adds the check's requests to its history, and verifies their responses.
func (cp *ControlPlane) recording(next http.RoundTripper) http.RoundTripper {
	prefix := ""
	if base, err := url.Parse(cp.workspace.Config.Host); err == nil {
		prefix = strings.TrimSuffix(base.EscapedPath(), "/")
	}
	return recordingTransport{cp, prefix, next}
}

type recordingTransport struct {
	cp     *ControlPlane
	prefix string // of all paths, if the API server is behind a gateway
	next   http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t recordingTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	r := history.NewRequest(q)
	r.Server, r.Target = t.cp.server, strings.TrimPrefix(r.Target, t.prefix)
	answered := t.cp.log.Send(r)
	observed := t.cp.invariants.Observe(q, r, t.next)
	response, err := t.next.RoundTrip(q)
	if err != nil {
		answered(0, nil, nil)
		observed(0, nil)
		return nil, err
	}
	if r.Watches() {
		answered(response.StatusCode, response.Header, nil)
		return response, nil
	}
	read := &transport.BufferedBody{}
	read.Data, read.Err = transport.ReadBody(response)
	response.Body.Close()
	response.Body = read
	answered(response.StatusCode, response.Header, read.Data)
	observed(response.StatusCode, read.Data)
	return response, nil
}

// polled wraps an assertion that is retried for a time; see history.Log.Retrying.
func polled(assertion func(gomega.Gomega), within time.Duration) func(gomega.Gomega) {
	log := state.Log()
	if log == nil {
		return assertion
	}
	attempt := log.Retrying(within)
	return func(g gomega.Gomega) { attempt(func() { assertion(g) }) }
}

// noteMismatch remembers which response a matcher rejected, and what it expected instead.
func noteMismatch(actual any, message string, conditions []transcript.Condition) {
	if a, ok := actual.(Response); ok {
		if r := a.recorded(); r != nil {
			state.Log().Add(history.Mismatch{Request: r, Message: message, Expected: conditions})
		}
	}
}

func (n *Network) notePod(action transcript.Action, pod candidate.Pod) {
	n.log.Add(history.Pod{Action: action, Pod: pod})
}

func (n *Network) noteReadiness(pod candidate.Pod, ready bool) {
	if ready {
		n.notePod(transcript.Ready, pod)
	} else {
		n.notePod(transcript.Unready, pod)
	}
}

// noteExpectation records the start of an assertion on traffic.
func (n *Network) noteExpectation(what string, cases []Case) {
	var e history.Expectation
	for i := range cases {
		if cases[i].Aside {
			e.Helpers = append(e.Helpers, cases[i].To)
		} else {
			e.What = what
		}
	}
	n.log.Add(e)
}

// noteAssertion records the end of an assertion on traffic; see history.Assertion.
func (n *Network) noteAssertion(what string, cases []Case, outcomes [][]candidate.Outcome, held bool) {
	a := history.Assertion{What: what, Held: held}
	for i := range outcomes {
		if c := &cases[i]; !c.Aside && cmp.Or(c.Want.Still, &c.Want).Met(outcomes[i]) {
			a.Passed = append(a.Passed, history.PassedWith(c.probe(), outcomes[i]))
		}
	}
	n.log.Add(a)
}

func (n *Network) recordingOf(what string, within time.Duration, c *Case, outcomes []candidate.Outcome) *transcribe.Case {
	return &transcribe.Case{
		History: n.log.History(), Nodes: n.plane.Nodes, Time: time.Now(), What: what, Within: within,
		Probe: c.probe(), Outcomes: outcomes, Met: c.Want.Met, MetByFew: cmp.Or(c.Want.Still, &c.Want).Met,
	}
}

// changeWatcher is a transport that marks the set-up phase of an API check as finished at its first update, patch or deletion.
type changeWatcher struct{ next http.RoundTripper }

func (w changeWatcher) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.Method != http.MethodGet && request.Method != http.MethodPost {
		state.MarkSetUpFinished()
	}
	return w.next.RoundTrip(request)
}

// Unlisted runs the callback and leaves the requests that it sends out of failure reports. Use it, for example, for a cleanup.
func (cp *ControlPlane) Unlisted(steps func()) {
	defer cp.log.Aside()()
	steps()
}
