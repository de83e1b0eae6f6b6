// Package fromclientset adapts a client-go clientset, such as the fake one for tests, to an apiclient.Interface. See [Of].
package fromclientset

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/client-go/kubernetes"
	typedappsv1 "k8s.io/client-go/kubernetes/typed/apps/v1"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	typeddiscoveryv1 "k8s.io/client-go/kubernetes/typed/discovery/v1"
	typednetworkingv1 "k8s.io/client-go/kubernetes/typed/networking/v1"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
)

// Of wraps a clientset as an apiclient.Interface.
func Of(client kubernetes.Interface) apiclient.Interface { return adapter{client} }

type (
	adapter          struct{ client kubernetes.Interface }
	appsAdapter      struct{ typedappsv1.AppsV1Interface }
	coreAdapter      struct{ typedcorev1.CoreV1Interface }
	discoveryAdapter struct {
		typeddiscoveryv1.DiscoveryV1Interface
	}
	networkingAdapter struct {
		typednetworkingv1.NetworkingV1Interface
	}
)

func (c adapter) AppsV1() apiclient.AppsV1 { return appsAdapter{c.client.AppsV1()} }
func (c adapter) CoreV1() apiclient.CoreV1 { return coreAdapter{c.client.CoreV1()} }
func (c adapter) DiscoveryV1() apiclient.DiscoveryV1 {
	return discoveryAdapter{c.client.DiscoveryV1()}
}
func (c adapter) NetworkingV1() apiclient.NetworkingV1 {
	return networkingAdapter{c.client.NetworkingV1()}
}

func (a appsAdapter) DaemonSets(namespace string) apiclient.Objects[*appsv1.DaemonSet, *appsv1.DaemonSetList] {
	return a.AppsV1Interface.DaemonSets(namespace)
}

func (a appsAdapter) Deployments(namespace string) apiclient.Objects[*appsv1.Deployment, *appsv1.DeploymentList] {
	return a.AppsV1Interface.Deployments(namespace)
}

func (c coreAdapter) ConfigMaps(namespace string) apiclient.Objects[*corev1.ConfigMap, *corev1.ConfigMapList] {
	return c.CoreV1Interface.ConfigMaps(namespace)
}

func (c coreAdapter) Endpoints(namespace string) apiclient.Collection[*corev1.Endpoints, *corev1.EndpointsList] {
	return c.CoreV1Interface.Endpoints(namespace)
}

func (c coreAdapter) Namespaces() apiclient.WithStatus[*corev1.Namespace, *corev1.NamespaceList] {
	return c.CoreV1Interface.Namespaces()
}

func (c coreAdapter) Nodes() apiclient.WithStatus[*corev1.Node, *corev1.NodeList] {
	return c.CoreV1Interface.Nodes()
}

func (c coreAdapter) Pods(namespace string) apiclient.Pods { return c.CoreV1Interface.Pods(namespace) }

func (c coreAdapter) Services(namespace string) apiclient.WithStatus[*corev1.Service, *corev1.ServiceList] {
	return c.CoreV1Interface.Services(namespace)
}

func (d discoveryAdapter) EndpointSlices(namespace string) apiclient.Collection[*discoveryv1.EndpointSlice, *discoveryv1.EndpointSliceList] {
	return d.DiscoveryV1Interface.EndpointSlices(namespace)
}

func (n networkingAdapter) IPAddresses() apiclient.Objects[*networkingv1.IPAddress, *networkingv1.IPAddressList] {
	return n.NetworkingV1Interface.IPAddresses()
}

func (n networkingAdapter) ServiceCIDRs() apiclient.WithStatus[*networkingv1.ServiceCIDR, *networkingv1.ServiceCIDRList] {
	return n.NetworkingV1Interface.ServiceCIDRs()
}
