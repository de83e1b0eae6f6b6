package cluster

import (
	"context"
	"fmt"
	"net"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/agent"
)

// Resolve implements candidate.DataPlane. Each agent queries the name server that its pod is configured with.
func (d *dataPlane) Resolve(ctx context.Context, questions []candidate.Question) ([]candidate.Resolution, error) {
	direct := ""
	if slices.ContainsFunc(questions, func(q candidate.Question) bool { return q.Direct }) {
		direct = d.cluster.dnsEndpoint(ctx)
	}
	batches := map[candidate.PodName][]int{}
	for i, q := range questions {
		batches[q.From] = append(batches[q.From], i)
	}
	resolutions := make([]candidate.Resolution, len(questions))
	for from, indices := range batches {
		client, err := d.resolverFor(ctx, from)
		if err != nil {
			return nil, err
		}
		batch := make([]candidate.Question, len(indices))
		for k, i := range indices {
			batch[k] = questions[i]
		}
		answers, err := client.Resolve(ctx, "", direct, batch) // the agent knows the cluster domain from its pod; the API does not expose it
		if err != nil {
			return nil, err
		}
		for k, i := range indices {
			resolutions[i] = answers[k]
		}
	}
	return resolutions, nil
}

func (d *dataPlane) resolverFor(ctx context.Context, pod candidate.PodName) (*agent.Client, error) {
	if pod.Name == "" {
		return d.cluster.dnsClientAgent(ctx)
	}
	return d.agentFor(ctx, candidate.Client{Pod: pod})
}

// dnsEndpoint returns the address and UDP port of a ready endpoint of the DNS Service, or "" if it finds none.
func (c *Cluster) dnsEndpoint(ctx context.Context) string {
	svc, _ := c.findDNS(ctx) // after an error svc is nil
	if svc == nil {
		return ""
	}
	list, err := c.client.DiscoveryV1().EndpointSlices(svc.Namespace).List(ctx, metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=" + svc.Name})
	if err != nil {
		return ""
	}
	for _, slice := range list.Items {
		port := slices.IndexFunc(slice.Ports, func(p discoveryv1.EndpointPort) bool {
			return p.Port != nil && ptr.Deref(p.Protocol, "") == corev1.ProtocolUDP
		})
		ready := slices.IndexFunc(slice.Endpoints, func(e discoveryv1.Endpoint) bool { return ptr.Deref(e.Conditions.Ready, true) && len(e.Addresses) > 0 })
		if port >= 0 && ready >= 0 {
			return net.JoinHostPort(slice.Endpoints[ready].Addresses[0], fmt.Sprint(*slice.Ports[port].Port))
		}
	}
	return ""
}

// findDNS returns the Service of the cluster DNS, or nil if there is none or Services may not be listed. Distributions
// name it differently: kube-dns, coredns, rke2-coredns-rke2-coredns, dns-default.
func (c *Cluster) findDNS(ctx context.Context) (*corev1.Service, error) {
	for _, namespace := range []string{metav1.NamespaceSystem, "openshift-dns"} {
		list, err := c.client.CoreV1().Services(namespace).List(ctx, metav1.ListOptions{})
		if isAPIRejection(err) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("look for the DNS Service: %w", err)
		}
		i := slices.IndexFunc(list.Items, func(s corev1.Service) bool { return s.Name == dnsServiceName })
		if i < 0 {
			i = slices.IndexFunc(list.Items, servesDNS)
		}
		if i >= 0 {
			return &list.Items[i], nil
		}
	}
	return nil, nil
}

func servesDNS(s corev1.Service) bool {
	return s.Spec.ClusterIP != corev1.ClusterIPNone &&
		slices.ContainsFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == 53 && p.Protocol == corev1.ProtocolUDP })
}
