package check

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/journal"
	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// CommandOf formats a request to this API server as a kubectl or curl command, for checks that build their own failure message.
func (cp *ControlPlane) CommandOf(method, path, contentType string, body []byte, options ...RequestOption) string {
	return (&journal.Entry{Server: cp.server, Method: method, Target: targetOf(path, options), ContentType: contentType, Body: body}).CommandWithServer()
}

// describeFailure fills in the commands, the offending request and the transcript of f. f.Message must already be set.
func (cp *ControlPlane) describeFailure(f *result.Failure, d *Declaration, serviceCIDR string) {
	defer func() { // the failure must be reported even if it cannot be described
		if cause := recover(); cause != nil {
			f.Transcript = &transcript.Transcript{Obstacle: fmt.Sprintf("an internal error occurred while recording the requests: %v", cause)}
		}
	}()
	cp.journal.Describe(f, d.Traffic)
	if !d.Traffic {
		f.Transcript = cp.withCluster(f.Transcript, d, serviceCIDR)
	}
}

// withCluster adds to t what a script needs to know about the cluster.
func (cp *ControlPlane) withCluster(t *transcript.Transcript, d *Declaration, serviceCIDR string) *transcript.Transcript {
	if t.Obstacle != "" {
		return t
	}
	t.Namespaces, t.Disruptive = cp.spaces, d.Disruptive != ""
	t.Versions = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(d.Versions))), func(v string) bool { return v == "" })
	for _, cidr := range cp.lease.ServiceCIDRs() {
		t.ServiceCIDRs = append(t.ServiceCIDRs, cidr.String())
	}
	if first, last := cp.lease.NodePorts(); first > 0 {
		t.NodePorts = spec.PortRange{First: first, Last: last}.String()
	}
	switch {
	case d.Traffic: // the steps show which IP families it needs
	case d.Exclusive:
		t.Needs = transcript.EmptyRanges
	case serviceCIDR != "":
		t.Needs = transcript.SameRanges
	case slices.Contains(d.Needs, spec.DualStack) || slices.Contains(d.Needs, spec.SingleStack):
		t.Needs = transcript.SameFamilies
	}
	return t
}

// noteFailureSettings adds the Service settings that the check used to each failure, so that failures with different causes can be told apart.
func (r *running) noteFailureSettings(failures []result.Outcome) {
	if r.cp == nil {
		return
	}
	settings, many := r.cp.journal.UsedSettings(r.declared.Suite == "allocation")
	for i := range failures {
		failures[i].Settings, failures[i].Varies = settings, many || r.declared.Traffic || r.cp.drew.Load()
	}
}

// polled wraps an assertion that is retried for a time. The journal forgets each attempt that changed nothing, except
// the last, so that retries do not bury the cause of a failure.
func polled(assertion func(gomega.Gomega), within time.Duration) func(gomega.Gomega) {
	if current == nil || current.cp == nil {
		return assertion
	}
	j, previous := current.cp.journal, -1
	return func(g gomega.Gomega) {
		previous = j.BeginAttempt(previous, within)
		defer j.EndAttempt()
		assertion(g)
	}
}

// noteMismatch remembers which response a matcher rejected, and what it expected instead.
func noteMismatch(actual any, message string, conditions []transcript.Condition) {
	if a, ok := actual.(Response); ok && current != nil && current.cp != nil {
		current.cp.journal.Reject(a.Request, a.Code, a.Body, message, conditions)
	}
}

// recording is a transport that writes the check's requests into its journal.
func (cp *ControlPlane) recording(next http.RoundTripper) http.RoundTripper {
	prefix := ""
	if base, err := url.Parse(cp.base); err == nil {
		prefix = strings.TrimSuffix(base.EscapedPath(), "/")
	}
	return &recordingTransport{cp, prefix, next}
}

type recordingTransport struct {
	cp     *ControlPlane
	prefix string // of all paths, if the API server is behind a gateway
	next   http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t *recordingTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	j := t.cp.journal
	e := j.Add(journal.Entry{
		Server: t.cp.server, Method: q.Method, Target: strings.TrimPrefix(q.URL.RequestURI(), t.prefix),
		ContentType: q.Header.Get("Content-Type"), Accept: q.Header.Get("Accept"), GetBody: q.GetBody,
	})
	j.Sent(e)
	observed := t.cp.invariants.observe(q, e, t.next)
	response, err := t.next.RoundTrip(q)
	if err != nil {
		j.Answered(e, &http.Response{}, nil)
		observed(0, nil)
		return nil, err
	}
	if e.Watches() {
		j.Answered(e, response, nil)
		return response, nil
	}
	read := &transport.BufferedBody{}
	read.Data, read.Err = transport.ReadBody(response)
	response.Body.Close()
	response.Body = read
	j.Answered(e, response, read.Data)
	observed(response.StatusCode, read.Data)
	return response, nil
}
