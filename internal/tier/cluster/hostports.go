package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/tier/agent"
)

// These are the numbers of host ports that a run tries for its agents' control servers and for its backends.
const controlPortsToTry, backendPortsToTry = 96, 256

// portsOfThisShard returns this shard's part of a port range, at most limit ports. Shards are parts of a run that test the cluster concurrently.
func (c *Cluster) portsOfThisShard(all spec.PortRange, limit int) spec.PortRange {
	first, size := c.options.Shard.Share(all.Size())
	return spec.PortRange{First: all.First + first, Last: all.First + first + max(1, min(size, limit)) - 1}
}

func (c *Cluster) nextHostPort() int {
	control, _ := c.description.SplitHostPorts()
	ports := cmp.Or(c.controlPorts, c.portsOfThisShard(control, control.Size()))
	return ports.First + int(c.hostPort.Add(1))%ports.Size()
}

// tryHostNetwork starts the agents in the host network of the nodes that get backends. It then narrows the host ports of the run to
// ones that none of these nodes uses or blocks.
func (c *Cluster) tryHostNetwork(ctx context.Context) error {
	control, backends := c.description.SplitHostPorts()
	control, backends = c.portsOfThisShard(control, controlPortsToTry), c.portsOfThisShard(backends, backendPortsToTry)
	nodes := c.nodes[:min(len(c.nodes), nodesForAllChecks)]
	unusable := make([][]int, len(nodes))
	var trials errgroup.Group
	for i, node := range nodes {
		trials.Go(func() error {
			host, err := c.startHostAgent(ctx, node.Name)
			if err == nil && len(node.Addresses) > 0 {
				unusable[i] = slices.Concat(unusablePorts(ctx, host, node.Addresses[0], control), unusablePorts(ctx, host, node.Addresses[0], backends))
				err = host.Listen(ctx, nil)
			}
			return err
		})
	}
	err := trials.Wait()
	if refusal, ok := errors.AsType[*apierrors.StatusError](err); ok && RefusedByPolicy(refusal) && !errors.Is(err, errUnreachable) {
		c.description.Admission.Restrict(environment.NoHostNetwork, refusal.Error())
		return candidate.Restricted(environment.NoHostNetwork)
	}
	c.controlPorts, c.description.BackendPorts = longestFreeRange(control, slices.Concat(unusable...)), longestFreeRange(backends, slices.Concat(unusable...))
	return err
}

// startHostAgent starts the agent in the host network of a node. The agent's port may be taken, so a failure is retried once on another port.
func (c *Cluster) startHostAgent(ctx context.Context, node string) (host *agent.Client, err error) {
	control, _ := c.description.SplitHostPorts()
	for range 2 {
		var p *pod
		err = c.startAndCallAgent(ctx, fmt.Sprintf("nodes on TCP ports %s, or choose others with --host-ports", control), func(ctx context.Context) (_ *agent.Client, err error) {
			if p, _, err = c.sharedPod(ctx, hostNetworkPod(node)); err == nil {
				host = p.agent
			}
			return host, err
		})
		if err == nil || RefusedByPolicy(err) {
			break
		}
		c.hostPort.Add(37) // skip well ahead, because neighboring ports are often reserved together
		if p != nil {
			c.discardSharedPod(ctx, p)
		}
	}
	return host, err
}

// unusablePorts returns the ports of a range on which an agent cannot listen, or at which it cannot reach itself.
func unusablePorts(ctx context.Context, host *agent.Client, own netip.Addr, ports spec.PortRange) (unusable []int) {
	const batch = 16 // one busy port makes its whole batch unusable
	for first := ports.First; first <= ports.Last; first += batch {
		var listeners []candidate.PodPort
		var probes []candidate.Probe
		for port := first; port < first+batch && port <= ports.Last; port++ {
			for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP} {
				listeners = append(listeners, candidate.PodPort{Protocol: protocol, Number: port})
				probes = append(probes, candidate.Probe{To: netip.AddrPortFrom(own, uint16(port)), Protocol: protocol, Timeout: time.Second})
			}
		}
		var outcomes [][]candidate.Outcome
		if host.Listen(ctx, listeners) == nil {
			outcomes, _ = host.Probe(ctx, "ports", probes) // on an error, no port has an outcome, so all count as unusable
		}
		for i, l := range listeners {
			if i >= len(outcomes) || len(outcomes[i]) == 0 || outcomes[i][0].Result != candidate.Answered {
				unusable = append(unusable, l.Number)
			}
		}
	}
	return unusable
}

// longestFreeRange returns the longest contiguous subrange of ports that has none of the listed port numbers, or the zero value.
func longestFreeRange(ports spec.PortRange, without []int) (longest spec.PortRange) {
	for first, last := ports.First, ports.First; last <= ports.Last; last++ {
		if slices.Contains(without, last) {
			first = last + 1
		} else if last-first >= longest.Last-longest.First {
			longest = spec.PortRange{First: first, Last: last}
		}
	}
	return longest
}
