package agent

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A tunnel between the API server and the pods can lose a request or its response. Running a command twice could change a
// result: a probe creates affinity, and its first outcomes would be discarded. So each command has an ID, the agent runs it at
// most once, and a repeated request gets the reply to the first.

// PathAgain is the prefix of the path of a repeated request. An agent that is too old to recognize repeats returns 404.
const PathAgain = "/again"

// requestParameter carries the ID of a command: a name for the sending process, a dot, and a serial number.
const requestParameter = "request"

var (
	senderName = sync.OnceValue(rand.Text)
	lastSerial atomic.Uint64
)

func newRequestID() string { return fmt.Sprintf("%s.%d", senderName(), lastSerial.Add(1)) }

// retryDelays are the delays before the second and third attempt.
var retryDelays = []time.Duration{50 * time.Millisecond, 200 * time.Millisecond}

// Repeat calls send until it returns no error, up to three times. It stops if the agent itself has rejected the request. If every try
// fails, it returns the results of the first.
func Repeat(ctx context.Context, send func(again bool) ([]byte, error)) ([]byte, error) {
	first, firstErr := send(false)
	answer, err := first, firstErr
	for _, pause := range retryDelays {
		if err == nil || rejectionReason(answer) != "" {
			break
		}
		select {
		case <-ctx.Done():
			return first, firstErr
		case <-time.After(pause):
		}
		answer, err = send(true)
	}
	if err != nil {
		return first, firstErr
	}
	return answer, nil
}

// rejectionReason returns the reason in an agent's error response, or "" if the body is something else.
func rejectionReason(body []byte) string {
	var why errorResponse
	_ = json.Unmarshal(body, &why) // a proxy's error need not be JSON
	return why.Error
}

// maxReplyCacheBytes is how many bytes of recent replies an agent keeps, counting replyOverhead for each.
const maxReplyCacheBytes, replyOverhead = 4 << 20, 256

// replyCache remembers the results of recent commands. The zero value is ready for use.
type replyCache struct {
	mu             sync.Mutex
	byID           map[requestID]*reply
	finished       []requestID // oldest first
	size           int
	highestEvicted map[string]uint64 // the highest serial number of each sender whose reply has been dropped
}

type requestID struct {
	sender string
	serial uint64
}

type reply struct {
	done chan struct{}
	body json.RawMessage
	err  error
}

// runOnce runs a command unless one with this ID has arrived before, and returns its encoded result. A command without an ID always runs.
func (r *replyCache) runOnce(ctx context.Context, text string, again bool, run func() (any, error)) (any, error) {
	sender, number, _ := strings.Cut(text, ".")
	serial, err := strconv.ParseUint(number, 10, 64)
	switch {
	case text == "" && !again:
		return run()
	case err != nil:
		return nil, statusErrorf(http.StatusBadRequest, "identify the request in the query: ?%s=SENDER.NUMBER", requestParameter)
	}
	id := requestID{sender, serial}
	e, isNew := r.find(id, again)
	switch {
	case e == nil:
		return nil, statusErrorf(http.StatusGone, "the command may already have run, and its result is no longer known")
	case isNew:
		var result any
		if result, e.err = run(); e.err == nil {
			e.body, e.err = json.Marshal(result)
		}
		result, err = e.body, e.err
		if ctx.Err() != nil { // probes that were cut short prove nothing
			e.body, e.err = nil, statusErrorf(http.StatusGone, "the command was interrupted")
		}
		r.finish(id, e)
		return result, err
	}
	select {
	case <-e.done:
		return e.body, e.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// find returns the reply for an ID, which the caller must finish if it is new. It returns nil if the reply may have been dropped.
func (r *replyCache) find(id requestID, again bool) (_ *reply, isNew bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.byID[id]; e != nil || again && id.serial <= r.highestEvicted[id.sender] {
		return e, false
	}
	if r.byID == nil {
		r.byID, r.highestEvicted = map[requestID]*reply{}, map[string]uint64{}
	}
	r.byID[id] = &reply{done: make(chan struct{})}
	return r.byID[id], true
}

func (r *replyCache) finish(id requestID, e *reply) {
	close(e.done)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.finished, r.size = append(r.finished, id), r.size+len(e.body)+replyOverhead
	for r.size > maxReplyCacheBytes {
		oldest := r.finished[0]
		r.finished, r.size = r.finished[1:], r.size-len(r.byID[oldest].body)-replyOverhead
		r.highestEvicted[oldest.sender] = max(r.highestEvicted[oldest.sender], oldest.serial)
		delete(r.byID, oldest)
	}
}
