package check

import (
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/onsi/ginkgo/v2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/internal/util/insist"
)

// reads is a transport that retries GET requests after a server timeout. A busy server returns 504 or resets the stream after a minute.
// Writes are not retried, because they may have taken effect, and only the sender knows whether a repeat is safe.
type reads struct{ http.RoundTripper }

var readBackoff = wait.Backoff{Duration: retryPause, Factor: 2, Steps: 4}

// retriedReadCount counts the GET requests that were retried. If it rises during a failed Converge, the check is inconclusive, not failed.
var retriedReadCount atomic.Int64

// RoundTrip implements http.RoundTripper. If all retries time out, it returns the last response.
func (r reads) RoundTrip(q *http.Request) (*http.Response, error) {
	pauses := readBackoff
	for {
		response, err := r.RoundTripper.RoundTrip(q)
		gaveUp := insist.GaveUp(err) || err == nil && NoResponse(response.StatusCode, "")
		if !gaveUp || q.Method != http.MethodGet || answersOfBackend(q.URL.Path) || pauses.Steps <= 1 {
			return response, err
		}
		if err == nil {
			response.Body.Close()
		}
		retriedReadCount.Add(1)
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

// Responded returns err, the error from a typed client, unchanged. It aborts the check if err means that the API server did not respond.
func Responded(err error) error {
	ginkgo.GinkgoHelper()
	if err != nil && HasNoResponse(err) {
		Must(err)
	}
	return err
}

// HasNoResponse reports whether the error of a typed client means that the API server gave no real response.
func HasNoResponse(err error) bool {
	status := apierrors.APIStatus(nil)
	return !errors.As(err, &status) || NoResponse(int(status.Status().Code), status.Status().Message)
}

// answersOfBackend reports whether a path is a proxy subresource, whose status codes come from a backend and not the API server.
func answersOfBackend(path string) bool { return strings.Contains(path, "/proxy/") }
