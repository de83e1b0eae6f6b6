package reference

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// balancerController is the state of the simulated cloud controller, which provisions load balancers and writes their status.
type balancerController struct {
	balancersByService     map[types.UID]*balancer
	addressAssignmentCount int
}

type balancer struct {
	addresses       []netip.Addr
	nodes           []string
	ports           []corev1.ServicePort
	healthCheckPort int // the Service's healthCheckNodePort, or 0 if it has none
}

// balancerCIDRs are the CIDRs that load balancer IPs are assigned from. They are reserved for documentation (RFC 5737, RFC 3849).
var balancerCIDRs = map[corev1.IPFamily]netip.Prefix{
	corev1.IPv4Protocol: netip.MustParsePrefix("198.51.100.0/24"), corev1.IPv6Protocol: netip.MustParsePrefix("2001:db8:1b::/120"),
}

// syncBalancers creates, updates and deletes load balancers, and reports whether it wrote to the API.
func (w *world) syncBalancers(services []*corev1.Service) (wrote bool) {
	return !w.disabledFeatures.Has(spec.FeatureLoadBalancer) && syncAllBalancers.In(w.book).Do(w, services)
}

// The rules (named steps that injected bugs can replace) of the load balancer controller. See Kubernetes docs, "Service", type LoadBalancer; KEP-980.
var (
	syncAllBalancers = rulebook.Rule(registry, "load-balancers-made", func(w *world, services []*corev1.Service) (wrote bool) {
		left := map[types.UID]bool{}
		for _, svc := range services {
			left[svc.UID] = true
			wrote = w.syncBalancer(svc) || wrote
		}
		for uid := range w.balancers.balancersByService {
			if !left[uid] {
				delete(w.balancers.balancersByService, uid)
			}
		}
		return wrote
	}, spec.ProxyLoadBalancerCreated, spec.ProxyLoadBalancerClassDefault)

	// A Service with a loadBalancerClass belongs to another implementation.
	needsBalancer = rulebook.Rule(registry, "load-balancer-of-default-class", func(_ *world, svc *corev1.Service) bool {
		return svc.Spec.Type == corev1.ServiceTypeLoadBalancer && svc.Spec.LoadBalancerClass == nil
	}, spec.ProxyLoadBalancerClassDefault, spec.ProxyLoadBalancerClassIgnored)

	// The finalizer is added before the load balancer is created.
	needsFinalizer = rulebook.Rule(registry, "load-balancer-finalizer-first", func(svc *corev1.Service) bool {
		return !slices.Contains(svc.Finalizers, testobjects.BalancerCleanup)
	}, spec.ProxyLoadBalancerCleanupFinalizer)

	needsCleanupAfterDeletion = rulebook.Rule(registry, "load-balancer-of-deleted-cleaned-up", func(svc *corev1.Service) bool {
		return svc.DeletionTimestamp != nil
	}, spec.ProxyLoadBalancerCleanupDeletion)

	needsCleanupAfterTypeChange = rulebook.Rule(registry, "load-balancer-of-other-type-cleaned-up", func(svc *corev1.Service) bool {
		return svc.DeletionTimestamp == nil
	}, spec.ProxyLoadBalancerCleanupType)

	assignBalancerAddresses = rulebook.Rule(registry, "load-balancer-addresses-assigned", (*world).assignAddresses, spec.ProxyLoadBalancerCreated)

	// A Service stays pending while another load balancer has the address that the Service needs (see requestedAddress).
	isRequestedIPFree = rulebook.Rule(registry, "load-balancer-ip-granted", func(w *world, _ *balancer, a netip.Addr) bool {
		for _, other := range w.balancers.balancersByService {
			if slices.Contains(other.addresses, a) {
				return false
			}
		}
		return true
	}, spec.ProxyLoadBalancerCreated)

	// A load balancer is kept up to date with the list of Nodes and with its Service's ports.
	updateBalancer = rulebook.Rule(registry, "load-balancer-updated", func(b *balancer, nodes []string, svc *corev1.Service) {
		b.nodes, b.ports, b.healthCheckPort = nodes, svc.Spec.Ports, int(svc.Spec.HealthCheckNodePort)
	}, spec.ProxyLoadBalancerCreated, spec.ProxyLoadBalancerLocal, spec.ProxyLoadBalancerNodeDeleted)

	// The load balancer is deleted before the finalizer is removed.
	deleteBalancer = rulebook.Rule(registry, "load-balancer-deleted", func(w *world, of *corev1.Service) {
		delete(w.balancers.balancersByService, of.UID)
	}, spec.ProxyLoadBalancerCleanupDeletion, spec.ProxyLoadBalancerCleanupType)

	// After a load balancer is deleted, its address leads to no pod. This rule returns a pod only if a fault (deliberate bug) is enabled.
	podAtReleasedAddress = rulebook.Rule(registry, "load-balancer-address-released", func(*dataPlane, netip.Addr) *pod { return nil }, spec.ProxyLoadBalancerCleanupDeletion)

	// A node without local endpoints fails the load balancer's probe of the Service's healthCheckNodePort.
	passesHealthCheck = rulebook.Rule(registry, "load-balancer-health-check", func(h *host, port int, ipv6 bool) bool {
		like := netip.IPv4Unspecified()
		if ipv6 {
			like = netip.IPv6Unspecified()
		}
		answer := h.HealthCheck(netip.AddrPortFrom(h.Address(like), uint16(port)), candidate.HealthCheckPath, false)
		return answer != nil && answer.Code == http.StatusOK
	}, spec.ProxyLoadBalancerLocal)

	currentBalancerNodes = rulebook.Rule(registry, "load-balancer-nodes-of-now", (*world).nodesForBalancers, spec.ProxyLoadBalancerNodeDeleted)

	// Nodes with the exclusion label get no load balancer traffic (KEP-1143).
	isEligibleForBalancers = rulebook.Rule(registry, "load-balancer-nodes", func(node *corev1.Node) bool {
		_, excluded := node.Labels[corev1.LabelNodeExcludeBalancers]
		return !excluded
	}, spec.ProxyLoadBalancerNodeExclusion)
)

