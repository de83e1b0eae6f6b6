package check

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// Endpoint returns a ready and serving EndpointSlice endpoint for a pod.
func Endpoint(pod candidate.Pod, family corev1.IPFamily) discoveryv1.Endpoint {
	ready, node := true, pod.Node
	return discoveryv1.Endpoint{
		Addresses: []string{AddressOf(pod.Addresses, family).String()}, NodeName: &node,
		Conditions: discoveryv1.EndpointConditions{Ready: &ready, Serving: &ready},
	}
}

// Slice builds, but does not create, an EndpointSlice for svc that lists the pods as ready endpoints in the primary IP family.
// Each port has the name and protocol of a Service port, and its numeric targetPort.
func (n *Network) Slice(svc *corev1.Service, pods ...candidate.Pod) *discoveryv1.EndpointSlice {
	s := testobjects.EndpointSlice(n.Name(svc.Name), svc, n.PrimaryFamily())
	for _, pod := range pods {
		s.Endpoints = append(s.Endpoints, Endpoint(pod, n.PrimaryFamily()))
	}
	return s
}

// CreateSlice creates an EndpointSlice and returns it as stored.
func (n *Network) CreateSlice(ctx context.Context, s *discoveryv1.EndpointSlice) *discoveryv1.EndpointSlice {
	ginkgo.GinkgoHelper()
	created, err := insist.Create(ctx, n.sliceClient(s), s)
	Must(err)
	return created
}

// UpdateSlice replaces an EndpointSlice and returns it as stored.
func (n *Network) UpdateSlice(ctx context.Context, s *discoveryv1.EndpointSlice) *discoveryv1.EndpointSlice {
	ginkgo.GinkgoHelper()
	n.noteChangeBegins()
	updated, err := insist.Update(ctx, n.sliceClient(s), s)
	Must(err)
	return updated
}

// DeleteSlice deletes an EndpointSlice.
func (n *Network) DeleteSlice(ctx context.Context, s *discoveryv1.EndpointSlice) {
	ginkgo.GinkgoHelper()
	n.noteChangeBegins()
	Must(insist.Delete(ctx, n.sliceClient(s), s.Name, metav1.DeleteOptions{}))
}

func (n *Network) sliceClient(s *discoveryv1.EndpointSlice) apiclient.Collection[*discoveryv1.EndpointSlice, *discoveryv1.EndpointSliceList] {
	ginkgo.GinkgoHelper()
	return n.ControlPlane.Client().DiscoveryV1().EndpointSlices(s.Namespace)
}

// CopySlicesToEndpoints writes the Endpoints object that matches the EndpointSlices of a Service without a selector. The DNS specification defines
// records in terms of Endpoints, so a DNS server may read either. The object is labeled to skip EndpointSlice mirroring.
func (n *Network) CopySlicesToEndpoints(ctx context.Context, svc *corev1.Service) {
	ginkgo.GinkgoHelper()
	list, err := n.Client().DiscoveryV1().EndpointSlices(svc.Namespace).List(ctx, metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=" + svc.Name})
	Must(err)
	object := &corev1.Endpoints{ObjectMeta: metav1.ObjectMeta{Name: svc.Name, Labels: map[string]string{discoveryv1.LabelSkipMirror: "true"}}}
	for _, slice := range list.Items {
		var subset corev1.EndpointSubset
		for _, p := range slice.Ports {
			subset.Ports = append(subset.Ports, corev1.EndpointPort{Name: ptr.Deref(p.Name, ""), Protocol: ptr.Deref(p.Protocol, ""), Port: ptr.Deref(p.Port, 0)})
		}
		for _, e := range slice.Endpoints {
			address := corev1.EndpointAddress{IP: e.Addresses[0], Hostname: ptr.Deref(e.Hostname, "")}
			if ptr.Deref(e.Conditions.Ready, true) {
				subset.Addresses = append(subset.Addresses, address)
			} else {
				subset.NotReadyAddresses = append(subset.NotReadyAddresses, address)
			}
		}
		if len(slice.Endpoints) > 0 {
			object.Subsets = append(object.Subsets, subset)
		}
	}
	endpoints := n.Client().CoreV1().Endpoints(svc.Namespace)
	if _, err = insist.Create(ctx, endpoints, object); apierrors.IsAlreadyExists(err) {
		_, err = insist.Update(ctx, endpoints, object)
	}
	if !apierrors.IsNotFound(err) { // an API server need not have the deprecated resource
		Must(err)
	}
}
