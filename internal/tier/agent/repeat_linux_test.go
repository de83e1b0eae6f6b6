package agent

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

var errRequestLost = errors.New("the tunnel lost it")

func TestALostCommandIsRepeatedAndRunsOnce(t *testing.T) {
	for name, c := range map[string]struct {
		lostRequests, lostResponses int
		oldAgent, fails             bool
	}{
		"request": {lostRequests: 1}, "response": {lostResponses: 1}, "both": {lostRequests: 1, lostResponses: 1},
		"every request": {lostRequests: 100, fails: true}, "an agent that would run it twice": {lostResponses: 1, oldAgent: true, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := startTestAgent(t, Config{})
			answers := map[string]bool{}
			lossy := &Client{Do: func(ctx context.Context, method, path string, query url.Values, body []byte) ([]byte, error) {
				if c.lostRequests > 0 {
					c.lostRequests--
					return nil, errRequestLost
				}
				if c.oldAgent {
					path = strings.Replace(path, PathAgain, "/unknown", 1)
				}
				responseBody, err := r.client.Do(ctx, method, path, query, body)
				if err == nil {
					answers[string(responseBody)] = true // responses include the start time, so a probe that ran twice would add a second key
				}
				if c.lostResponses > 0 {
					c.lostResponses--
					return nil, errRequestLost
				}
				return responseBody, err
			}}
			to := netip.MustParseAddrPort(strings.TrimPrefix(r.url, "http://"))
			_, err := lossy.Probe(t.Context(), "lease", []candidate.Probe{{To: to, Protocol: corev1.ProtocolTCP, Path: PathLivez}})
			if c.fails != errors.Is(err, errRequestLost) || c.fails != (err != nil) || len(answers) > 1 {
				t.Errorf("the probe ran %d times; error %v", len(answers), err)
			}
		})
	}
}

func TestARejectedCommandIsNotRepeated(t *testing.T) {
	tries := 0
	_, err := Repeat(t.Context(), func(bool) ([]byte, error) { tries++; return []byte(`{"error":"no"}`), errRequestLost })
	if err == nil || tries != 1 {
		t.Errorf("%d tries, error %v", tries, err)
	}
}

func TestACommandWhoseReplyIsUnknownDoesNotRunAgain(t *testing.T) {
	var r replyCache
	runs := 0
	send := func(ctx context.Context, serial int, again bool, size int) (code int) {
		_, err := r.runOnce(ctx, fmt.Sprint("sender.", serial), again, func() (any, error) { runs++; return strings.Repeat("x", size), nil })
		if status, ok := errors.AsType[*statusError](err); ok {
			return status.code
		}
		return http.StatusOK
	}
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	send(t.Context(), 1, false, maxReplyCacheBytes)
	send(interrupted, 2, false, 1)
	if large, cut := send(t.Context(), 1, true, 1), send(t.Context(), 2, true, 1); large != http.StatusGone || cut != http.StatusGone || runs != 2 {
		t.Errorf("statuses %d and %d after %d runs", large, cut, runs)
	}
	if code := send(t.Context(), 3, true, 1); code != http.StatusOK || runs != 3 || r.sizeBytes > maxReplyCacheBytes {
		t.Errorf("a later command that never arrived: status %d after %d runs, with %d bytes kept", code, runs, r.sizeBytes)
	}
}