// syncBalancer creates, updates or deletes the load balancer of a Service, and reports whether it wrote to the API.
func (w *world) syncBalancer(svc *corev1.Service) (wrote bool) {
	hasFinalizer, b := slices.Contains(svc.Finalizers, testobjects.BalancerCleanup), w.balancers.balancersByService[svc.UID]
	switch {
	case svc.DeletionTimestamp == nil && needsBalancer.In(w.book).Do(w, svc):
		if needsFinalizer.In(w.book).Do(svc) {
			wrote = true
			if !w.patchFinalizers(svc, append(slices.Clone(svc.Finalizers), testobjects.BalancerCleanup)) {
				return true
			}
		}
		if b == nil {
			b = &balancer{}
			w.balancers.balancersByService[svc.UID] = b
		}
		assignBalancerAddresses.In(w.book).Do(w, b, svc)
		updateBalancer.In(w.book).Do(b, currentBalancerNodes.In(w.book).Do(w), svc)
		return w.publishIngress(svc, b.addresses) || wrote
	case hasFinalizer && (needsCleanupAfterDeletion.In(w.book).Do(svc) || needsCleanupAfterTypeChange.In(w.book).Do(svc)):
		deleteBalancer.In(w.book).Do(w, svc)
		if w.patchFinalizers(svc, slices.DeleteFunc(slices.Clone(svc.Finalizers), func(f string) bool { return f == testobjects.BalancerCleanup })) {
			w.publishIngress(svc, nil)
		}
		return true
	case b != nil && !hasFinalizer:
		deleteBalancer.In(w.book).Do(w, svc)
	}
	return false
}

// assignAddresses gives b an address for each IP family of svc. Later calls only add or remove the address of the secondary family.
func (w *world) assignAddresses(b *balancer, svc *corev1.Service) {
	if a := requestedAddress(svc); a.IsValid() && len(b.addresses) == 0 {
		if !isRequestedIPFree.In(w.book).Do(w, b, a) {
			return
		}
		b.addresses = []netip.Addr{a}
	}
	b.addresses = b.addresses[:min(len(b.addresses), len(svc.Spec.IPFamilies))]
	if len(b.addresses) < len(svc.Spec.IPFamilies) {
		w.balancers.addressAssignmentCount++
	}
	for _, family := range svc.Spec.IPFamilies[len(b.addresses):] {
		a := balancerCIDRs[family].Addr().AsSlice()
		a[len(a)-1] = byte(1 + w.balancers.addressAssignmentCount%250)
		address, _ := netip.AddrFromSlice(a)
		b.addresses = append(b.addresses, address)
	}
}

// requestedAddress returns the load balancer IP that svc requests in its primary IP family, or the zero Addr if it requests none. The
// SingleAddressPoolAnnotation requests the first address of the range, which is never assigned dynamically.
func requestedAddress(svc *corev1.Service) netip.Addr {
	if len(svc.Spec.IPFamilies) == 0 {
		return netip.Addr{}
	}
	all := balancerCIDRs[svc.Spec.IPFamilies[0]]
	if metav1.HasAnnotation(svc.ObjectMeta, testobjects.SingleAddressPoolAnnotation) {
		return all.Addr()
	}
	if a, err := netip.ParseAddr(svc.Spec.LoadBalancerIP); err == nil && all.Contains(a) {
		return a
	}
	return netip.Addr{}
}

