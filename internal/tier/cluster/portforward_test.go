package cluster

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
	corev1 "k8s.io/api/core/v1"
	protocols "k8s.io/apimachinery/pkg/util/portforward"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
)

// fakeGateway returns a handler that allows only the given Upgrade protocol, and then acts as a pod that echoes its input.
func fakeGateway(passes string) http.HandlerFunc {
	echo := func(stream httpstream.Stream, replied <-chan struct{}) error {
		if stream.Headers().Get(corev1.StreamType) == corev1.StreamTypeData {
			go func() { <-replied; _, _ = io.Copy(stream, stream) }()
		}
		return nil
	}
	return func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Upgrade") != passes:
			http.Error(w, "upgrade refused", http.StatusForbidden)
		case websocket.IsWebSocketUpgrade(r):
			upgrader := websocket.Upgrader{Subprotocols: []string{protocols.WebsocketsSPDYTunnelingPortForwardV1}}
			if conn, err := upgrader.Upgrade(w, r, nil); err == nil {
				_, _ = spdy.NewServerConnection(portforward.NewTunnelingConnection("server", conn), echo) // if this fails, the client reports an error
			}
		default:
			if _, err := httpstream.Handshake(r, w, []string{portforward.PortForwardProtocolV1Name}); err == nil {
				spdy.NewResponseUpgrader().UpgradeResponse(w, r, echo)
			}
		}
	}
}

func TestPortForwardingPassesEitherKindOfGateway(t *testing.T) {
	for passes, want := range map[string]string{"websocket": "ping", "SPDY/3.1": "ping", "nothing": "upgrade refused; over SPDY: "} {
		t.Run(passes, func(t *testing.T) {
			server := httptest.NewServer(fakeGateway(passes))
			defer server.Close()
			config := &rest.Config{Host: server.URL}
			client, err := apiclient.New(config)
			if err != nil {
				t.Fatal(err)
			}
			tunnel := &tunnel{cluster: &Cluster{client: client, config: config}, pod: candidate.PodName{Namespace: "test", Name: "agent"}, port: "9599"}
			defer tunnel.close()
			got := make([]byte, len("ping"))
			conn, err := tunnel.dial(t.Context(), "", "")
			if err == nil {
				defer conn.Close()
				_, _ = io.WriteString(conn, "ping") // if the write fails, the read below reports an error
				_, err = io.ReadFull(conn, got)
			}
			if err != nil {
				got = []byte(err.Error())
			}
			if !strings.Contains(string(got), want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
