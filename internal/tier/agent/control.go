package agent

import (
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
)

// TokenHeader is the header of a request that carries the token of the run.
const TokenHeader = "Conformance-Token" //nolint:gosec // the name of a header

// The paths of the control server.
const (
	PathReadyz     = "/readyz"
	PathLivez      = "/livez"
	PathReady      = "/ready"
	PathKill       = "/kill"
	PathListen     = "/listen"
	PathServe      = "/serve"
	PathKillHosted = "/kill-hosted"
	PathProbe      = "/probe"
	PathResolve    = "/resolve"
	PathEnviron    = "/environment"
	PathEnd        = "/end"
	PathExit       = "/exit"
	PathConnect    = "/connect"
)

// Protocol is the value of the Upgrade header for the endpoint PathConnect.
const Protocol = "conformance-agent"

const leaseParameter = "lease"

// maxRequestBytes limits the size of a request body. MaxShots limits the total number of attempts of the probes in one request.
const (
	maxRequestBytes = 8 << 20
	MaxShots        = 200_000
)

type setReadyRequest struct {
	Ready *bool `json:"ready"`
}

// resolveRequest is the body of PathResolve.
type resolveRequest struct {
	Domain    string               `json:"domain,omitempty"`
	Direct    string               `json:"direct,omitempty"`
	Questions []candidate.Question `json:"questions"`
}

// errorResponse is the body of every response with an error status.
type errorResponse struct {
	Error string `json:"error"`
}

// commandHandlers maps each POST path of the control server to its handler. A handler's result is sent as JSON.
var commandHandlers = map[string]func(ctx context.Context, a *agent, query url.Values, body []byte) (any, error){
	PathReady: func(_ context.Context, a *agent, _ url.Values, body []byte) (any, error) {
		var in setReadyRequest
		if err := decodeStrict(body, &in); err != nil {
			return nil, statusErrorf(http.StatusBadRequest, "%w", err)
		}
		if in.Ready == nil {
			return nil, statusErrorf(http.StatusBadRequest, `say {"ready":true} or {"ready":false}`)
		}
		a.ready.Store(*in.Ready)
		return struct{}{}, nil
	},
	PathKill: func(_ context.Context, a *agent, _ url.Values, _ []byte) (any, error) {
		a.closeBackends()
		return struct{}{}, nil
	},
	PathListen: func(_ context.Context, a *agent, _ url.Values, body []byte) (any, error) {
		var ports []candidate.PodPort
		if err := decodeStrict(body, &ports); err != nil {
			return nil, statusErrorf(http.StatusBadRequest, "%w", err)
		}
		return struct{}{}, a.restartBackends(ports)
	},
	PathServe: func(_ context.Context, a *agent, query url.Values, body []byte) (any, error) {
		var in startBackendRequest
		lease, err := decodeLeaseRequest(query, body, &in)
		if err != nil {
			return nil, err
		}
		return a.startHostedBackend(lease, in)
	},
	PathKillHosted: func(_ context.Context, a *agent, query url.Values, body []byte) (any, error) {
		var in candidate.PodName
		lease, err := decodeLeaseRequest(query, body, &in)
		if err != nil {
			return nil, err
		}
		a.killHostedBackend(lease, in)
		return struct{}{}, nil
	},
	PathProbe: func(ctx context.Context, a *agent, query url.Values, body []byte) (any, error) {
		var probes []candidate.Probe
		lease, err := decodeLeaseRequest(query, body, &probes)
		if err != nil {
			return nil, err
		}
		left := MaxShots
		for _, p := range probes {
			left -= max(1, p.Count)
			if left < 0 {
				return nil, statusErrorf(http.StatusRequestEntityTooLarge, "the request has more than %d attempts; send fewer at once", MaxShots)
			}
		}
		return a.send(ctx, lease, probes)
	},
	PathResolve: func(ctx context.Context, a *agent, _ url.Values, body []byte) (any, error) {
		var in resolveRequest
		if err := decodeStrict(body, &in); err != nil {
			return nil, statusErrorf(http.StatusBadRequest, "%w", err)
		}
		return a.resolve(ctx, in.Domain, in.Direct, in.Questions)
	},
	PathConnect: func(context.Context, *agent, url.Values, []byte) (any, error) { return struct{}{}, nil },
	PathEnviron: func(context.Context, *agent, url.Values, []byte) (any, error) { return containerEnvironment() },
	PathEnd: func(_ context.Context, a *agent, query url.Values, _ []byte) (any, error) {
		lease := query.Get(leaseParameter)
		if lease == "" {
			return nil, errNoLease
		}
		a.endLease(lease)
		return struct{}{}, nil
	},
	PathExit: func(_ context.Context, a *agent, _ url.Values, _ []byte) (any, error) {
		a.exit()
		return struct{}{}, nil
	},
}

