package journal

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// Reject notes that a matcher rejected the response to a request, which is given as its method and target.
func (j *Journal) Reject(request string, code int, body []byte, message string, conditions []transcript.Condition) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.entryOf(request, code, body); e != nil {
		j.mismatch = mismatch{e, message, conditions}
		j.rejected = append(j.rejected, j.mismatch)
	}
}

// Find returns the entry of a request, or nil. It notes that the check was prepared to repeat the request for the given time.
func (j *Journal) Find(request string, code int, body []byte, within time.Duration) *Entry {
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.entryOf(request, code, body)
	if e != nil {
		e.within = max(e.within, within)
	}
	return e
}

// entryOf returns the request that got a response, or nil. The caller holds the lock.
func (j *Journal) entryOf(request string, code int, body []byte) *Entry {
	for _, e := range slices.Backward(j.entries) {
		if e.Code == code && e.Method+" "+e.Target == request && bytes.Equal(e.response, body) {
			return e
		}
	}
	return nil
}

// IsLastRejected reports whether the response to e is the last one that a matcher rejected.
func (j *Journal) IsLastRejected(e *Entry) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return e == j.mismatch.entry
}

// UpTo returns the entries up to last, or all of them if last is not among them.
func (j *Journal) UpTo(last *Entry) []*Entry {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.entries[:cmp.Or(slices.Index(j.entries, last)+1, len(j.entries))])
}

// Decoded returns the request of an entry with its bodies in JSON.
func (j *Journal) Decoded(e *Entry) recap.Request {
	j.mu.Lock()
	defer j.mu.Unlock()
	return e.toRecapRequest()
}

// EndingWrong returns a journal of the given entries, of which the last got a wrong response.
func (j *Journal) EndingWrong(entries []*Entry, message string, expected []transcript.Condition) *Journal {
	return &Journal{entries: entries, mismatch: mismatch{entries[len(entries)-1], message, expected}, obstacle: j.obstacle}
}
