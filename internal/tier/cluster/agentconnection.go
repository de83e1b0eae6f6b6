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

// Commands to the agent in a test pod are cheaper over one upgraded HTTP connection than as separate pods/proxy requests. The API server
// authorizes each such request and reads the pod from etcd, but on an upgraded connection it only copies bytes.

var errNoUpgrade = errors.New("the connection was not upgraded")

// maxIdleAgentConnections is how many idle connections to one test pod's agent are kept. Concurrent checks share client pods, so one is not enough.
const maxIdleAgentConnections = 16

// newUpgradingAgentClient returns a client that keeps upgraded connections to the agent behind a proxy URL. If the upgrade
// fails, as with an older agent image, it uses fallback.
func newUpgradingAgentClient(config *rest.Config, proxyURL, token string, fallback *agent.Client) *agent.Client {
	connected := newHTTPAgentClient(&http.Client{Transport: &http.Transport{
		MaxIdleConnsPerHost: maxIdleAgentConnections, IdleConnTimeout: 2 * time.Minute, // shorter than the agent's idle timeout
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := dialUpgraded(ctx, config, proxyURL+agent.PathConnect, token)
			if err != nil {
				return nil, errors.Join(errNoUpgrade, err)
			}
			return conn, nil
		},
	}}, "http://agent", token)
	var unsupported atomic.Bool
	return &agent.Client{Do: func(ctx context.Context, method, path string, query url.Values, body []byte) ([]byte, error) {
		if !unsupported.Load() {
			if response, err := connected.Do(ctx, method, path, query, body); !errors.Is(err, errNoUpgrade) {
				return response, err
			}
		}
		response, err := fallback.Do(ctx, method, path, query, body)
		unsupported.Store(err == nil)
		return response, err
	}}
}

func dialUpgraded(ctx context.Context, config *rest.Config, at, token string) (net.Conn, error) {
	config = rest.CopyConfig(config)
	config.NextProtos = []string{"http/1.1"}
	transport, err := rest.TransportFor(config)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, firstRequestTimeout)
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
	return conn, nil // no data is lost in the response buffer, because the agent sends nothing before the first command
}
