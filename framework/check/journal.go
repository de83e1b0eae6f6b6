package check

import (
	"bytes"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/recording"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// journal records what a check does, so that a failure can be repeated without it. Recording is cheap: nothing is
// decoded or formatted unless the check fails.
type journal struct {
	mu       sync.Mutex
	entries  []*entry
	serial   int           // of the latest entry
	inFlight []*entry      // requests without a response yet
	polling  time.Duration // the bound of the wait that is under way
	mismatch mismatch
	// rejected are all responses that a matcher rejected.
	rejected []mismatch
	obstacle string // why no script can repeat the check
	nodes    []candidate.Node
	ended    bool
	trimmed  bool // entries in the middle are gone
	// recording has what a script needs to repeat a failure of traffic.
	recording recording.Log
	// cluster has the objects of a traffic check, but for the changes that nobody has asked about yet.
	traffic bool
	cluster *recap.Cluster
	changes []*entry
}

// entry is an API request, unless one of its last five fields is set.
type entry struct {
	serial int
	within time.Duration // how long the check was prepared to repeat it

	server, method, target, contentType, accept string
	body                                        []byte
	getBody                                     func() (io.ReadCloser, error)
	concurrent                                  bool
	code                                        int // 0 without a response
	header                                      http.Header
	response                                    []byte

	question candidate.Question // to the cluster DNS
	pod      *podAction
	passed   bool // an assertion on traffic held
	pause    time.Duration
	action   string // something else that the check did, in words
}

// mismatch is a response that a matcher rejected.
type mismatch struct {
	entry      *entry
	message    string
	conditions []transcript.Condition
}

// A journal that reaches maxEntries, which is enough to fill a /24, keeps only the entries at both ends.
const (
	maxEntries      = 640
	keptAtEachEnd   = 64
	tooManyRequests = "the check needs hundreds of requests or more"
)

// maxResponse is the size of the largest response that a journal holds on to, apart from the OpenAPI document.
const maxResponse = 256 << 10

func (j *journal) add(e entry) *entry {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.ended {
		return &e
	}
	if len(j.entries) == maxEntries {
		j.entries, j.obstacle = slices.Delete(j.entries, keptAtEachEnd, maxEntries-keptAtEachEnd), tooManyRequests
		j.trimmed = true
	}
	j.serial++
	e.serial, e.within = j.serial, j.polling
	j.entries = append(j.entries, &e)
	j.follow(&e)
	return &e
}

// obstruct notes that the check does something that no script can repeat.
func (j *journal) obstruct(reason string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.obstacle = reason
	if reason != tooManyRequests {
		j.recording.Obstruct(reason)
	}
}

// end stops recording, so that cleanup is left out.
func (j *journal) end() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.ended = true
}

// rewind goes back to an earlier state, unless that is nil.
func (j *journal) rewind(earlier *journal) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if earlier != nil {
		j.entries, j.mismatch, j.obstacle = earlier.entries, earlier.mismatch, earlier.obstacle
	}
}

// aside begins what is no step of the check, such as a control. The function that it returns ends it, and forgets all
// of it but the pods, which later steps may use.
func (j *journal) aside() (end func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	start, resume := j.serial, j.recording.Aside()
	return func() {
		resume()
		j.mu.Lock()
		defer j.mu.Unlock()
		j.entries = slices.DeleteFunc(j.entries, func(e *entry) bool { return e.serial > start && e.pod == nil })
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
		previous = j.beginAttempt(previous, within)
		defer j.endAttempt()
		assertion(g)
	}
}

// beginAttempt returns the serial number after which the attempt begins. previous is that of the attempt before, or -1.
func (j *journal) beginAttempt(previous int, within time.Duration) int {
	j.mu.Lock()
	defer j.mu.Unlock()
	if i := slices.IndexFunc(j.entries, func(e *entry) bool { return e.serial > previous }); previous >= 0 && i >= 0 && changesNothing(j.entries[i:]) {
		j.entries = j.entries[:i]
	}
	j.polling = within
	return j.serial
}

func (j *journal) endAttempt() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.polling = 0
}

// changesNothing reports whether the entries only read, are rejected, or delete what they created.
func changesNothing(entries []*entry) bool {
	created := 0
	for _, e := range entries {
		switch {
		case e.pod != nil:
			return false
		case !e.writes() || e.code >= http.StatusBadRequest:
		case e.method == http.MethodPost:
			created++
		case e.method == http.MethodDelete && created > 0:
			created--
		default:
			return false
		}
	}
	return created == 0
}

func (e *entry) writes() bool {
	return e.method != "" && (&transcript.Request{Method: e.method, Target: e.target}).Writes()
}

// noteMismatch remembers which response a matcher rejected, and what it expected instead.
func noteMismatch(actual any, message string, conditions []transcript.Condition) {
	response, ok := actual.(Response)
	if !ok || current == nil || current.cp == nil {
		return
	}
	j := current.cp.journal
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.entryOf(response); e != nil {
		j.mismatch = mismatch{e, message, conditions}
		j.rejected = append(j.rejected, j.mismatch)
	}
}

// entryOf returns the request that got a response, or nil. The caller holds the lock.
func (j *journal) entryOf(response Response) *entry {
	for _, e := range slices.Backward(j.entries) {
		if e.code == response.Code && e.method+" "+e.target == response.Request && bytes.Equal(e.response, response.Body) {
			return e
		}
	}
	return nil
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
	e := j.add(entry{
		server: t.cp.server, method: q.Method, target: strings.TrimPrefix(q.URL.RequestURI(), t.prefix),
		contentType: q.Header.Get("Content-Type"), accept: q.Header.Get("Accept"), getBody: q.GetBody,
	})
	j.sent(e)
	observed := t.cp.invariants.observe(q, e, t.next)
	response, err := t.next.RoundTrip(q)
	if err != nil {
		j.answered(e, &http.Response{}, nil)
		observed(0, nil)
		return nil, err
	}
	if e.watches() {
		j.answered(e, response, nil)
		return response, nil
	}
	read := &bufferedBody{}
	read.data, read.err = readBody(response)
	response.Body.Close()
	response.Body = read
	j.answered(e, response, read.data)
	observed(response.StatusCode, read.data)
	return response, nil
}

func (e *entry) watches() bool {
	return strings.Contains(e.target, "watch=") || strings.Contains(e.target, "/watch/")
}

func (j *journal) sent(e *entry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, other := range j.inFlight {
		e.concurrent, other.concurrent = true, true
	}
	j.inFlight = append(j.inFlight, e)
}

func (j *journal) answered(e *entry, response *http.Response, body []byte) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.inFlight = slices.DeleteFunc(j.inFlight, func(other *entry) bool { return other == e })
	e.code, e.header = response.StatusCode, response.Header
	if len(body) <= maxResponse || strings.HasPrefix(e.target, "/openapi/") {
		e.response = body
	}
	j.follow(e)
}

// bufferedBody is a response body that was read to its end, or until err.
type bufferedBody struct {
	data   []byte
	err    error
	offset int
}

// Read implements io.Reader.
func (b *bufferedBody) Read(p []byte) (int, error) {
	n := copy(p, b.data[b.offset:])
	b.offset += n
	switch {
	case b.offset < len(b.data):
		return n, nil
	case b.err != nil:
		return n, b.err
	}
	return n, io.EOF
}

// Close implements io.Closer.
func (*bufferedBody) Close() error { return nil }
