package kindcluster

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
)

func TestRedirectVerifiesTheNewServer(t *testing.T) {
	from, to := filepath.Join(t.TempDir(), "from"), filepath.Join(t.TempDir(), "to")
	const kubeconfig = "{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: old}}]}"
	if err := os.WriteFile(from, []byte(kubeconfig), 0o600); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	if err := redirectKubeconfig(t.Context(), from, to, server.URL); err != nil {
		t.Error(err)
	}
	if config, err := clientcmd.LoadFromFile(to); err != nil || config.Clusters["c"].Server != server.URL {
		t.Errorf("got %+v, %v", config, err)
	}
	server.Close()
	if err := redirectKubeconfig(t.Context(), from, to, server.URL); err == nil {
		t.Error("a server that does not respond is accepted")
	}
}

func TestOtherProvidersKeepTheirKubeconfig(t *testing.T) {
	c := &Cluster{Kubeconfig: "theirs", provider: &Command{}}
	if got := c.DirectKubeconfig(t.Context()); got != "theirs" {
		t.Errorf("got %q", got)
	}
}
