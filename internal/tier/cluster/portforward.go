package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	protocols "k8s.io/apimachinery/pkg/util/portforward"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/client-go/transport/websocket"
	"k8s.io/streaming/pkg/httpstream"
	spdystream "k8s.io/streaming/pkg/httpstream/spdy"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/agent"
	"github.com/service-conformance/conformance/internal/tier/agent/delivery"
)

// With pods/proxy, the API server connects directly to the pod, which many firewalls forbid. Port forwarding goes through the kubelet instead, but
// costs more. So port forwarding is used only for the nodes and networks where it works and pods/proxy does not.

// agentRoute identifies a group of test pods that the API server reaches in the same way: those in one node's host network, or in its pod network.
type agentRoute struct {
	node        string
	hostNetwork bool
}

// firstRequestTimeout bounds a request that tests whether a test pod can be reached through the API server.
const firstRequestTimeout = 5 * time.Second

func (c *Cluster) newAgentClient(p *pod, port int) *agent.Client {
	p.tunnel.close()
	t := &tunnel{cluster: c, pod: p.PodName, port: strconv.Itoa(port)}
	p.tunnel = t
	proxied, forwarded := c.proxiedAgentClient(p.PodName, port), newHTTPAgentClient(&http.Client{Transport: &http.Transport{DialContext: t.dial}}, "http://localhost", c.token)
	if c.options.Fenced && p.servedAgentBinary == nil { // keep connections open only on kind (Fenced), where no gateway drops idle connections
		at := c.client.CoreV1().RESTClient().Post().Namespace(p.Namespace).Resource("pods").Name(p.Name + ":" + t.port).SubResource("proxy").URL()
		return newUpgradingAgentClient(c.config, at.String(), c.token, proxied)
	}
	key, probe := agentRoute{p.Node, p.HostNetwork}, func(ctx context.Context, a *agent.Client) error {
		ctx, cancel := context.WithTimeout(ctx, firstRequestTimeout)
		defer cancel()
		if p.servedAgentBinary == nil {
			return a.End(ctx, "none")
		}
		_, err := a.Do(ctx, http.MethodPost, delivery.UploadPath, nil, nil)
		return err
	}
	return &agent.Client{Do: func(ctx context.Context, method, path string, query url.Values, body []byte) ([]byte, error) {
		if _, known := c.forwarded.Load(key); !known && !c.options.Fenced {
			if probe(ctx, proxied) == nil {
				c.forwarded.Store(key, false)
			} else if probe(ctx, forwarded) == nil {
				c.forwarded.Store(key, probe(ctx, proxied) != nil) // retry the proxy, in case the agent was only slow to start
			}
		}
		if forwards, _ := c.forwarded.Load(key); forwards != true {
			return proxied.Do(ctx, method, path, query, body)
		}
		response, err := forwarded.Do(ctx, method, path, query, body)
		if err != nil {
			return nil, fmt.Errorf("agent of pod %s, by port forwarding: %w (%.200s)", t.pod, err, response)
		}
		return response, nil
	}}
}

// ForwardsPorts reports whether some agents are reached by port forwarding.
func (c *Cluster) ForwardsPorts() bool {
	for _, forwards := range c.forwarded.Range {
		if forwards == true {
			return true
		}
	}
	return false
}

// tunnel is a port-forwarding session with one pod. It opens when it is needed, and again after it has broken.
type tunnel struct {
	cluster *Cluster
	pod     candidate.PodName
	port    string

	mu            sync.Mutex
	session       httpstream.Connection
	lastRequestID int
}

func (t *tunnel) open(ctx context.Context) error {
	if t.session != nil {
		select {
		case <-t.session.CloseChan():
		default:
			return nil
		}
	}
	at := t.cluster.client.CoreV1().RESTClient().Post().Namespace(t.pod.Namespace).Resource("pods").Name(t.pod.Name).SubResource("portforward").URL().String()
	// Try both protocols: many gateways pass only WebSocket, but old API servers, and roles without "get" on pods/portforward, allow only SPDY.
	session, first := dialWebSocket(ctx, t.cluster.config, at)
	if first != nil {
		var second error
		session, second = dialSPDY(ctx, t.cluster.config, at)
		if second != nil {
			return fmt.Errorf("over WebSocket: %w; over SPDY: %w", first, second)
		}
	}
	t.session = session
	return nil
}

const upgradeTimeout = 3 * reachTimeout

// dialWebSocket opens a session that is tunneled through a WebSocket. Unlike client-go's dialer, it stops when ctx is canceled.
func dialWebSocket(ctx context.Context, config *rest.Config, at string) (httpstream.Connection, error) {
	ctx, cancel := context.WithTimeout(ctx, upgradeTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, at, nil)
	if err != nil {
		return nil, err
	}
	transport, holder, err := websocket.RoundTripperFor(config)
	if err != nil {
		return nil, err
	}
	conn, err := websocket.Negotiate(transport, holder, request, protocols.WebsocketsSPDYTunnelingPortForwardV1)
	if err != nil {
		return nil, err
	}
	return spdystream.NewClientConnectionWithPings(portforward.NewTunnelingConnection("client", conn), portforward.PingPeriod)
}

func dialSPDY(ctx context.Context, config *rest.Config, at string) (httpstream.Connection, error) {
	ctx, cancel := context.WithTimeout(ctx, upgradeTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, at, nil)
	if err != nil {
		return nil, err
	}
	transport, upgrader, err := spdy.RoundTripperFor(config)
	if err != nil {
		return nil, err
	}
	session, _, err := spdy.NegotiateStreaming(upgrader, &http.Client{Transport: transport}, request, portforward.PortForwardProtocolV1Name)
	return session, err
}

// dial opens a connection to the port. The port-forward protocol needs two streams, for errors and for data.
func (t *tunnel) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.open(ctx); err != nil {
		return nil, err
	}
	t.lastRequestID++
	session, streams := t.session, []httpstream.Stream{}
	for _, kind := range []string{corev1.StreamTypeError, corev1.StreamTypeData} {
		headers := http.Header{}
		headers.Set(corev1.StreamType, kind)
		headers.Set(corev1.PortHeader, t.port)
		headers.Set(corev1.PortForwardRequestIDHeader, strconv.Itoa(t.lastRequestID))
		stream, err := session.CreateStream(headers)
		if err != nil {
			t.session = nil
			return nil, errors.Join(err, session.Close())
		}
		streams = append(streams, stream)
	}
	// Copy errors are ignored: any error ends the connection, and the HTTP client then reports that.
	near, far := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, streams[0]) }()
	go func() { _, _ = io.Copy(streams[1], far); _ = streams[1].Close() }()
	go func() {
		_, _ = io.Copy(far, streams[1])
		_ = far.Close()
		_, _ = io.Copy(io.Discard, streams[1]) // unread data would block the other streams
		session.RemoveStreams(streams...)
	}()
	return near, nil
}

func (t *tunnel) close() {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.session != nil {
		_ = t.session.Close() // the pod is being deleted anyway
	}
}
