package cluster

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/internal/tier/agent"
)

func TestCommandsShareOneProxiedRequest(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = agent.Serve(t.Context(), agent.Config{TokenDigest: agent.TokenDigest("token")}, listener) }()
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: listener.Addr().String()})
	for upgrades, want := range map[bool]int64{true: 1, false: 1 + 5} {
		var requests atomic.Int64
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			requests.Add(1)
			if !upgrades && r.URL.Path == agent.PathConnect {
				http.NotFound(w, r)
				return
			}
			forward.ServeHTTP(w, r)
		}))
		t.Cleanup(proxy.Close)
		connect := func(token string) *agent.Client {
			return newUpgradingAgentClient(&rest.Config{}, proxy.URL, token, newHTTPAgentClient(proxy.Client(), proxy.URL, token))
		}
		client := connect("token")
		for range 5 {
			if err := client.Ready(t.Context(), true); err != nil {
				t.Fatal(err)
			}
		}
		if requests.Load() != want {
			t.Errorf("upgrades %t: the proxy handled %d requests, want %d", upgrades, requests.Load(), want)
		}
		if connect("wrong").Ready(t.Context(), true) == nil {
			t.Errorf("upgrades %t: a wrong token was accepted", upgrades)
		}
	}
}
