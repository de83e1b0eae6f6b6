// Package transcribe reduces the history of a failed check to the transcript that a script repeats. It sees only requests, pods and
// probes, so it serves written and generated checks alike. Start with API or Traffic.
package transcribe

import (
	"bytes"
	"cmp"
	"net/http"
	"slices"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// Limits on how much is stored with a failure.
const (
	maxFullResponses = 8 // how many of the last responses are stored in full; earlier ones are abridged
	maxRequestSize   = 1 << 20
)

// API returns the transcript of a check without traffic that failed with the given message.
func API(h history.History, message string) *transcript.Transcript {
	if h.Obstacle != "" || h.Forgotten > 0 {
		return transcript.Impossible(cmp.Or(h.Obstacle, history.TooManyRequests))
	}
	events := slices.DeleteFunc(h.Steps(), func(e *history.Event) bool {
		r, ok := e.What.(*history.Request)
		return !ok || r.CreatesNamespace() && r.Code == http.StatusCreated
	})
	t, wrong, size := &transcript.Transcript{}, h.MismatchIn(message), 0
	for i, e := range events {
		r, _ := e.What.(*history.Request)
		if size += len(r.Body); size > maxRequestSize {
			return transcript.Impossible("the requests are too large")
		}
		if reason := whyUnscriptable(r); reason != "" {
			return transcript.Impossible(reason)
		}
		step := stepOf(r, i >= len(events)-maxFullResponses || r == wrong.Request)
		step.Concurrent, step.Seconds = r.Concurrent, seconds(e.Within)
		if r == wrong.Request {
			step.Expected, step.Seconds = wrong.Expected, max(step.Seconds, seconds(wrong.Within))
		}
		t.Steps = append(t.Steps, step)
	}
	return t
}

// whyUnscriptable returns the reason why a reproduction script cannot repeat the request, or "" if it can.
func whyUnscriptable(r *history.Request) string {
	switch {
	case r.Server != "":
		return "the check needs a second API server"
	case r.Watches():
		return "the check observes a watch"
	case r.Code == 0:
		return "a request of the check was cut off"
	case !utf8.Valid(r.Body) || bytes.IndexByte(r.Body, 0) >= 0 || r.Accept == runtime.ContentTypeProtobuf:
		return "the check sends or reads binary data"
	}
	return ""
}

// stepOf returns the step of a request, whose response is abridged unless whole is set.
func stepOf(r *history.Request, whole bool) transcript.Step {
	r.Decode()
	request := &transcript.Request{Method: r.Method, Target: r.Target, ContentType: r.ContentType, Body: string(r.Body)}
	if r.Accept != runtime.ContentTypeJSON {
		request.Accept = r.Accept
	}
	return transcript.Step{Request: request, Response: transcript.Keep(request, r.Code, r.Header, r.Response, whole)}
}
