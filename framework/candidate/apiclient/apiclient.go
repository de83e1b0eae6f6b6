// Package apiclient has typed clients for Services and related API objects. It avoids client-go's kubernetes package, whose hundred
// dependencies slow down the build. Start with [New], or wrap an existing clientset with fromclientset.Of.
package apiclient

import (
	"context"
	"net/http"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/gentype"
	"k8s.io/client-go/rest"
)

// Interface is a client of one API server. Its methods have the same names as in client-go.
type Interface interface {
	AppsV1() AppsV1
	CoreV1() CoreV1
	DiscoveryV1() DiscoveryV1
	NetworkingV1() NetworkingV1
}

// AppsV1 provides the clients of the apps group.
type AppsV1 interface {
	DaemonSets(namespace string) Objects[*appsv1.DaemonSet, *appsv1.DaemonSetList]
	Deployments(namespace string) Objects[*appsv1.Deployment, *appsv1.DeploymentList]
}

// CoreV1 provides the clients of the core group.
type CoreV1 interface {
	// RESTClient sends any other request to the API server.
	RESTClient() rest.Interface
	ConfigMaps(namespace string) Objects[*corev1.ConfigMap, *corev1.ConfigMapList]
	Endpoints(namespace string) Collection[*corev1.Endpoints, *corev1.EndpointsList]
	Namespaces() WithStatus[*corev1.Namespace, *corev1.NamespaceList]
	Nodes() WithStatus[*corev1.Node, *corev1.NodeList]
	Pods(namespace string) Pods
	Services(namespace string) WithStatus[*corev1.Service, *corev1.ServiceList]
}

// DiscoveryV1 provides the clients of the discovery.k8s.io group.
type DiscoveryV1 interface {
	EndpointSlices(namespace string) Collection[*discoveryv1.EndpointSlice, *discoveryv1.EndpointSliceList]
}

// NetworkingV1 provides the clients of the networking.k8s.io group.
type NetworkingV1 interface {
	IPAddresses() Objects[*networkingv1.IPAddress, *networkingv1.IPAddressList]
	ServiceCIDRs() WithStatus[*networkingv1.ServiceCIDR, *networkingv1.ServiceCIDRList]
}

// Objects is a client for one kind of object. For a namespaced kind, it is bound to one namespace.
type Objects[T, L any] interface {
	Create(ctx context.Context, object T, options metav1.CreateOptions) (T, error)
	Update(ctx context.Context, object T, options metav1.UpdateOptions) (T, error)
	Delete(ctx context.Context, name string, options metav1.DeleteOptions) error
	Get(ctx context.Context, name string, options metav1.GetOptions) (T, error)
	List(ctx context.Context, options metav1.ListOptions) (L, error)
	Watch(ctx context.Context, options metav1.ListOptions) (watch.Interface, error)
	Patch(ctx context.Context, name string, kind types.PatchType, patch []byte, options metav1.PatchOptions, subresources ...string) (T, error)
}

// WithStatus is a client of objects whose status is a subresource.
type WithStatus[T, L any] interface {
	Objects[T, L]
	UpdateStatus(ctx context.Context, object T, options metav1.UpdateOptions) (T, error)
}

// Collection is a client of objects that support DeleteCollection.
type Collection[T, L any] interface {
	Objects[T, L]
	DeleteCollection(ctx context.Context, options metav1.DeleteOptions, which metav1.ListOptions) error
}

// Pods is a client of Pods.
type Pods interface {
	WithStatus[*corev1.Pod, *corev1.PodList]
	DeleteCollection(ctx context.Context, options metav1.DeleteOptions, which metav1.ListOptions) error
}

// sharedCodecs encodes and decodes the objects of the four API groups. It is built on first use, so that importing the package costs nothing.
var sharedCodecs = sync.OnceValue(func() (c struct {
	scheme     *runtime.Scheme
	objects    runtime.NegotiatedSerializer
	parameters runtime.ParameterCodec
}) {
	c.scheme = runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{appsv1.AddToScheme, corev1.AddToScheme, discoveryv1.AddToScheme, networkingv1.AddToScheme} {
		utilruntime.Must(add(c.scheme))
	}
	metav1.AddToGroupVersion(c.scheme, schema.GroupVersion{Version: "v1"})
	c.objects = rest.CodecFactoryForGeneratedClient(c.scheme, serializer.NewCodecFactory(c.scheme)).WithoutConversion()
	c.parameters = runtime.NewParameterCodec(c.scheme)
	return c
})

// Scheme returns the scheme of the apps, core, discovery and networking groups. It is shared, so callers must not modify it.
func Scheme() *runtime.Scheme { return sharedCodecs().scheme }

// New returns a client for the given configuration.
func New(config *rest.Config) (Interface, error) {
	config = rest.CopyConfig(config)
	if config.UserAgent == "" {
		config.UserAgent = rest.DefaultKubernetesUserAgent()
	}
	client, err := rest.HTTPClientFor(config) // built after UserAgent is set, because the transport adds that header
	if err != nil {
		return nil, err
	}
	return NewFor(config, client)
}

