package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/tier/traffic"
)

// directClient is a client outside the cluster that has no routes to pod or Service IPs: this machine, or the agent that --outside names.
// It sends only to node IPs, and to the load balancer IPs that the implementation has assigned.
type directClient struct {
	// sourceIPs are the client's IPs as the nodes see them, one per IP family. The list is empty if the client cannot reach the nodes.
	sourceIPs []netip.Addr
	ports     traffic.Ports
	// loadBalancerIPs is the set of load balancer IPs that Services have had.
	loadBalancerIPs sync.Map
}

const directProbeTimeout = 3 * time.Second

// largeCIDRHostBits is the fewest host bits that a Service CIDR needs to count as large. A /20 holds 1,000 Services more than three times over.
const largeCIDRHostBits = 12

// describePaths records in c.description the cluster's capabilities that depend on its node count, external client and Service CIDR size.
func (c *Cluster) describePaths(nodes *corev1.NodeList) {
	d := &c.description
	d.Lacks = nil
	for capability, has := range map[spec.Capability]bool{
		spec.TwoNodes: len(c.nodes) >= 2, spec.ThreeNodes: len(c.nodes) >= 3, spec.ExternalClient: c.options.Outside.routed(), spec.RoutedClient: c.options.Outside.routed(),
		spec.LargeServiceCIDR: c.cidrs[0].Addr().BitLen()-c.cidrs[0].Bits() >= largeCIDRHostBits,
	} {
		if !has {
			d.Lacks = append(d.Lacks, capability)
		}
	}
	slices.Sort(d.Lacks)
	// Even without an external client, external IPs can be tested from pods and nodes, unless they overlap the cluster's own IPs.
	c.offersExternalIPs = c.options.Outside.routed() || !c.usesExternalRanges(nodes)
	if c.offersExternalIPs {
		d.Capabilities = append(d.Capabilities, spec.LoadBalancer)
	}
}

// usesExternalRanges reports whether the cluster already uses addresses in the ranges that checks take external IPs from.
func (c *Cluster) usesExternalRanges(nodes *corev1.NodeList) bool {
	own := slices.Clone(c.cidrs)
	for i := range nodes.Items {
		for _, a := range nodeAddresses(&nodes.Items[i]) {
			own = append(own, netip.PrefixFrom(a, a.BitLen()))
		}
		for _, text := range nodes.Items[i].Spec.PodCIDRs {
			if p, err := netip.ParsePrefix(text); err == nil {
				own = append(own, p)
			}
		}
	}
	return slices.ContainsFunc(own, func(p netip.Prefix) bool {
		return contract.IsExternal(p.Addr()) || p.Contains(contract.Witness(p.Addr().Is6()))
	})
}

// FindExternalClient makes this machine the external client, if none is configured and this machine reaches the node ports over TCP and UDP. It
// returns the machine's IPs as the nodes see them, or an error that says why it is unsuitable. The reachability test does not depend on the
// service proxy. Call it after TryAgent, and before any check runs.
func (c *Cluster) FindExternalClient(ctx context.Context) ([]netip.Addr, error) {
	if err := c.withoutDataPlane(); err != nil || c.options.Outside.routed() {
		return nil, err
	}
	if c.options.Kubeconfig == "" && c.options.Outside == nil {
		return nil, errors.New("the program runs inside the cluster")
	}
	ctx, cancel := context.WithTimeout(ctx, podStartTimeout)
	defer cancel()
	var prober traffic.Prober
	defer prober.Close()
	var reaching errgroup.Group
	for _, node := range c.nodes {
		reaching.Go(func() error { return c.verifyNodePortsReachable(ctx, &prober, node) })
	}
	if err := reaching.Wait(); err != nil {
		return nil, err
	}
	sources, err := c.directClientSourceIPs(ctx, &prober)
	if err != nil {
		return nil, err
	}
	c.direct.sourceIPs, c.description.ExternalClientIPs = sources, sources
	c.description.Lacks = slices.DeleteFunc(slices.Clone(c.description.Lacks), func(l spec.Capability) bool { return l == spec.ExternalClient })
	return sources, nil
}

func (c *Cluster) addressPerServiceFamily(node candidate.Node) (all []netip.Addr) {
	for _, cidr := range c.cidrs {
		if i := slices.IndexFunc(node.Addresses, func(a netip.Addr) bool { return a.Is4() == cidr.Addr().Is4() }); i >= 0 {
			all = append(all, node.Addresses[i])
		}
	}
	return all
}

