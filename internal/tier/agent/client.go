package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Client controls an agent. Its methods are safe for concurrent use if Do is. An error means that the agent was
// unreachable or that the command failed; it says nothing about the implementation under test. A lost request is repeated.
type Client struct {
	// Do sends a request to the agent's control server, with the token in TokenHeader, and returns the response body. Any
	// status but 200 is an error, and the body, if there is one, then gives the reason.
	Do func(ctx context.Context, method, path string, query url.Values, body []byte) ([]byte, error)
}

// Ready sets the result of the pod's readiness probe.
func (c *Client) Ready(ctx context.Context, ready bool) error {
	return c.sendCommand(ctx, PathReady, nil, setReadyRequest{&ready}, nil)
}

// Listen makes the pod listen on the given ports and closes all other ports. Established connections are reset.
func (c *Client) Listen(ctx context.Context, ports []candidate.PodPort) error {
	return c.sendCommand(ctx, PathListen, nil, ports, nil)
}

// Kill closes the backends: their ports refuse connections, established ones are reset.
func (c *Client) Kill(ctx context.Context) error { return c.sendCommand(ctx, PathKill, nil, nil, nil) }

// Probe sends probes concurrently from the pod and returns the outcomes of each, in order, timed by the agent's clock. Named
// connections stay open until End is called for the lease. The probes may have at most MaxShots attempts in total.
func (c *Client) Probe(ctx context.Context, lease string, probes []candidate.Probe) ([][]candidate.Outcome, error) {
	var outcomes [][]candidate.Outcome
	if err := c.sendCommand(ctx, PathProbe, url.Values{leaseParameter: {lease}}, probes, &outcomes); err != nil {
		return nil, err
	}
	if len(outcomes) != len(probes) {
		return nil, fmt.Errorf("sent %d probes, but the agent returned %d lists of outcomes", len(probes), len(outcomes))
	}
	for i, p := range probes {
		if attempts := max(1, p.Count); len(outcomes[i]) != attempts {
			return nil, fmt.Errorf("requested %d attempts, but the agent returned %d outcomes", attempts, len(outcomes[i]))
		}
	}
	return outcomes, nil
}

// Resolve queries the pod's DNS server and returns the result of each question, in order. domain is the cluster domain.
// If it is empty, it is taken from the pod's search list, or else defaults to "cluster.local". Direct questions go to the server at direct.
func (c *Client) Resolve(ctx context.Context, domain, direct string, questions []candidate.Question) ([]candidate.Resolution, error) {
	var results []candidate.Resolution
	if err := c.sendCommand(ctx, PathResolve, nil, resolveRequest{domain, direct, questions}, &results); err != nil {
		return nil, err
	}
	if len(results) != len(questions) {
		return nil, fmt.Errorf("sent %d DNS queries, but the agent returned %d results", len(questions), len(results))
	}
	return results, nil
}

// End closes the connections and backends that were opened under the given lease ID.
func (c *Client) End(ctx context.Context, lease string) error {
	return c.sendCommand(ctx, PathEnd, url.Values{leaseParameter: {lease}}, nil, nil)
}

// Exit makes the agent, and so the pod's container, exit with status 0.
func (c *Client) Exit(ctx context.Context) error { return c.sendCommand(ctx, PathExit, nil, nil, nil) }

func (c *Client) sendCommand(ctx context.Context, path string, query url.Values, in, out any) error {
	var body []byte
	var err error
	if in != nil {
		if body, err = json.Marshal(in); err != nil {
			return err
		}
	}
	identified := url.Values{requestIDParameter: {newRequestID()}}
	maps.Copy(identified, query)
	responseBody, err := Repeat(ctx, func(again bool) ([]byte, error) {
		if again {
			return c.Do(ctx, http.MethodPost, PathAgain+path, identified, body)
		}
		return c.Do(ctx, http.MethodPost, path, identified, body)
	})
	name := strings.TrimPrefix(path, "/")
	if err != nil {
		if why := rejectionReason(responseBody); why != "" {
			return fmt.Errorf("the agent rejected the %s request: %s (%w)", name, why, err)
		}
		return fmt.Errorf("send the %s request to the agent: %w", name, err)
	}
	if out == nil {
		return nil
	}
	if err := json.Unmarshal(responseBody, out); err != nil {
		return fmt.Errorf("decode the agent's response to the %s request: %w", name, err)
	}
	return nil
}
