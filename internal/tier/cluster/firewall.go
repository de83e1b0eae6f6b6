package cluster

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// TryPaths tests TCP and UDP connectivity between nodes, without any Service. It sends from pods and from the host network to a pod, to the first
// and last host port for backends, and to a node port. It returns a line for each kind of blocked path, and records the blocked protocols in the
// cluster's description. Call it after TryAgent.
func (c *Cluster) TryPaths(ctx context.Context) (blocked []string, err error) {
	nodes := c.nodes[:min(len(c.nodes), nodesForAllChecks)]
	if len(nodes) < 2 || c.options.Shard.Of > 0 { // in a sharded run, the other shards may be using the same ports
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, podStartTimeout)
	defer cancel()
	nodePort, err := c.unusedNodePort(ctx)
	if err != nil {
		return nil, err
	}
	_, backends := c.description.SplitHostPorts()
	hostPorts := fmt.Sprintf("the host ports %s (--host-ports moves them)", backends)
	backends = cmp.Or(c.description.BackendPorts, backends)
	names := map[int]string{canaryTargetPort: "pods", backends.First: hostPorts, backends.Last: hostPorts, nodePort: "the node ports " + c.nodePorts.String()}
	var pods []*pod
	for _, node := range nodes {
		pods = append(pods, c.newListenerPod("path-", node.Name, false, canaryTargetPort))
		if c.hostNetworkError == nil {
			pods = append(pods, c.newListenerPod("host-path-", node.Name, true, backends.First, backends.Last, nodePort))
		}
	}
	var work errgroup.Group
	for _, p := range pods {
		defer p.discard(ctx)
		work.Go(func() error { return p.start(ctx) })
	}
	if err := work.Wait(); err != nil {
		return nil, err
	}
	found, protocols := make([][]string, len(pods)), make([][]string, len(pods))
	for i, from := range pods {
		work.Go(func() error {
			probes := from.probesTo(pods)
			outcomes, err := from.agent.Probe(ctx, "paths", probes)
			for k := range min(len(outcomes), len(probes)) {
				if p := &probes[k]; len(outcomes[k]) > 0 && outcomes[k][0].Result != candidate.Answered {
					found[i] = append(found[i], fmt.Sprintf("%s between nodes to %s", p.Protocol, names[int(p.To.Port())]))
					protocols[i] = append(protocols[i], string(p.Protocol))
				}
			}
			return err
		})
	}
	err = work.Wait()
	c.description.BlockedProtocols = slices.Compact(slices.Sorted(slices.Values(slices.Concat(protocols...))))
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(found...)))), err
}

func (c *Cluster) newListenerPod(prefix, node string, hostNetwork bool, ports ...int) *pod {
	p := &pod{cluster: c, readinessMode: readyAtStart, Pod: candidate.Pod{PodName: candidate.PodName{Namespace: c.sharedPodNamespace(), Name: prefix + shortNodeName(node)}, Node: node, HostNetwork: hostNetwork}}
	for _, port := range slices.Compact(ports) {
		p.Ports = append(p.Ports, candidate.PodPort{Protocol: corev1.ProtocolTCP, Number: port}, candidate.PodPort{Protocol: corev1.ProtocolUDP, Number: port})
	}
	return p
}

// discard stops and deletes a pod, which frees its ports at once. It ignores errors, because the pod is deleted later with its namespace.
func (p *pod) discard(ctx context.Context) {
	if len(p.Addresses) > 0 {
		_ = p.kill(ctx)
	}
	_ = p.remove(ctx)
}

func (p *pod) probesTo(others []*pod) (probes []candidate.Probe) {
	for _, to := range others {
		for _, a := range p.cluster.addressPerServiceFamily(candidate.Node{Addresses: to.Addresses}) {
			for _, port := range to.Ports {
				if to.Node != p.Node {
					probes = append(probes, candidate.Probe{To: netip.AddrPortFrom(a, uint16(port.Number)), Protocol: port.Protocol, Timeout: agentResponseTimeout, Repeats: 5})
				}
			}
		}
	}
	return probes
}
