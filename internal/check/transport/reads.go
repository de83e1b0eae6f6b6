package transport

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/internal/util/insist"
)

// Reads is a transport that retries GET requests after a server timeout. A busy server returns 504 or resets the stream after a minute.
// Writes are not retried, because they may have taken effect, and only the sender knows whether a repeat is safe.
type Reads struct{ http.RoundTripper }

var readBackoff = wait.Backoff{Duration: RetryPause, Factor: 2, Steps: 4}

// RetriedReadCount counts the GET requests that were retried. If it rises during a failed Converge, the check is inconclusive, not failed.
var RetriedReadCount atomic.Int64

// RoundTrip implements http.RoundTripper. If all retries time out, it returns the last response.
func (r Reads) RoundTrip(q *http.Request) (*http.Response, error) {
	pauses := readBackoff
	for {
		response, err := r.RoundTripper.RoundTrip(q)
		gaveUp := insist.GaveUp(err) || err == nil && NoResponse(response.StatusCode, "")
		if !gaveUp || q.Method != http.MethodGet || AnswersOfBackend(q.URL.Path) || pauses.Steps <= 1 {
			return response, err
		}
		if err == nil {
			response.Body.Close()
		}
		RetriedReadCount.Add(1)
		select {
		case <-q.Context().Done():
			return nil, q.Context().Err()
		case <-time.After(pauses.Step()):
		}
	}
}

// NoResponse reports whether a status code and message mean that the API server gave no real response: it was too slow,
// a gateway answered in its place, or it timed out internally, for which kube-apiserver has no dedicated code.
func NoResponse(code int, message string) bool {
	switch code {
	case http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return insist.TimeoutInside(code, message)
}

// HasNoResponse reports whether the error of a typed client means that the API server gave no real response.
func HasNoResponse(err error) bool {
	status := apierrors.APIStatus(nil)
	return !errors.As(err, &status) || NoResponse(int(status.Status().Code), status.Status().Message)
}

// AnswersOfBackend reports whether a path is a proxy subresource, whose status codes come from a backend and not the API server.
func AnswersOfBackend(path string) bool { return strings.Contains(path, "/proxy/") }

// ReadBody reads a response into a buffer that starts at the announced length.
func ReadBody(response *http.Response) ([]byte, error) {
	if read, ok := response.Body.(*BufferedBody); ok {
		return read.Data, read.Err
	}
	body := bytes.NewBuffer(make([]byte, 0, min(max(response.ContentLength, 0), 1<<20)+bytes.MinRead))
	_, err := body.ReadFrom(response.Body)
	return body.Bytes(), err
}

// BufferedBody is a response body that was read to its end, or until err.
type BufferedBody struct {
	Data   []byte
	Err    error
	offset int
}

// Read implements io.Reader.
func (b *BufferedBody) Read(p []byte) (int, error) {
	n := copy(p, b.Data[b.offset:])
	b.offset += n
	switch {
	case b.offset < len(b.Data):
		return n, nil
	case b.Err != nil:
		return n, b.Err
	}
	return n, io.EOF
}

// Close implements io.Closer.
func (*BufferedBody) Close() error { return nil }

// RetryPause is the first pause before a request is repeated.
const RetryPause = 200 * time.Millisecond

// Transient reports whether a later try may succeed. There was no response, or the server is busy or out of order.
func Transient(err error) bool {
	status := apierrors.APIStatus(nil)
	return !errors.As(err, &status) || apierrors.IsTooManyRequests(err) || insist.GaveUp(err)
}
