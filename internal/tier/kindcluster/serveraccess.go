package kindcluster

import (
	"context"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/apiservers"
)

const (
	// apiServerPort is the port of the cluster's own API server on the node.
	apiServerPort = 6443
	// directConnectTimeout is how long to try a direct connection to the node's IP before falling back to tunnels.
	directConnectTimeout = 5 * time.Second
)

// serverConnection holds what this machine needs to reach an API server on the node.
type serverConnection struct {
	client *apiservers.Client
	access candidate.Access
	tunnel *tunnel // nil if the node is reached directly
}

func (c *serverConnection) close() {
	if c.client != nil {
		c.client.Close()
	}
	if c.tunnel != nil {
		c.tunnel.close()
	}
}

// chooseDirectOrTunnel decides whether to reach servers at the node's IP or through tunnels, and tests that on the cluster's API server.
func (s *Servers) chooseDirectOrTunnel(ctx context.Context) error {
	probe := func(timeout time.Duration) error {
		c, err := s.connect(s.runPrefix+"probe", apiServerPort)
		defer c.close()
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return c.client.Get(ctx, "/livez/ping", nil)
	}
	if isOnLocalSubnet(s.address) && probe(directConnectTimeout) == nil {
		return nil
	}
	s.usesTunnels = true
	return probe(nodeScriptTimeout)
}

// connect creates a client and a kubeconfig for the server on a port of the node. The caller closes the connection, even after an error.
func (s *Servers) connect(name string, port int64) (c serverConnection, err error) {
	host := netip.AddrPortFrom(s.address, uint16(port)).String()
	if s.usesTunnels {
		c.tunnel, err = openTunnel(func(ctx context.Context) *exec.Cmd {
			return s.engine.Command(ctx, "exec", "-i", s.shells.node.String(), "bash", "-c", relayScript(port))
		})
		if err != nil {
			return c, err
		}
		host = c.tunnel.listener.Addr().String()
	}
	c.access = candidate.Access{URL: "https://" + host, Kubeconfig: filepath.Join(s.kubeconfigDir, name+".kubeconfig")}
	kubeconfig, err := kubeconfigWithServer(s.adminKubeconfig, c.access.URL)
	if err == nil {
		err = os.WriteFile(c.access.Kubeconfig, kubeconfig, 0o600)
	}
	if err == nil {
		c.client, err = apiservers.NewClient(c.access)
	}
	return c, err
}
