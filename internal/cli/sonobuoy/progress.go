package sonobuoy

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"
)

// ProgressVariable holds the port on which Sonobuoy's worker accepts progress updates. The default is DefaultProgressPort.
const (
	ProgressVariable    = "SONOBUOY_PROGRESS_PORT"
	DefaultProgressPort = "8099"
)

// Update is a progress message. `sonobuoy status` shows Completed as passed, the number of Failures as failed, and the
// rest of Total as remaining.
type Update struct {
	Message string `json:"msg"`
	Total   int    `json:"total"`
	// Completed counts the finished checks that are not in Failures.
	Completed int      `json:"completed"`
	Failures  []string `json:"failures,omitempty"`
}

// Progress sends progress updates to Sonobuoy's worker without blocking the run. Changes made while an update is in flight are
// coalesced, and a failed update is not retried. All methods are safe for concurrent use, and do nothing on nil.
type Progress struct {
	url         string
	client      *http.Client
	stopTimeout time.Duration

	mu            sync.Mutex
	update        Update
	updatePending chan struct{}
	stop          chan struct{}
	done          chan struct{}
	sendCtx       context.Context
	cancelSend    context.CancelFunc
	lastErr       error // error of the latest update; only the run method may access it until the done channel is closed
}

const (
	updateTimeout      = 10 * time.Second // for one update
	defaultStopTimeout = 5 * time.Second  // for all updates still pending when the run ends
)

// StartProgress begins to send updates.
func StartProgress() *Progress {
	port := cmp.Or(os.Getenv(ProgressVariable), DefaultProgressPort)
	p := &Progress{
		url: "http://localhost:" + port + "/progress", client: &http.Client{Transport: &http.Transport{}}, stopTimeout: defaultStopTimeout,
		updatePending: make(chan struct{}, 1), stop: make(chan struct{}), done: make(chan struct{}),
	}
	p.sendCtx, p.cancelSend = context.WithCancel(context.Background())
	go p.run()
	return p
}

// Expect sets the total number of results.
func (p *Progress) Expect(total int) {
	p.modifyUpdate(func(u *Update) { u.Total, u.Message = total, fmt.Sprintf("%d checks", total) })
}

// Done records the result of a check.
func (p *Progress) Done(name string, failed bool, verdict string) {
	p.modifyUpdate(func(u *Update) {
		u.Message = verdict + " " + name
		if failed {
			u.Failures = append(u.Failures, name)
		} else {
			u.Completed++
		}
	})
}

// Stop sends a final update with the message, and waits a few seconds at most. It returns only the error of the final
// update. Earlier failed updates do not matter, because each update carries the full state.
func (p *Progress) Stop(message string) error {
	if p == nil {
		return nil
	}
	p.modifyUpdate(func(u *Update) { u.Message = message })
	close(p.stop)
	defer time.AfterFunc(p.stopTimeout, p.cancelSend).Stop()
	<-p.done
	p.cancelSend()
	return p.lastErr
}

func (p *Progress) modifyUpdate(modify func(*Update)) {
	if p == nil {
		return
	}
	p.mu.Lock()
	modify(&p.update)
	p.mu.Unlock()
	select {
	case p.updatePending <- struct{}{}:
	default: // an update is already pending
	}
}

// run sends updates one at a time, until Stop has been called and none is pending.
func (p *Progress) run() {
	defer close(p.done)
	for {
		select {
		case <-p.updatePending:
			p.send()
			continue
		case <-p.stop:
		}
		select {
		case <-p.updatePending:
			p.send()
		default:
			return
		}
	}
}

func (p *Progress) send() {
	p.mu.Lock()
	update := p.update
	update.Failures = slices.Clone(update.Failures)
	p.mu.Unlock()
	if p.lastErr = p.post(update); p.lastErr != nil {
		p.lastErr = fmt.Errorf("send progress to Sonobuoy: %w", p.lastErr)
	}
}

func (p *Progress) post(update Update) error {
	body, err := json.Marshal(update)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(p.sendCtx, updateTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, p.url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := p.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body) // so that the connection can be used again
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("%s returned %s", p.url, response.Status)
	}
	return nil
}