// decodeLeaseRequest decodes a request's body, and returns its mandatory lease ID, which groups the connections and backends of one check.
func decodeLeaseRequest(query url.Values, body []byte, into any) (lease string, err error) {
	lease = query.Get(leaseParameter)
	if lease == "" {
		return "", errNoLease
	}
	if err := decodeStrict(body, into); err != nil {
		return "", statusErrorf(http.StatusBadRequest, "%w", err)
	}
	return lease, nil
}

var errNoLease = statusErrorf(http.StatusBadRequest, "name the lease in the query: ?%s=ID", leaseParameter)

// statusError is an error with the HTTP status code to respond with.
type statusError struct {
	code int
	err  error
}

func (r *statusError) Error() string { return r.err.Error() }
func (r *statusError) Unwrap() error { return r.err }

func statusErrorf(code int, format string, args ...any) error {
	return &statusError{code, fmt.Errorf(format, args...)}
}

// ServeHTTP handles one request to the control server.
func (a *agent) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	responseBody, err := a.handleRequest(w, r)
	if err == nil && r.URL.Path == PathConnect {
		w.Header().Set("Connection", "Upgrade")
		w.Header().Set("Upgrade", Protocol)
		w.WriteHeader(http.StatusSwitchingProtocols)
		return
	}
	code := http.StatusOK
	if err != nil {
		responseBody, code = errorResponse{err.Error()}, http.StatusInternalServerError
		if r := (*statusError)(nil); errors.As(err, &r) {
			code = r.code
		}
	}
	body, encoded := responseBody.(json.RawMessage)
	if !encoded {
		if body, err = json.Marshal(responseBody); err != nil {
			panic(err) // responses hold only strings, numbers and addresses, which always marshal
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_, _ = w.Write(append(slices.Clip(body), '\n')) // a failed write means that the client has disconnected
}

func (a *agent) handleRequest(w http.ResponseWriter, r *http.Request) (any, error) {
	path, again := strings.CutPrefix(r.URL.Path, PathAgain)
	command, method := commandHandlers[path], http.MethodPost
	switch {
	case path == PathReadyz || path == PathLivez:
		method = http.MethodGet
	case command == nil:
		return nil, statusErrorf(http.StatusNotFound, "there is no %s", r.URL.Path)
	}
	if r.Method != method {
		w.Header().Set("Allow", method)
		return nil, statusErrorf(http.StatusMethodNotAllowed, "%s takes %s, not %s", path, method, r.Method)
	}
	if command == nil {
		if path == PathReadyz && !a.ready.Load() {
			return nil, statusErrorf(http.StatusServiceUnavailable, "marked not ready by the test run")
		}
		return struct{}{}, nil
	}
	if subtle.ConstantTimeCompare([]byte(TokenDigest(r.Header.Get(TokenHeader))), []byte(a.tokenDigest)) != 1 {
		return nil, statusErrorf(http.StatusUnauthorized, "the header %s must carry the token of the run", TokenHeader)
	}
	body, err := readBody(w, r)
	if err != nil {
		return nil, err
	}
	ctx, query := r.Context(), r.URL.Query()
	return a.replyCache.runOnce(ctx, query.Get(requestIDParameter), again, func() (any, error) { return command(ctx, a, query, body) })
}

func readBody(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	// The deadline is cleared after the body is read. Otherwise it would also cancel a request that is still waiting for slow probes.
	connection := http.NewResponseController(w)
	if err := connection.SetReadDeadline(time.Now().Add(requestTimeout)); err != nil {
		return nil, err
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequestBytes))
	if large := (*http.MaxBytesError)(nil); errors.As(err, &large) {
		return nil, statusErrorf(http.StatusRequestEntityTooLarge, "the body is larger than %d bytes; send fewer probes at once", large.Limit)
	}
	if err != nil {
		return nil, statusErrorf(http.StatusBadRequest, "read the body: %w", err)
	}
	return body, connection.SetReadDeadline(time.Time{})
}