// NewFor is like New, but uses an existing HTTP client for transport and authentication.
func NewFor(config *rest.Config, client *http.Client) (Interface, error) {
	c := &clientset{}
	for _, group := range []struct {
		version schema.GroupVersion
		client  *rest.Interface
	}{
		{appsv1.SchemeGroupVersion, &c.apps.client}, {corev1.SchemeGroupVersion, &c.core.client},
		{discoveryv1.SchemeGroupVersion, &c.discovery.client}, {networkingv1.SchemeGroupVersion, &c.networking.client},
	} {
		groupConfig := rest.CopyConfig(config)
		groupConfig.GroupVersion, groupConfig.APIPath, groupConfig.NegotiatedSerializer = &group.version, "/apis", sharedCodecs().objects
		if group.version.Group == "" {
			groupConfig.APIPath = "/api"
		}
		restClient, err := rest.RESTClientForConfigAndClient(groupConfig, withJSONFallback(client))
		if err != nil {
			return nil, err
		}
		*group.client = restClient
	}
	return c, nil
}

type (
	clientset struct {
		apps       appsClient
		core       coreClient
		discovery  discoveryClient
		networking networkingClient
	}
	appsClient       struct{ client rest.Interface }
	coreClient       struct{ client rest.Interface }
	discoveryClient  struct{ client rest.Interface }
	networkingClient struct{ client rest.Interface }
)

func (c *clientset) AppsV1() AppsV1             { return c.apps }
func (c *clientset) CoreV1() CoreV1             { return c.core }
func (c *clientset) DiscoveryV1() DiscoveryV1   { return c.discovery }
func (c *clientset) NetworkingV1() NetworkingV1 { return c.networking }

func (c appsClient) DaemonSets(namespace string) Objects[*appsv1.DaemonSet, *appsv1.DaemonSetList] {
	return newTypedClient[appsv1.DaemonSet, appsv1.DaemonSetList](c.client, "daemonsets", namespace)
}

func (c appsClient) Deployments(namespace string) Objects[*appsv1.Deployment, *appsv1.DeploymentList] {
	return newTypedClient[appsv1.Deployment, appsv1.DeploymentList](c.client, "deployments", namespace)
}

func (c coreClient) RESTClient() rest.Interface { return c.client }

func (c coreClient) ConfigMaps(namespace string) Objects[*corev1.ConfigMap, *corev1.ConfigMapList] {
	return newTypedClient[corev1.ConfigMap, corev1.ConfigMapList](c.client, "configmaps", namespace)
}

func (c coreClient) Endpoints(namespace string) Collection[*corev1.Endpoints, *corev1.EndpointsList] {
	return newTypedClient[corev1.Endpoints, corev1.EndpointsList](c.client, "endpoints", namespace)
}

func (c coreClient) Namespaces() WithStatus[*corev1.Namespace, *corev1.NamespaceList] {
	return newTypedClient[corev1.Namespace, corev1.NamespaceList](c.client, "namespaces", "")
}

func (c coreClient) Nodes() WithStatus[*corev1.Node, *corev1.NodeList] {
	return newTypedClient[corev1.Node, corev1.NodeList](c.client, "nodes", "")
}

func (c coreClient) Pods(namespace string) Pods {
	return newTypedClient[corev1.Pod, corev1.PodList](c.client, "pods", namespace)
}

func (c coreClient) Services(namespace string) WithStatus[*corev1.Service, *corev1.ServiceList] {
	return newTypedClient[corev1.Service, corev1.ServiceList](c.client, "services", namespace)
}

func (c discoveryClient) EndpointSlices(namespace string) Collection[*discoveryv1.EndpointSlice, *discoveryv1.EndpointSliceList] {
	return newTypedClient[discoveryv1.EndpointSlice, discoveryv1.EndpointSliceList](c.client, "endpointslices", namespace)
}

func (c networkingClient) IPAddresses() Objects[*networkingv1.IPAddress, *networkingv1.IPAddressList] {
	return newTypedClient[networkingv1.IPAddress, networkingv1.IPAddressList](c.client, "ipaddresses", "")
}

func (c networkingClient) ServiceCIDRs() WithStatus[*networkingv1.ServiceCIDR, *networkingv1.ServiceCIDRList] {
	return newTypedClient[networkingv1.ServiceCIDR, networkingv1.ServiceCIDRList](c.client, "servicecidrs", "")
}

// newTypedClient returns the client for one resource, set up like the generated clients of client-go.
func newTypedClient[O, M any, T interface {
	*O
	runtime.Object
	metav1.Object
}, L interface {
	*M
	runtime.Object
}](client rest.Interface, resource, namespace string) *gentype.ClientWithList[T, L] {
	return gentype.NewClientWithList(resource, client, sharedCodecs().parameters, namespace,
		func() T { return new(O) }, func() L { return new(M) }, gentype.PrefersProtobuf[T]())
}
