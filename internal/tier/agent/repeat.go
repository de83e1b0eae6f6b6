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

	"github.com/service-conformance/conformance/internal/util/wait"
)

// A tunnel between the API server and the pods can lose a request or its response. Running a command twice could change a result:
// the first run of a probe may set up session affinity, and its outcomes would be lost. So each command has an ID, the agent runs it
// at most once, and a repeated request gets the response to the first request.

// PathAgain is the prefix of the path of a repeated request. An agent that is too old to recognize repeats returns 404.
const PathAgain = "/again"

// requestIDParameter carries the ID of a command: a name for the sending process, a dot, and a serial number.
const requestIDParameter = "request"

var (
	senderName = sync.OnceValue(rand.Text)
	lastSerial atomic.Uint64
)

func newRequestID() string { return fmt.Sprintf("%s.%d", senderName(), lastSerial.Add(1)) }

// retryDelays are the delays before the second and third attempt.
var retryDelays = []time.Duration{50 * time.Millisecond, 200 * time.Millisecond}

// Repeat calls send until it returns no error, up to three times. It stops if the agent itself has rejected the request. If every try
// fails, it returns the results of the first try.
func Repeat(ctx context.Context, send func(again bool) ([]byte, error)) ([]byte, error) {
	first, firstErr := send(false)
	responseBody, err := first, firstErr
	for _, pause := range retryDelays {
		if err == nil || rejectionReason(responseBody) != "" {
			break
		}
		if wait.Sleep(ctx, pause) != nil {
			return first, firstErr
		}
		responseBody, err = send(true)
	}
	if err != nil {
		return first, firstErr
	}
	return responseBody, nil
}

// rejectionReason returns the reason in an agent's error response, or "" if the body is something else.
func rejectionReason(body []byte) string {
	var why errorResponse
	_ = json.Unmarshal(body, &why) // a proxy's error need not be JSON
	return why.Error
}

// maxReplyCacheBytes is how many bytes of recent replies an agent keeps, counting replyOverheadBytes extra bytes for each reply.
const maxReplyCacheBytes, replyOverheadBytes = 4 << 20, 256

// replyCache remembers the results of recent commands. The zero value is ready for use.
type replyCache struct {
	mu                    sync.Mutex
	byID                  map[requestID]*cachedReply
	finishedIDs           []requestID // oldest first
	sizeBytes             int
	highestEvictedSerials map[string]uint64 // maps each sender to the highest serial number among its evicted replies
}

type requestID struct {
	sender string
	serial uint64
}

type cachedReply struct {
	done chan struct{}
	body json.RawMessage
	err  error
}

// runOnce runs a command unless its ID has arrived before, and returns its encoded result. A command without an ID runs unless it is marked as a repeat.
func (r *replyCache) runOnce(ctx context.Context, idText string, again bool, run func() (any, error)) (any, error) {
	sender, number, _ := strings.Cut(idText, ".")
	serial, err := strconv.ParseUint(number, 10, 64)
	switch {
	case idText == "" && !again:
		return run()
	case err != nil:
		return nil, statusErrorf(http.StatusBadRequest, "identify the request in the query: ?%s=SENDER.NUMBER", requestIDParameter)
	}
	id := requestID{sender, serial}
	e, isNew := r.findOrReserve(id, again)
	switch {
	case e == nil:
		return nil, statusErrorf(http.StatusGone, "the command may already have run, and its result is no longer known")
	case isNew:
		var result any
		if result, e.err = run(); e.err == nil {
			e.body, e.err = json.Marshal(result)
		}
		result, err = e.body, e.err
		if ctx.Err() != nil { // do not cache the result, because the outcomes of canceled probes are meaningless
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

// findOrReserve returns the reply for an ID. For a new ID, the caller must run the command and call finish. It returns nil if the reply may have been evicted.
func (r *replyCache) findOrReserve(id requestID, again bool) (_ *cachedReply, isNew bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.byID[id]; e != nil || again && id.serial <= r.highestEvictedSerials[id.sender] {
		return e, false
	}
	if r.byID == nil {
		r.byID, r.highestEvictedSerials = map[requestID]*cachedReply{}, map[string]uint64{}
	}
	r.byID[id] = &cachedReply{done: make(chan struct{})}
	return r.byID[id], true
}

func (r *replyCache) finish(id requestID, e *cachedReply) {
	close(e.done)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.finishedIDs, r.sizeBytes = append(r.finishedIDs, id), r.sizeBytes+len(e.body)+replyOverheadBytes
	for r.sizeBytes > maxReplyCacheBytes {
		oldest := r.finishedIDs[0]
		r.finishedIDs, r.sizeBytes = r.finishedIDs[1:], r.sizeBytes-len(r.byID[oldest].body)-replyOverheadBytes
		r.highestEvictedSerials[oldest.sender] = max(r.highestEvictedSerials[oldest.sender], oldest.serial)
		delete(r.byID, oldest)
	}
}