func (c *Cluster) verifyNodePortsReachable(ctx context.Context, prober *traffic.Prober, node candidate.Node) error {
	addresses := c.addressPerServiceFamily(node)
	if len(addresses) < len(c.cidrs) || slices.ContainsFunc(addresses, netip.Addr.IsLoopback) {
		return fmt.Errorf("node %s lacks an InternalIP that another machine could reach", node.Name)
	}
	for _, a := range addresses {
		each, err := c.sendFromExternalClient(ctx, prober, c.runID, contract.NodePortControls(candidate.Client{Gateway: node.Name}, a, c.nodePorts.Last, directProbeTimeout)...)
		if err != nil {
			return err
		}
		outcomes := slices.Concat(each...)
		if !slices.ContainsFunc(outcomes, func(o candidate.Outcome) bool { return o.Result == candidate.Refused }) {
			return fmt.Errorf("connections from the client to the node ports of %s (%s) are %s", node.Name, a, resultText(outcomes[0]))
		}
	}
	return nil
}

func resultText(o candidate.Outcome) string {
	if o.Error != "" {
		return fmt.Sprintf("%s (%s)", o.Result, o.Error)
	}
	return string(o.Result)
}

// directClientSourceIPs returns the external client's IPs as the nodes see them, or an error if the nodes see different ones. To find out, it
// starts a backend on an unused node port in the host network of the first three nodes.
func (c *Cluster) directClientSourceIPs(ctx context.Context, prober *traffic.Prober) ([]netip.Addr, error) {
	port, err := c.unusedNodePort(ctx)
	if err == nil {
		err = c.ensureSharedPodNamespace(ctx)
	}
	if err != nil {
		return nil, err
	}
	if c.description.Admission.Restricts(environment.NoHostNetwork) {
		return c.sourceIPsViaService(ctx, prober, port)
	}
	nodes := c.nodes[:min(len(c.nodes), nodesForAllChecks)]
	seen := make([][]netip.Addr, len(nodes))
	var asking errgroup.Group
	for i, node := range nodes {
		asking.Go(func() (err error) {
			seen[i], err = c.sourceIPsSeenBy(ctx, prober, node, port)
			return err
		})
	}
	if err := asking.Wait(); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(seen, func(other []netip.Addr) bool { return !slices.Equal(other, seen[0]) }) {
		return nil, fmt.Errorf("the nodes see the client at different addresses, %v", seen)
	}
	return seen[0], c.verifyOutsideCluster(ctx, seen[0])
}

func (c *Cluster) sourceIPsSeenBy(ctx context.Context, prober *traffic.Prober, node candidate.Node, port int) (sources []netip.Addr, err error) {
	p := c.newListenerPod("reach-", node.Name, true, port)
	defer p.discard(ctx)
	if err := p.start(ctx); err != nil {
		return nil, fmt.Errorf("a test pod in the host network does not start: %w", err)
	}
	for _, a := range c.addressPerServiceFamily(node) {
		var source netip.Addr
		for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP} {
			probe := candidate.Probe{To: netip.AddrPortFrom(a, uint16(port)), Protocol: protocol, Timeout: directProbeTimeout, Repeats: 2}
			outcomes, err := c.sendFromExternalClient(ctx, prober, c.runID, probe)
			if err != nil {
				return nil, err
			}
			o := outcomes[0][0]
			if o.Result != candidate.Answered || o.Pod != p.PodName {
				return nil, fmt.Errorf("%s from the client to %s on node %s does not reach a listener there: %s", protocol, probe.To, node.Name, resultText(o))
			}
			if source.IsValid() && source != o.Source.Addr().Unmap() {
				return nil, fmt.Errorf("node %s sees the client at changing addresses, %s and %s", node.Name, source, o.Source.Addr())
			}
			source = o.Source.Addr().Unmap()
		}
		sources = append(sources, source)
	}
	return sources, nil
}

