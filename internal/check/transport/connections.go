// Package transport is the HTTP client stack between a check and the API server. It shares connections, retries reads, labels new
// objects, and hides what other controllers write to a Service.
package transport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"sync"

	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/util/kubeconfig"
)

// transports keeps connections open between checks that use the same control plane, keyed by its URL.
var transports sync.Map

// connectionsPerServer is how many idle connections are kept per server. It is the most requests that a check has in flight.
const connectionsPerServer = 64

// RestConfig returns the client configuration for a control plane. For a server given by URL, all checks share one transport, to reuse its connections.
func RestConfig(a candidate.Access) (*rest.Config, error) {
	if a.Kubeconfig != "" {
		config, _, err := kubeconfig.Source{Files: a.Kubeconfig, Context: a.Context, As: a.As}.Load()
		return config, err
	}
	config := &rest.Config{Host: a.URL, BearerToken: a.Token, BearerTokenFile: a.TokenFile}
	if a.Direct != nil {
		config.Transport = a.Direct
		return config, nil
	}
	if t, ok := transports.Load(a.URL); ok {
		config.Transport = t.(*http.Transport)
		return config, nil
	}
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.Proxy = nil // a server without a kubeconfig is local, so no HTTP proxy applies
	t.MaxIdleConnsPerHost = connectionsPerServer
	t.IdleConnTimeout = 0 // keep idle connections open, because a new TLS handshake with a busy server is slow
	t.TLSHandshakeTimeout = harness.Patiently(t.TLSHandshakeTimeout)
	t.TLSClientConfig = &tls.Config{InsecureSkipVerify: a.Insecure, MinVersion: tls.VersionTLS12} //nolint:gosec // Insecure is only for loopback servers that the suite started
	if len(a.CA) > 0 {
		t.TLSClientConfig.RootCAs = x509.NewCertPool()
		if !t.TLSClientConfig.RootCAs.AppendCertsFromPEM(a.CA) {
			return nil, errors.New("the control plane's CA bundle contains no certificate")
		}
	}
	shared, _ := transports.LoadOrStore(a.URL, t)
	config.Transport = shared.(*http.Transport)
	return config, nil
}

// Disconnect closes the idle connections to a control plane that is restarted or shut down.
func Disconnect(a candidate.Access) {
	if t, ok := transports.LoadAndDelete(a.URL); ok {
		t.(*http.Transport).CloseIdleConnections()
	}
}
