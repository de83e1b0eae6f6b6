package workspace

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// writeLog keeps a check's latest write, and stops recording at the first request that gets no response. If that request is a write,
// the preceding write is kept too, if recent. If the API server turns out to have gone down, one of these writes may be the cause.
type writeLog struct {
	mu            sync.Mutex
	writeCount    int
	lastWrites    []numberedWrite
	sawNoResponse bool
}

type numberedWrite struct {
	number     int
	recordedAt time.Time
	*history.Request
}

func (l *writeLog) add(q *http.Request, response *http.Response, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sawNoResponse || q.Context().Err() != nil || transport.AnswersOfBackend(q.URL.Path) {
		return
	}
	l.sawNoResponse = err != nil || transport.NoResponse(response.StatusCode, "")
	if q.Method == http.MethodGet || q.Context().Value(transport.CleaningUp{}) != nil || strings.HasSuffix(q.URL.Path, "/namespaces") || errors.Is(err, syscall.ECONNREFUSED) {
		return
	}
	e := history.NewRequest(q)
	if !l.sawNoResponse {
		e.Code = response.StatusCode
	}
	l.lastWrites = slices.DeleteFunc(l.lastWrites, func(w numberedWrite) bool {
		return !l.sawNoResponse || time.Since(w.recordedAt) > contract.OutageDelay
	})
	l.writeCount++
	l.lastWrites = append(l.lastWrites, numberedWrite{l.writeCount, time.Now(), e})
}

// Outage returns the check's last writes if the API server went down right after them, and otherwise nil.
func (w *Workspace) Outage() *verdict.Outage {
	l := &w.exposure.writes
	l.mu.Lock()
	last, lost := l.lastWrites, l.sawNoResponse
	l.sawNoResponse = true
	l.mu.Unlock()
	if len(last) == 0 || w.Disturbance(contract.Use{Outage: lost, LastWrite: last[len(last)-1].recordedAt}) == "" {
		return nil
	}
	outage := &verdict.Outage{}
	for _, write := range last {
		command := write.Command()
		digest := sha256.Sum256([]byte(verdict.Mask(command)))
		outage.Requests = append(outage.Requests, verdict.Request{Number: write.number, Digest: fmt.Sprintf("%.8x", digest), Command: command, Status: write.Code})
	}
	return outage
}