func (c *Cluster) verifyOutsideCluster(ctx context.Context, addresses []netip.Addr) error {
	nodes, err := c.client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, a := range addresses {
		for i := range nodes.Items {
			node := &nodes.Items[i]
			inPodCIDR := func(text string) bool { p, err := netip.ParsePrefix(text); return err == nil && p.Contains(a) }
			if slices.Contains(nodeAddresses(node), a) || slices.ContainsFunc(node.Spec.PodCIDRs, inPodCIDR) {
				return fmt.Errorf("the nodes see the client at %s, an address of node %s or its pods", a, node.Name)
			}
		}
		pods, err := c.client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "status.podIP=" + a.String(), Limit: 1})
		if err == nil && len(pods.Items) > 0 {
			return fmt.Errorf("the nodes see the client at %s, the address of pod %s", a, pods.Items[0].Name)
		}
	}
	return nil
}

// unusedNodePort returns a low free node port, normally in the static band, where ports are allocated only on request. Each shard gets a different port.
func (c *Cluster) unusedNodePort(ctx context.Context) (int, error) {
	services, err := c.client.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return 0, err
	}
	ports := cmp.Or(c.safeNodePorts(), c.nodePorts)
	for port := ports.First + c.options.Shard.Index; port <= ports.Last; port += max(1, c.options.Shard.Of) {
		if !slices.ContainsFunc(services.Items, func(s corev1.Service) bool {
			return int(s.Spec.HealthCheckNodePort) == port || slices.ContainsFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return int(p.NodePort) == port })
		}) {
			return port, nil
		}
	}
	return 0, errors.New("every node port is in use")
}

// sendDirect sends probes from the direct client, or fails if that client may not send to one of the destinations.
func (d *dataPlane) sendDirect(ctx context.Context, probes []candidate.Probe) ([][]candidate.Outcome, error) {
	for _, p := range probes {
		if allowed, err := d.cluster.directClientMaySend(ctx, &p); err != nil {
			return nil, err
		} else if !allowed {
			return nil, candidate.UnavailableHere("--outside", "no external client can send to %s", p.To.Addr())
		}
	}
	return d.cluster.sendFromExternalClient(ctx, &d.localProber, d.leaseID, probes...)
}

func (c *Cluster) directClientMaySend(ctx context.Context, p *candidate.Probe) (bool, error) {
	to := p.To.Addr()
	if !p.From.Balanced {
		ofNode := slices.ContainsFunc(c.nodes, func(n candidate.Node) bool { return slices.Contains(n.Addresses, to) })
		return ofNode && p.From.Address == 0 && len(c.direct.sourceIPs) > 0, nil
	}
	if contract.IsExternal(to) || c.options.Kubeconfig == "" && c.options.Outside == nil {
		return false, nil
	}
	if _, known := c.direct.loadBalancerIPs.Load(to); !known {
		services, err := c.client.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
		if err != nil {
			return false, err
		}
		for i := range services.Items {
			for _, ingress := range services.Items[i].Status.LoadBalancer.Ingress {
				if a, err := netip.ParseAddr(ingress.IP); err == nil {
					c.direct.loadBalancerIPs.Store(a, true)
				}
			}
		}
	}
	_, assigned := c.direct.loadBalancerIPs.Load(to)
	return assigned, nil
}

// sendFromExternalClient sends the probes from the external agent (--outside) if one is configured, and otherwise from this machine.
func (c *Cluster) sendFromExternalClient(ctx context.Context, prober *traffic.Prober, lease string, probes ...candidate.Probe) ([][]candidate.Outcome, error) {
	if o := c.options.Outside; o != nil {
		probes = slices.Clone(probes)
		for i := range probes {
			probes[i].From = candidate.Client{Balanced: true} // makes the agent send from its machine's own address
		}
		outcomes, err := o.agent().Probe(ctx, lease, probes)
		if err == nil && (len(outcomes) != len(probes) || slices.ContainsFunc(outcomes, func(of []candidate.Outcome) bool { return len(of) == 0 })) {
			err = errors.New("the agent of --outside returned too few results")
		}
		return outcomes, err
	}
	outcomes := make([][]candidate.Outcome, len(probes))
	var sent sync.WaitGroup
	for i, probe := range probes {
		sent.Go(func() { outcomes[i] = prober.Send(ctx, nil, probe, netip.Addr{}) })
	}
	sent.Wait()
	return outcomes, nil
}

// ExternalClientName names the machine that FindExternalClient tries.
func (c *Cluster) ExternalClientName() string {
	if c.options.Outside != nil {
		return "the agent of --outside"
	}
	return "this machine"
}
