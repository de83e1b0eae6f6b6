package kubeconfig

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"k8s.io/client-go/rest"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

func TestEachExpiryIsRetriedOnce(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the credential plugin is cat, which Windows lacks")
	}
	const version, payload = "client.authentication.k8s.io/v1", `{"spec":{}}`
	var valid atomic.Value
	var requests atomic.Int32
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if body, err := io.ReadAll(r.Body); err != nil || string(body) != payload {
			t.Errorf("body %q, want %q: %v", body, payload, err)
		}
		if r.Header.Get("Authorization") != fmt.Sprint("Bearer ", valid.Load()) {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	credential := filepath.Join(t.TempDir(), "credential")
	client, err := HTTPClient(&rest.Config{
		Host: server.URL, TLSClientConfig: rest.TLSClientConfig{Insecure: true},
		ExecProvider: &clientcmdapi.ExecConfig{APIVersion: version, InteractiveMode: clientcmdapi.NeverExecInteractiveMode, Command: "cat", Args: []string{credential}},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		name, valid, issued string
		code                int
		requests            int32
	}{
		{"the first token", "a", "a", http.StatusOK, 1},
		{"an expiry", "b", "b", http.StatusOK, 2},
		{"the renewed token", "b", "b", http.StatusOK, 1},
		{"a second expiry", "c", "c", http.StatusOK, 2},
		{"a new token that is also rejected", "d", "revoked", http.StatusUnauthorized, 2},
		{"a new login", "d", "d", http.StatusOK, 2},
	} {
		valid.Store(step.valid)
		requests.Store(0)
		if err := os.WriteFile(credential, fmt.Appendf(nil, `{"apiVersion":%q,"kind":"ExecCredential","status":{"token":%q}}`, version, step.issued), 0o600); err != nil {
			t.Fatal(err)
		}
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPatch, server.URL, strings.NewReader(payload))
		if err != nil {
			t.Fatal(err)
		}
		response, err := client.Do(request)
		if err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		response.Body.Close()
		if response.StatusCode != step.code || requests.Load() != step.requests {
			t.Errorf("%s: status %d after %d requests, want %d after %d", step.name, response.StatusCode, requests.Load(), step.code, step.requests)
		}
	}
}
