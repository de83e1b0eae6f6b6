package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/internal/tier/agent"
)

// The API server authorizes every request to pods/proxy, and reads the pod from etcd. After an upgrade it only copies bytes.

var errNoUpgrade = errors.New("the connection was not upgraded")

// agentConnections is how many idle connections to one agent are kept. Concurrent checks share client pods.
const agentConnections = 16

// connectedAgent returns a client that keeps upgraded connections to the agent behind a proxy URL. If the upgrade
// fails, as with an older agent image, it uses fallback.
func connectedAgent(config *rest.Config, proxyURL, token string, fallback *agent.Client) *agent.Client {
	connected := httpAgent(&http.Client{Transport: &http.Transport{
		MaxIdleConnsPerHost: agentConnections, IdleConnTimeout: 2 * time.Minute, // shorter than the agent's idle timeout
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := upgrade(ctx, config, proxyURL+agent.PathConnect, token)
			if err != nil {
				return nil, errors.Join(errNoUpgrade, err)
			}
			return conn, nil
		},
	}}, "http://agent", token)
	var unsupported atomic.Bool
	return &agent.Client{Do: func(ctx context.Context, method, path string, query url.Values, body []byte) ([]byte, error) {
		if !unsupported.Load() {
			if answer, err := connected.Do(ctx, method, path, query, body); !errors.Is(err, errNoUpgrade) {
				return answer, err
			}
		}
		answer, err := fallback.Do(ctx, method, path, query, body)
		unsupported.Store(err == nil)
		return answer, err
	}}
}

func upgrade(ctx context.Context, config *rest.Config, at, token string) (net.Conn, error) {
	config = rest.CopyConfig(config)
	config.NextProtos = []string{"http/1.1"}
	transport, err := rest.TransportFor(config)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, routeTimeout)
	defer cancel()
	var conn net.Conn
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) { conn = got.Conn }})
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, at, nil)
	if err != nil {
		return nil, err
	}
	request.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {agent.Protocol}, agent.TokenHeader: {token}}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if _, upgraded := response.Body.(io.Writer); !upgraded {
		return nil, errors.Join(fmt.Errorf("status %s", response.Status), response.Body.Close())
	}
	return conn, nil // the body has buffered nothing, because the agent waits for a command
}
