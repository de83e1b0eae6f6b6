package main

import (
	"context"
	"log"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// provider is a fake load balancer controller. Its finalizer blocks a Service's deletion until the load balancer is gone. It does not clean up
// after a Service that no longer exists. If hostname is empty, it publishes the node IPs as ingress, so that all traffic stays local.
type provider struct {
	finalizer, class, hostname string
	// takenPorts are host ports that are already in use. If the list is set, a load balancer stays pending while a port that it needs is in use.
	takenPorts []int32

	client            apiclient.Interface
	externalResources externalResourceDir
	teardownDelay     time.Duration
	balancers         map[types.UID]*loadBalancer
}

var providers = map[string]provider{
	// kubernetes-sigs/aws-load-balancer-controller, controllers/service/service_controller.go.
	"aws": {finalizer: "service.k8s.aws/resources", class: "service.k8s.aws/nlb", hostname: "nlb.invalid"},
	// kubernetes/ingress-gce, pkg/utils/common/finalizer.go.
	"gke": {finalizer: "gke.networking.io/l4-netlb-v2"},
	// kubernetes-sigs/cloud-provider-azure, pkg/provider/azure_loadbalancer.go.
	"azure": {finalizer: testobjects.BalancerCleanup},
	// k3s-io/k3s, pkg/cloudprovider/servicelb.go; Traefik's ports are in k3s-io/docs, docs/networking/networking-services.md.
	"k3s": {finalizer: testobjects.BalancerCleanup, takenPorts: []int32{80, 443}},
}

type loadBalancer struct {
	ports           []int32
	teardownStarted time.Time
}

func (p *provider) ownsService(svc *corev1.Service) bool {
	return p.finalizer != "" && svc.Spec.Type == corev1.ServiceTypeLoadBalancer && ptr.Deref(svc.Spec.LoadBalancerClass, p.class) == p.class
}

// reconcile moves the Service one step toward its desired state. If a request fails, the next call repeats it.
func (p *provider) reconcile(ctx context.Context, svc *corev1.Service) {
	wanted, held, b := p.ownsService(svc) && svc.DeletionTimestamp == nil, slices.Contains(svc.Finalizers, p.finalizer), p.balancers[svc.UID]
	if !wanted && !held {
		return
	}
	services := p.client.CoreV1().Services(svc.Namespace)
	svc = svc.DeepCopy()
	switch {
	case !held:
		svc.Finalizers = append(svc.Finalizers, p.finalizer)
		_, _ = services.Update(ctx, svc, metav1.UpdateOptions{})
	case wanted && b == nil:
		log.Printf("ordered a load balancer for %s/%s", svc.Namespace, svc.Name)
		p.balancers[svc.UID] = &loadBalancer{}
		p.externalResources.setExists("load-balancer", svc, true)
	case wanted:
		same := func(a, b corev1.LoadBalancerIngress) bool { return a.IP == b.IP }
		if desiredIngress := p.desiredIngress(ctx, svc, b); !slices.EqualFunc(desiredIngress, svc.Status.LoadBalancer.Ingress, same) {
			svc.Status.LoadBalancer.Ingress = desiredIngress
			_, _ = services.UpdateStatus(ctx, svc, metav1.UpdateOptions{})
		}
		b.teardownStarted = time.Time{}
	case b != nil && b.teardownStarted.IsZero():
		b.teardownStarted, svc.Status.LoadBalancer.Ingress = time.Now(), nil
		_, _ = services.UpdateStatus(ctx, svc, metav1.UpdateOptions{})
	case b == nil || time.Since(b.teardownStarted) > p.teardownDelay:
		delete(p.balancers, svc.UID)
		p.externalResources.setExists("load-balancer", svc, false)
		svc.Finalizers = slices.DeleteFunc(svc.Finalizers, func(f string) bool { return f == p.finalizer })
		_, _ = services.Update(ctx, svc, metav1.UpdateOptions{})
	}
}

// desiredIngress returns the hostname, or else the worker nodes' IPs. With externalTrafficPolicy Local, only nodes with a ready endpoint are listed.
func (p *provider) desiredIngress(ctx context.Context, svc *corev1.Service, b *loadBalancer) (all []corev1.LoadBalancerIngress) {
	if p.hostname != "" {
		return []corev1.LoadBalancerIngress{{Hostname: p.hostname}}
	}
	b.ports = nil
	taken := p.takenPorts
	for _, other := range p.balancers {
		taken = slices.Concat(taken, other.ports)
	}
	for _, port := range svc.Spec.Ports {
		if p.takenPorts != nil && slices.Contains(taken, port.Port) {
			return nil
		}
		b.ports = append(b.ports, port.Port)
	}
	nodes, err := p.client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: "!node-role.kubernetes.io/control-plane,!" + corev1.LabelNodeExcludeBalancers})
	endpoints, slicesErr := p.client.DiscoveryV1().EndpointSlices(svc.Namespace).List(ctx, metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=" + svc.Name})
	if err != nil || slicesErr != nil {
		return svc.Status.LoadBalancer.Ingress
	}
	ready := map[string]bool{}
	for _, slice := range endpoints.Items {
		for _, e := range slice.Endpoints {
			if ptr.Deref(e.Conditions.Ready, true) {
				ready[ptr.Deref(e.NodeName, "")] = true
			}
		}
	}
	for _, node := range nodes.Items {
		if ready[node.Name] || svc.Spec.ExternalTrafficPolicy != corev1.ServiceExternalTrafficPolicyLocal {
			all = append(all, corev1.LoadBalancerIngress{IP: node.Status.Addresses[0].Address})
		}
	}
	return all
}

// clearForeignStatus clears the load balancer status of a Service that this provider does not manage. It imitates updateStatus in
// k3s-io/k3s, pkg/cloudprovider/servicelb.go, which ignores loadBalancerClass.
func (p *provider) clearForeignStatus(ctx context.Context, namespace, name string) {
	services := p.client.CoreV1().Services(namespace)
	if svc, err := services.Get(ctx, name, metav1.GetOptions{}); err == nil && !p.ownsService(svc) && len(svc.Status.LoadBalancer.Ingress) > 0 {
		_ = insist.Patch(ctx, services, name, types.MergePatchType, `{"status":{"loadBalancer":{"ingress":null}}}`, "status") // the Service may have been deleted
	}
}
