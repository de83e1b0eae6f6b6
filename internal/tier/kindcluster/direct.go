package kindcluster

import (
	"context"
	"net/http"
	"net/netip"
	"net/url"
	"os"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/apiservers"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodebinaries"
)

// DirectKubeconfig returns the path of a kubeconfig that reaches the API server at the address of its node. That avoids the
// container engine's port forwarder, which copies every request and response. It returns Kubeconfig if the cluster has several
// control-plane nodes, or if this machine cannot reach the node.
func (c *Cluster) DirectKubeconfig(ctx context.Context) string {
	address, ok := c.soleControlPlaneAddress()
	server := &url.URL{Scheme: "https", Host: netip.AddrPortFrom(address, apiServerPort).String()}
	if proxy, _ := http.ProxyFromEnvironment(&http.Request{URL: server}); !ok || !isOnLocalSubnet(address) || proxy != nil {
		return c.Kubeconfig
	}
	direct := c.Kubeconfig + ".direct"
	if err := redirectKubeconfig(ctx, c.Kubeconfig, direct, server.String()); err != nil {
		return c.Kubeconfig
	}
	return direct
}

// soleControlPlaneAddress returns the address of the control-plane node of a kind cluster. It returns false unless there is exactly one such node.
func (c *Cluster) soleControlPlaneAddress() (netip.Addr, bool) {
	k, is := c.provider.(*Kind)
	if !is {
		return netip.Addr{}, false
	}
	all, err := k.nodesForComponent(nodebinaries.APIServer)
	if err != nil || len(all) != 1 {
		return netip.Addr{}, false
	}
	four, _, _ := all[0].IP() // after an error the address is empty, and ParseAddr fails
	address, err := netip.ParseAddr(four)
	return address, err == nil
}

// redirectKubeconfig writes a copy of a kubeconfig that points at the given server URL, and verifies that the server responds.
func redirectKubeconfig(ctx context.Context, from, to, server string) error {
	config, err := os.ReadFile(from)
	if err == nil {
		config, err = kubeconfigWithServer(config, server)
	}
	if err == nil {
		err = os.WriteFile(to, config, 0o600)
	}
	if err != nil {
		return err
	}
	client, err := apiservers.NewClient(candidate.Access{Kubeconfig: to})
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, directConnectTimeout)
	defer cancel()
	return client.Get(ctx, "/livez/ping", nil)
}

// kubeconfigWithServer returns the kubeconfig with its server replaced by url. The new kubeconfig expects the TLS server name "kubernetes", because
// kubeadm's certificate lists the node's address only for the primary IP family.
func kubeconfigWithServer(kubeconfig []byte, url string) ([]byte, error) {
	config, err := clientcmd.Load(kubeconfig)
	if err != nil {
		return nil, err
	}
	for _, c := range config.Clusters {
		c.Server, c.TLSServerName = url, "kubernetes"
	}
	return clientcmd.Write(*config)
}