// nodesForBalancers returns the sorted names of the nodes that load balancers use.
func (w *world) nodesForBalancers() (names []string) {
	for name := range w.nodes {
		node := w.server.Node(name)
		if node == nil || node.DeletionTimestamp != nil {
			continue
		}
		if isEligibleForBalancers.In(w.book).Do(node) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// publishIngress sets status.loadBalancer.ingress, and reports whether it wrote a change.
func (w *world) publishIngress(svc *corev1.Service, addresses []netip.Addr) bool {
	points := []map[string]string{}
	same := len(svc.Status.LoadBalancer.Ingress) == len(addresses)
	for i, a := range addresses {
		points = append(points, map[string]string{"ip": a.String()})
		same = same && svc.Status.LoadBalancer.Ingress[i].IP == a.String()
	}
	if same {
		return false
	}
	return w.patchService(svc, "/status", map[string]any{"status": map[string]any{"loadBalancer": map[string]any{"ingress": points}}})
}

// patchFinalizers sets the finalizers, unless the Service has changed since it was read.
func (w *world) patchFinalizers(svc *corev1.Service, finalizers []string) bool {
	return w.patchService(svc, "", map[string]any{"metadata": map[string]any{"finalizers": finalizers, "resourceVersion": svc.ResourceVersion}})
}

// patchService sends a merge patch for the Service, and reports whether the server accepted it. The next sync retries a rejected change.
func (w *world) patchService(svc *corev1.Service, subresource string, patch map[string]any) bool {
	body, _ := json.Marshal(patch) // plain values cannot fail to marshal
	request, err := http.NewRequestWithContext(context.Background(), http.MethodPatch, w.server.URL()+"/api/v1/namespaces/"+svc.Namespace+"/services/"+svc.Name+subresource, bytes.NewReader(body))
	if err != nil {
		return false
	}
	request.Header.Set("Content-Type", string(types.MergePatchType))
	request.Header.Set("Authorization", "Bearer "+w.server.Token())
	response, err := w.server.RoundTrip(request)
	if err != nil {
		return false
	}
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// chooseBalancerNode returns the node to which a load balancer forwards the k-th connection of p, or nil if no load balancer accepts it.
// It also returns the new destination, which is the node port if the Service has one. Traffic to an address outside balancerCIDRs
// goes to the first node. Nodes added by other checks are never chosen.
func (d *dataPlane) chooseBalancerNode(p *candidate.Probe, k int) (by *host, to netip.AddrPort) {
	if a := p.To.Addr(); !balancerCIDRs[corev1.IPv4Protocol].Contains(a) && !balancerCIDRs[corev1.IPv6Protocol].Contains(a) {
		return d.world.sharedNodes[0], p.To
	}
	for _, b := range d.world.balancers.balancersByService {
		port := slices.IndexFunc(b.ports, func(s corev1.ServicePort) bool { return uint16(s.Port) == p.To.Port() && s.Protocol == p.Protocol })
		if !slices.Contains(b.addresses, p.To.Addr()) || port < 0 {
			continue
		}
		var healthy []*host
		for _, name := range b.nodes {
			h := d.world.nodes[name]
			if h == nil || d.nodes[name] != h && !slices.Contains(d.world.sharedNodes, h) {
				continue
			}
			if b.healthCheckPort == 0 || passesHealthCheck.In(d.world.book).Do(h, b.healthCheckPort, p.To.Addr().Is6()) {
				healthy = append(healthy, h)
			}
		}
		if len(healthy) == 0 {
			return nil, p.To
		}
		by = healthy[k%len(healthy)]
		if number := b.ports[port].NodePort; number != 0 {
			return by, netip.AddrPortFrom(by.Address(p.To.Addr()), uint16(number))
		}
		return by, p.To
	}
	return nil, p.To
}

// sendViaBalancer sends the k-th request of p from an external client, through the load balancer that has the destination address.
func (d *dataPlane) sendViaBalancer(p candidate.Probe, k int) (candidate.Outcome, error) {
	node, to := d.chooseBalancerNode(&p, k)
	if node == nil {
		if left := podAtReleasedAddress.In(d.world.book).Do(d, p.To.Addr()); left != nil {
			return candidate.Outcome{Result: candidate.Answered, Pod: left.PodName}, nil
		}
		return candidate.Outcome{Result: candidate.Unreachable, Error: "no route to host"}, nil
	}
	from, err := d.senderFor(candidate.Client{Gateway: node.Name})
	if err != nil {
		return candidate.Outcome{}, err
	}
	p.To = to
	return d.sendOneRequest(&p, &from), nil
}
