package dataplane

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/netip"
	"os"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/lab/network"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
)

// loadBalancerCIDRs are the CIDRs that load balancer addresses come from. They are unused documentation ranges (RFC 5737, RFC 3849).
var loadBalancerCIDRs = []netip.Prefix{netip.MustParsePrefix("198.51.100.0/24"), netip.MustParsePrefix("2001:db8:1b::/112")}

// loadBalancer is one load balancer in the JSON file that the service controller writes.
type loadBalancer struct {
	Addresses []netip.Addr         `json:"addresses"`
	Nodes     []string             `json:"nodes"`
	Ports     []corev1.ServicePort `json:"ports"`
}

// startServiceController starts the service controller, unless the user's binary directory lacks it.
func (w *World) startServiceController() (err error) {
	if !programs.HasServiceController(w.parts.Binaries) {
		return nil
	}
	w.Balancers, err = process.Start(process.Command{
		Name: string(programs.ServiceController), Path: w.parts.Binaries.Path(programs.ServiceController), Log: w.parts.Dir.File("service-controller.log"),
		Args: []string{
			"--kubeconfig=" + w.Kubeconfig, "--load-balancers=" + w.balancersFile(),
			"--first-ipv4=" + loadBalancerCIDRs[0].Addr().Next().String(), "--first-ipv6=" + loadBalancerCIDRs[1].Addr().Next().String(),
		},
	})
	if err != nil {
		return err
	}
	return w.parts.Dir.Add(w.Balancers)
}

func (w *World) balancersFile() string { return w.parts.Dir.File("load-balancers.json") }

func (w *World) readBalancers() (all []loadBalancer, err error) {
	data, err := os.ReadFile(w.balancersFile())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &all)
	}
	return all, err
}

// balancerTarget is one backend of a load balancer: the node that it sends connections through, and their destination address.
type balancerTarget struct {
	viaNode *Node
	to      netip.AddrPort
}

// healthCheckNodePort returns spec.healthCheckNodePort of the Service with the given load balancer IP, or 0 if there is none.
func (d *dataPlane) healthCheckNodePort(ctx context.Context, address netip.Addr) (int, error) {
	services, err := d.cluster.Api.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return 0, fmt.Errorf("look for the Service of load balancer %s: %w", address, err)
	}
	for _, s := range services.Items {
		for _, in := range s.Status.LoadBalancer.Ingress {
			if in.IP == address.String() {
				return int(s.Spec.HealthCheckNodePort), nil
			}
		}
	}
	return 0, nil
}

func (n *Node) addressInFamilyOf(a netip.Addr) netip.Addr {
	own := n.network.Addresses
	return own[slices.IndexFunc(own, func(o netip.Addr) bool { return o.Is4() == a.Is4() })]
}

// healthyTargets returns the targets whose node responds with 200 on the health check node port, which means that the node has local endpoints.
func (d *dataPlane) healthyTargets(ctx context.Context, targets []balancerTarget, port int) (passed []balancerTarget, err error) {
	for _, w := range targets {
		namespace, source, err := d.clientNamespaceAndAddress(candidate.Client{Gateway: w.viaNode.Name}, w.to.Addr())
		if err != nil {
			return nil, err
		}
		check := candidate.Probe{To: netip.AddrPortFrom(w.viaNode.addressInFamilyOf(w.to.Addr()), uint16(port)), Protocol: corev1.ProtocolTCP, Path: candidate.HealthCheckPath}
		outcome := d.prober.Send(ctx, namespace.Do, check, source)[0]
		if outcome.HTTP != nil && outcome.HTTP.Code == http.StatusOK {
			passed = append(passed, w)
		}
	}
	return passed, nil
}

// balancerTargets returns the targets of the load balancer that listens on p.To, or nil if there is no such load balancer. Each of
// the load balancer's nodes is a target, at the Service's node port if it has one. With externalTrafficPolicy: Local, only nodes that pass the
// health check count. Nodes that other checks added are ignored. A destination outside loadBalancerCIDRs goes through the first node.
func (d *dataPlane) balancerTargets(ctx context.Context, p *candidate.Probe) (targets []balancerTarget, err error) {
	if !slices.ContainsFunc(loadBalancerCIDRs, func(r netip.Prefix) bool { return r.Contains(p.To.Addr()) }) {
		return []balancerTarget{{d.cluster.Shared[0], p.To}}, nil
	}
	all, err := d.cluster.readBalancers()
	for _, b := range all {
		port := slices.IndexFunc(b.Ports, func(s corev1.ServicePort) bool { return uint16(s.Port) == p.To.Port() && s.Protocol == p.Protocol })
		if !slices.Contains(b.Addresses, p.To.Addr()) || port < 0 {
			continue
		}
		for _, name := range b.Nodes {
			n, err := d.node(name)
			if err != nil {
				continue
			}
			to := p.To
			if number := b.Ports[port].NodePort; number != 0 {
				to = netip.AddrPortFrom(n.addressInFamilyOf(p.To.Addr()), uint16(number))
			}
			targets = append(targets, balancerTarget{n, to})
		}
	}
	if err != nil || len(targets) == 0 {
		return targets, err
	}
	port, err := d.healthCheckNodePort(ctx, p.To.Addr())
	if err != nil || port == 0 {
		return targets, err
	}
	return d.healthyTargets(ctx, targets, port)
}

// sendViaLoadBalancer sends an external client's probe through the load balancer. The attempts go to its targets round-robin.
func (d *dataPlane) sendViaLoadBalancer(ctx context.Context, p candidate.Probe) (outcomes []candidate.Outcome, err error) {
	targets, err := d.balancerTargets(ctx, &p)
	if err != nil {
		return nil, err
	}
	attempts := max(1, p.Count)
	p.Count = 1
	for k := range attempts {
		if len(targets) == 0 {
			outcomes = append(outcomes, candidate.Outcome{Result: candidate.Unreachable, Error: "no load balancer has this address and port"})
			continue
		}
		w := targets[k%len(targets)]
		var namespace *network.Namespace
		var source netip.Addr
		if namespace, source, err = d.clientNamespaceAndAddress(candidate.Client{Gateway: w.viaNode.Name}, w.to.Addr()); err != nil {
			return nil, err
		}
		attempt := p
		attempt.To = w.to
		outcomes = append(outcomes, d.prober.Send(ctx, namespace.Do, attempt, source)...)
	}
	return outcomes, nil
}
