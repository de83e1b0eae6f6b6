// Package journal records the requests and steps of one check, and turns them into the commands, context and transcript of a failure.
package journal

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/recording"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// Journal records what a check does, so that a failure can be repeated without it. Recording is cheap: nothing is
// decoded or formatted unless the check fails.
type Journal struct {
	mu       sync.Mutex
	entries  []*Entry
	serial   int           // of the latest entry
	inFlight []*Entry      // requests without a response yet
	polling  time.Duration // the bound of the wait that is under way
	mismatch mismatch
	// rejected are all responses that a matcher rejected.
	rejected []mismatch
	obstacle string // why no script can repeat the check
	nodes    []candidate.Node
	ended    bool
	trimmed  bool // entries in the middle are gone
	// Recording has what a script needs to repeat a failure of traffic.
	Recording recording.Log
	Traffic   bool // the check sends traffic
	// cluster has the objects of a traffic check, but for the changes that nobody has asked about yet.
	cluster *recap.Cluster
	changes []*Entry
}

// Entry is an API request, unless one of its last five fields is set.
type Entry struct {
	serial int
	within time.Duration // how long the check was prepared to repeat it

	Server, Method, Target, ContentType, Accept string
	Body                                        []byte
	GetBody                                     func() (io.ReadCloser, error)
	concurrent                                  bool
	Code                                        int // 0 without a response
	header                                      http.Header
	response                                    []byte

	Question candidate.Question // to the cluster DNS
	Pod      *PodAction
	Passed   bool // an assertion on traffic held
	Pause    time.Duration
	Action   string // something else that the check did, in words
}

// mismatch is a response that a matcher rejected.
type mismatch struct {
	entry      *Entry
	message    string
	conditions []transcript.Condition
}

// A journal that reaches maxEntries, which is enough to fill a /24, keeps only the entries at both ends.
const (
	maxEntries      = 640
	keptAtEachEnd   = 64
	TooManyRequests = "the check needs hundreds of requests or more"
)

// maxResponse is the size of the largest response that a journal holds on to, apart from the OpenAPI document.
const maxResponse = 256 << 10

// Add appends an entry, unless the journal has ended.
func (j *Journal) Add(e Entry) *Entry {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.ended {
		return &e
	}
	if len(j.entries) == maxEntries {
		j.entries, j.obstacle = slices.Delete(j.entries, keptAtEachEnd, maxEntries-keptAtEachEnd), TooManyRequests
		j.trimmed = true
	}
	j.serial++
	e.serial, e.within = j.serial, j.polling
	j.entries = append(j.entries, &e)
	j.follow(&e)
	return &e
}

// Obstruct notes that the check does something that no script can repeat.
func (j *Journal) Obstruct(reason string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.obstacle = reason
	if reason != TooManyRequests {
		j.Recording.Obstruct(reason)
	}
}

// End stops recording, so that cleanup is left out.
func (j *Journal) End() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.ended = true
}

// Rewind goes back to an earlier state, unless that is nil.
func (j *Journal) Rewind(earlier *Journal) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if earlier != nil {
		j.entries, j.mismatch, j.obstacle = earlier.entries, earlier.mismatch, earlier.obstacle
	}
}

// Aside begins what is no step of the check, such as a control. The function that it returns ends it, and forgets all
// of it but the pods, which later steps may use.
func (j *Journal) Aside() (end func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	start, resume := j.serial, j.Recording.Aside()
	return func() {
		resume()
		j.mu.Lock()
		defer j.mu.Unlock()
		j.entries = slices.DeleteFunc(j.entries, func(e *Entry) bool { return e.serial > start && e.Pod == nil })
	}
}

// DropLast forgets the last request, which was not sent after all.
func (j *Journal) DropLast() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries = j.entries[:max(0, len(j.entries)-1)]
}

// BeginAttempt returns the serial number after which the attempt begins. previous is that of the attempt before, or -1.
func (j *Journal) BeginAttempt(previous int, within time.Duration) int {
	j.mu.Lock()
	defer j.mu.Unlock()
	if i := slices.IndexFunc(j.entries, func(e *Entry) bool { return e.serial > previous }); previous >= 0 && i >= 0 && changesNothing(j.entries[i:]) {
		j.entries = j.entries[:i]
	}
	j.polling = within
	return j.serial
}

// EndAttempt ends what BeginAttempt began.
func (j *Journal) EndAttempt() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.polling = 0
}

// changesNothing reports whether the entries only read, are rejected, or delete what they created.
func changesNothing(entries []*Entry) bool {
	created := 0
	for _, e := range entries {
		switch {
		case e.Pod != nil:
			return false
		case !e.writes() || e.Code >= http.StatusBadRequest:
		case e.Method == http.MethodPost:
			created++
		case e.Method == http.MethodDelete && created > 0:
			created--
		default:
			return false
		}
	}
	return created == 0
}

func (e *Entry) writes() bool {
	return e.Method != "" && (&transcript.Request{Method: e.Method, Target: e.Target}).Writes()
}

// Watches reports whether the request opens a watch.
func (e *Entry) Watches() bool {
	return strings.Contains(e.Target, "watch=") || strings.Contains(e.Target, "/watch/")
}

// Sent notes that a request is in flight, and marks those that overlap as concurrent.
func (j *Journal) Sent(e *Entry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, other := range j.inFlight {
		e.concurrent, other.concurrent = true, true
	}
	j.inFlight = append(j.inFlight, e)
}

// Answered stores the response to a request that is in flight.
func (j *Journal) Answered(e *Entry, response *http.Response, body []byte) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.inFlight = slices.DeleteFunc(j.inFlight, func(other *Entry) bool { return other == e })
	e.Code, e.header = response.StatusCode, response.Header
	if len(body) <= maxResponse || strings.HasPrefix(e.Target, "/openapi/") {
		e.response = body
	}
	j.follow(e)
}
