package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/agent"
	"github.com/service-conformance/conformance/internal/util/redact"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// Outside describes a test agent on a machine outside the cluster, which sends the traffic of external clients (see agent.Config.Outside).
// That machine routes each client's packets, including those to the external IPs of Services, through one node: the client's gateway.
type Outside struct {
	// URL is the address of the agent's control server, as this program reaches it.
	URL string `json:"url"`
	// Token authenticates commands to the agent. The agent's configuration holds the token's digest (agent.TokenDigest).
	Token string `json:"token"`
	// Gateways are the nodes that clients can use as their gateway.
	Gateways []string `json:"gateways,omitempty"`
	// Direct says that the agent has no routes through gateway nodes. It sends only to node ports and load balancers, from its own address.
	Direct bool `json:"direct,omitempty"`
	// Failed is the reason why the agent could not be started. Checks that need it are then inconclusive.
	Failed string `json:"failed,omitempty"`
}

// ReadOutside reads and validates the description of an external agent from a YAML or JSON file.
func ReadOutside(file string) (*Outside, error) {
	data, err := yamlfile.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the external agent file: %w", err)
	}
	var o Outside
	if err := yamlfile.Unmarshal(file, data, &o); err != nil {
		return nil, err
	}
	redact.Secret(o.Token)
	if o.Failed != "" {
		return &o, nil
	}
	if u, err := url.Parse(o.URL); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("%s: invalid agent url %q; use the form http://192.0.2.1:9599", file, o.URL)
	}
	if o.Token == "" || len(o.Gateways) == 0 && !o.Direct {
		return nil, fmt.Errorf("%s: the agent's token and at least one gateway node are required", file)
	}
	return &o, nil
}

// gatewayError returns why no external client has this node as its gateway, or nil. It is an UnavailableError unless the setup failed.
func (c *Cluster) gatewayError(gateway string) error {
	switch o := c.options.Outside; {
	case c.outsideAgentError() != nil:
		return c.outsideAgentError()
	case !slices.Contains(o.Gateways, gateway):
		return candidate.UnavailableHere("--outside", "the external client's gateways (%s) do not include %s", strings.Join(o.Gateways, ", "), gateway)
	}
	return nil
}

// outsideAgentError returns why there is no agent outside the cluster, or nil if there is one.
func (c *Cluster) outsideAgentError() error {
	switch o := c.options.Outside; {
	case o == nil:
		return candidate.UnavailableHere("--outside", "there is no external client; start an agent outside the cluster")
	case o.Failed != "":
		return fmt.Errorf("could not start an external client: %s", o.Failed)
	}
	return nil
}

func (o *Outside) agent() *agent.Client { return newHTTPAgentClient(outsideHTTPClient, o.URL, o.Token) }

var outsideHTTPClient = &http.Client{Transport: &http.Transport{
	Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: 30 * time.Second}).DialContext,
	MaxIdleConnsPerHost: maxIdleAgentConnections, IdleConnTimeout: 90 * time.Second,
}}

// routed reports whether an agent with routes through the nodes is configured, even if it failed to start.
func (o *Outside) routed() bool { return o != nil && !o.Direct }

func newHTTPAgentClient(client *http.Client, base, token string) *agent.Client {
	return &agent.Client{Do: func(ctx context.Context, method, path string, query url.Values, body []byte) ([]byte, error) {
		request, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(base, "/")+path+"?"+query.Encode(), bytes.NewReader(body))
		if err != nil {
			return nil, err
		}
		request.Header.Set(agent.TokenHeader, token)
		response, err := client.Do(request)
		if err != nil {
			return nil, fmt.Errorf("call the agent: %w", err)
		}
		defer response.Body.Close()
		responseBody, err := io.ReadAll(response.Body)
		if err == nil && response.StatusCode != http.StatusOK {
			err = errors.New(response.Status)
		}
		return responseBody, err
	}}
}
