package apiserver

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
)

// errServerStopped stands in for the refused or broken connection that a client of a stopped server would get.
var errServerStopped = errors.New("the reference API server was stopped")

// RoundTrip implements http.RoundTripper. It serves an in-process client without a network connection, which is several times faster.
// A request fails if the server is not running or stops during the request, as it would over TCP. It is safe for concurrent use.
func (s *Server) RoundTrip(r *http.Request) (*http.Response, error) {
	body := r.Body
	if body == nil {
		body = http.NoBody
	}
	running := s.running.Load()
	if running == nil || (*running).Err() != nil {
		body.Close()
		return nil, errServerStopped
	}
	ctx, cancel := context.WithCancel(r.Context())
	unhook := context.AfterFunc(*running, cancel)
	request := r.WithContext(ctx)
	request.Body = body
	request.RequestURI = r.URL.RequestURI()
	request.Host = cmp.Or(request.Host, r.URL.Host)
	a := &directResponse{header: http.Header{}, headersReady: make(chan struct{}), cancel: cancel}
	a.stateChanged.L = &a.mu
	answer := func() {
		aborted := s.serveOrAbort(a, request)
		body.Close()
		if ctx.Err() == nil && !aborted {
			a.end()
		}
		a.abort() // no-op after a complete response
		unhook()
	}
	if mayBeWatch(r.URL) {
		unwatch := context.AfterFunc(ctx, a.abort)
		go func() {
			defer unwatch()
			answer()
		}()
		<-a.headersReady
	} else {
		answer() // other requests are served inline, because a goroutine per request would account for a sixth of a test run's work
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.code == 0 || a.aborted {
		cancel()
		if err := r.Context().Err(); err != nil {
			return nil, err
		}
		if (*running).Err() == nil {
			return nil, io.EOF
		}
		return nil, errServerStopped
	}
	length := int64(-1)
	if a.ended {
		length = int64(a.unreadBody.Len())
	}
	return &http.Response{
		Status: http.StatusText(a.code), StatusCode: a.code, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: a.sentHeader, Body: a, ContentLength: length, Request: r,
	}, nil
}

// serveOrAbort serves r, and reports whether the handler aborted it with http.ErrAbortHandler, the only panic that gets this far.
func (s *Server) serveOrAbort(w http.ResponseWriter, r *http.Request) (aborted bool) {
	defer func() { aborted = recover() != nil }()
	s.serve(w, r)
	return false
}

// mayBeWatch reports whether the request may be a watch, the only kind of request whose response is streamed.
func mayBeWatch(u *url.URL) bool {
	return strings.Contains(u.RawQuery, "watch") || strings.Contains(u.Path, "/watch/")
}

// directResponse is an in-memory response that the server writes and the client reads. Data reaches the client when it is
// flushed or the response is complete.
type directResponse struct {
	header       http.Header   // the handler may modify the headers until it writes the status code
	headersReady chan struct{} // closed when RoundTrip may return the response
	cancel       context.CancelFunc

	mu                 sync.Mutex
	stateChanged       sync.Cond
	code               int // 0 until the header is written
	sentHeader         http.Header
	unreadBody         bytes.Buffer
	headersReadyClosed bool
	ended              bool // nothing more will be written
	aborted            bool // the server or the client gave up before the end
}

var (
	_ http.ResponseWriter = (*directResponse)(nil)
	_ http.Flusher        = (*directResponse)(nil)
	_ io.ReadCloser       = (*directResponse)(nil)
)

// Header implements http.ResponseWriter.
func (a *directResponse) Header() http.Header { return a.header }

// WriteHeader implements http.ResponseWriter.
func (a *directResponse) WriteHeader(code int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.writeHeaderLocked(code)
}

func (a *directResponse) writeHeaderLocked(code int) {
	if a.code == 0 {
		a.code, a.sentHeader = code, a.header.Clone()
	}
}

// Write implements http.ResponseWriter.
func (a *directResponse) Write(p []byte) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.aborted {
		return 0, errServerStopped
	}
	a.writeHeaderLocked(http.StatusOK)
	return a.unreadBody.Write(p)
}

// Flush implements http.Flusher.
func (a *directResponse) Flush() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.writeHeaderLocked(http.StatusOK)
	a.wakeReader()
}

func (a *directResponse) wakeReader() {
	if !a.headersReadyClosed {
		a.headersReadyClosed = true
		close(a.headersReady)
	}
	a.stateChanged.Broadcast()
}

func (a *directResponse) end() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.writeHeaderLocked(http.StatusOK)
	a.ended = true
	a.wakeReader()
}

// abort ends an incomplete response, so that further reads and writes fail.
func (a *directResponse) abort() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.ended {
		a.aborted = true
		a.wakeReader()
	}
}

// Read implements io.Reader.
func (a *directResponse) Read(p []byte) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for a.unreadBody.Len() == 0 && !a.ended && !a.aborted {
		a.stateChanged.Wait()
	}
	switch {
	case a.aborted && !a.ended:
		return 0, io.ErrUnexpectedEOF
	case a.unreadBody.Len() == 0:
		return 0, io.EOF
	}
	return a.unreadBody.Read(p)
}

// Close implements io.Closer. It cancels the request.
func (a *directResponse) Close() error {
	a.cancel()
	return nil
}
