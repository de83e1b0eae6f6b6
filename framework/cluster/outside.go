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
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// Outside is where the clients outside of the cluster are: an agent (agent.Config with Outside) on another machine. The
// routes of that machine lead what its clients send to their gateway nodes, the addresses of
// candidate.ExternalAddresses included.
type Outside struct {
	// URL is that of the agent's control server, as this program reaches it.
	URL string `json:"url"`
	// Token is what commands the agent, whose configuration has its digest (agent.TokenDigest).
	Token string `json:"token"`
	// Gateways are the nodes that clients have as their gateway.
	Gateways []string `json:"gateways,omitempty"`
	// Direct says that the agent has no routes and no gateways. It sends only to node ports and load balancers, from its own address.
	Direct bool `json:"direct,omitempty"`
	// Failed says why there is no such agent although one was to be started. What needs it is then unknown, whatever
	// the cluster offers.
	Failed string `json:"failed,omitempty"`
}

// ReadOutside reads a file in YAML or JSON.
func ReadOutside(file string) (*Outside, error) {
	data, err := yamlfile.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the external agent file: %w", err)
	}
	var o Outside
	if err := yamlfile.Unmarshal(file, data, &o); err != nil {
		return nil, err
	}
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

// withoutOutside tells why there is no client with this node as its gateway; nil if there is. It is an UnavailableError where none was to be there.
func (c *Cluster) withoutOutside(gateway string) error {
	switch o := c.options.Outside; {
	case c.withoutAgentOutside() != nil:
		return c.withoutAgentOutside()
	case !slices.Contains(o.Gateways, gateway):
		return candidate.UnavailableHere("--outside", "the external client's gateways (%s) do not include %s", strings.Join(o.Gateways, ", "), gateway)
	}
	return nil
}

// withoutAgentOutside tells why there is no agent outside of the cluster; nil if there is one.
func (c *Cluster) withoutAgentOutside() error {
	switch o := c.options.Outside; {
	case o == nil:
		return candidate.UnavailableHere("--outside", "there is no external client; start an agent outside the cluster")
	case o.Failed != "":
		return fmt.Errorf("could not start an external client: %s", o.Failed)
	}
	return nil
}

// agent returns the client of the agent.
func (o *Outside) agent() *agent.Client { return httpAgent(outsideClient, o.URL, o.Token) }

var outsideClient = &http.Client{Transport: &http.Transport{
	Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: 30 * time.Second}).DialContext,
	MaxIdleConnsPerHost: agentConnections, IdleConnTimeout: 90 * time.Second,
}}

// routed reports whether there is to be an agent with routes through the nodes.
func (o *Outside) routed() bool { return o != nil && !o.Direct }

func httpAgent(client *http.Client, base, token string) *agent.Client {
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
		answer, err := io.ReadAll(response.Body)
		if err == nil && response.StatusCode != http.StatusOK {
			err = errors.New(response.Status)
		}
		return answer, err
	}}
}
