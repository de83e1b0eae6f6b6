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

// balancerRanges hold the load balancer addresses. They are documentation ranges (RFC 5737, RFC 3849), which nothing else uses.
var balancerRanges = []netip.Prefix{netip.MustParsePrefix("198.51.100.0/24"), netip.MustParsePrefix("2001:db8:1b::/112")}

// balancer is a load balancer, as the service controller writes it.
type balancer struct {
	Addresses []netip.Addr         `json:"addresses"`
	Nodes     []string             `json:"nodes"`
	Ports     []corev1.ServicePort `json:"ports"`
}

// startBalancers starts the service controller, unless the user's binary directory lacks it.
func (w *World) startBalancers() (err error) {
	if !programs.HasServiceController(w.parts.Binaries) {
		return nil
	}
	w.Balancers, err = process.Start(process.Command{
		Name: string(programs.ServiceController), Path: w.parts.Binaries.Path(programs.ServiceController), Log: w.parts.Dir.File("service-controller.log"),
		Args: []string{
			"--kubeconfig=" + w.Kubeconfig, "--load-balancers=" + w.balancersFile(),
			"--first-ipv4=" + balancerRanges[0].Addr().Next().String(), "--first-ipv6=" + balancerRanges[1].Addr().Next().String(),
		},
	})
	if err != nil {
		return err
	}
	return w.parts.Dir.Add(w.Balancers)
}

func (w *World) balancersFile() string { return w.parts.Dir.File("load-balancers.json") }

func (w *World) readBalancers() (all []balancer, err error) {
	data, err := os.ReadFile(w.balancersFile())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &all)
	}
	return all, err
}

// balancerTarget is a node through which a load balancer sends connections, and the destination that it uses.
type balancerTarget struct {
	via *Node
	to  netip.AddrPort
}

// healthCheckNodePort returns that port of the Service with this load balancer address, or 0 if it has none.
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

// addressLike returns the node's address in the same IP family as a.
func (n *Node) addressLike(a netip.Addr) netip.Addr {
	own := n.network.Addresses
	return own[slices.IndexFunc(own, func(o netip.Addr) bool { return o.Is4() == a.Is4() })]
}

// healthy returns the targets whose node responds with 200 on the health check node port, and so has local endpoints.
func (d *dataPlane) healthy(ctx context.Context, targets []balancerTarget, port int) (passed []balancerTarget, err error) {
	for _, w := range targets {
		namespace, source, err := d.source(candidate.Client{Gateway: w.via.Name}, w.to.Addr())
		if err != nil {
			return nil, err
		}
		check := candidate.Probe{To: netip.AddrPortFrom(w.via.addressLike(w.to.Addr()), uint16(port)), Protocol: corev1.ProtocolTCP, Path: candidate.HealthCheckPath}
		outcome := d.prober.Send(ctx, namespace.Do, check, source)[0]
		if outcome.HTTP != nil && outcome.HTTP.Code == http.StatusOK {
			passed = append(passed, w)
		}
	}
	return passed, nil
}

// balancerTargets returns the targets of the load balancer that has the probe's destination, or none if there is no
// such load balancer. Each of its nodes is a target, at the node port if there is one. With externalTrafficPolicy:
// Local, only nodes that pass the health check count. Nodes of other leases are ignored. A destination outside
// balancerRanges goes through the first node.
func (d *dataPlane) balancerTargets(ctx context.Context, p *candidate.Probe) (targets []balancerTarget, err error) {
	if !slices.ContainsFunc(balancerRanges, func(r netip.Prefix) bool { return r.Contains(p.To.Addr()) }) {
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
				to = netip.AddrPortFrom(n.addressLike(p.To.Addr()), uint16(number))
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
	return d.healthy(ctx, targets, port)
}

// sendBalanced sends an external client's probe through the load balancer, using its targets in turn for each attempt.
func (d *dataPlane) sendBalanced(ctx context.Context, p candidate.Probe) (outcomes []candidate.Outcome, err error) {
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
		if namespace, source, err = d.source(candidate.Client{Gateway: w.via.Name}, w.to.Addr()); err != nil {
			return nil, err
		}
		attempt := p
		attempt.To = w.to
		outcomes = append(outcomes, d.prober.Send(ctx, namespace.Do, attempt, source)...)
	}
	return outcomes, nil
}
