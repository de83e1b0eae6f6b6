package agent

import (
	"context"
	"net/http"
	"net/netip"
	"net/url"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/traffic"
)

// startBackendRequest is the body of PathServe.
type startBackendRequest struct {
	Pod     candidate.PodName   `json:"pod"`
	Gateway string              `json:"gateway"`
	Ports   []candidate.PodPort `json:"ports"`
}

// Hosted holds the addresses and ports of a backend outside the cluster.
type Hosted struct {
	// Addresses holds one IP per family: among the addresses that Config.Outside lists for the gateway node, the one at index candidate.OutsideBackend.
	Addresses []netip.Addr `json:"addresses"`
	// Ports are the requested ports, with any number 0 replaced by the assigned number.
	Ports []candidate.PodPort `json:"ports"`
}

// startHostedBackend starts a backend outside the cluster, in this agent's process. It runs until it is killed or the check's lease ends.
func (a *agent) startHostedBackend(lease string, request startBackendRequest) (Hosted, error) {
	var hosted Hosted
	countV4, countV6 := 0, 0
	for _, address := range a.clientAddressesByGateway[request.Gateway] {
		count := &countV6
		if address.Is4() {
			count = &countV4
		}
		if *count == candidate.OutsideBackend {
			hosted.Addresses = append(hosted.Addresses, address)
		}
		*count++
	}
	if len(hosted.Addresses) == 0 {
		return Hosted{}, statusErrorf(http.StatusBadRequest, "this agent has no address for backends with the gateway %q", request.Gateway)
	}
	server, err := traffic.Serve(request.Pod, request.Ports, nil)
	if err != nil {
		return Hosted{}, err
	}
	hosted.Ports = server.Ports()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.hostedBackends[lease] == nil {
		a.hostedBackends[lease] = map[candidate.PodName]*traffic.Server{}
	}
	if earlier := a.hostedBackends[lease][request.Pod]; earlier != nil {
		earlier.Close()
	}
	a.hostedBackends[lease][request.Pod] = server
	return hosted, nil
}

// killHostedBackend closes a backend of a lease. It may be called more than once.
func (a *agent) killHostedBackend(lease string, pod candidate.PodName) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if server := a.hostedBackends[lease][pod]; server != nil {
		server.Close()
		delete(a.hostedBackends[lease], pod)
	}
}

// closeHostedBackends closes the backends of a lease. The caller must hold a.mu.
func (a *agent) closeHostedBackends(lease string) {
	for _, server := range a.hostedBackends[lease] {
		server.Close()
	}
	delete(a.hostedBackends, lease)
}

// Serve starts a backend outside the cluster that identifies itself as pod, until KillHosted or End is called. The
// agent must have Config.Outside set. A port with the number 0 gets a free port.
func (c *Client) Serve(ctx context.Context, lease, gateway string, pod candidate.PodName, ports []candidate.PodPort) (Hosted, error) {
	var hosted Hosted
	err := c.sendCommand(ctx, PathServe, url.Values{leaseParameter: {lease}}, startBackendRequest{pod, gateway, ports}, &hosted)
	return hosted, err
}

// KillHosted closes a backend that Serve has started: its ports refuse connections, established ones are reset.
func (c *Client) KillHosted(ctx context.Context, lease string, pod candidate.PodName) error {
	return c.sendCommand(ctx, PathKillHosted, url.Values{leaseParameter: {lease}}, pod, nil)
}
