package recap

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Model computes the Cluster of a growing history, and follows each event only once. The zero value is ready, and safe for concurrent use.
type Model struct {
	mu       sync.Mutex
	cluster  *Cluster
	followed int // the serial number of the last event
}

// At calls f with the cluster at the end of h. That of a check without traffic is empty.
func (m *Model) At(h history.History, f func(*Cluster)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cluster == nil {
		m.cluster = newCluster()
	}
	for _, e := range h.After(m.followed) {
		switch what := e.What.(type) {
		case history.Pod:
			m.cluster.followPod(what.Action, what.Pod)
		case *history.Request:
			if h.Traffic {
				m.cluster.follow(what)
			}
		}
		m.followed = e.Serial
	}
	f(m.cluster)
}

// Reset prepares m for a history that has been restarted.
func (m *Model) Reset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cluster, m.followed = nil, 0
}

// Cluster has the Services and endpoints of a check, for the text of a failure and the facts of each probe.
type Cluster struct {
	services              map[types.NamespacedName]*trackedService
	owners                map[serviceAddress]addressOwner
	serviceByEndpointList map[string]*trackedService
	pods                  map[candidate.PodName]*endpoint
	// startedPods includes the removed ones, oldest first.
	startedPods []*endpoint
	// objects are the Services, EndpointSlices and Endpoints that the check wrote, in the order of their last write.
	objects []*object
}

// object is the last known version of an object, in JSON.
type object struct {
	kind, namespace, name string
	data                  []byte
	deleted               bool
}

// serviceAddress is an address of a Service. For a node port, ip is empty. For a cluster IP, port and protocol are zero.
type serviceAddress struct {
	ip       string
	port     int32
	protocol corev1.Protocol
}

// addressOwner is the Service that currently has an address, or that had the address most recently.
type addressOwner struct {
	*trackedService
	addressKind string
	// previous is the Service that had the address before, or nil.
	previous *trackedService
}

type trackedService struct {
	corev1.Service
	endpointLists                                 map[string][]endpoint
	deleted, recreated, updated, endpointsChanged bool
}

type endpoint struct {
	candidate.Pod
	terminating, hasHints bool
	// state is how the check ended the pod, in words.
	state string
}

func newCluster() *Cluster {
	return &Cluster{
		services: map[types.NamespacedName]*trackedService{}, owners: map[serviceAddress]addressOwner{},
		serviceByEndpointList: map[string]*trackedService{}, pods: map[candidate.PodName]*endpoint{},
	}
}

func (c *Cluster) serviceNamed(namespace, name string) *trackedService {
	key := types.NamespacedName{Namespace: namespace, Name: name}
	if c.services[key] == nil {
		c.services[key] = &trackedService{endpointLists: map[string][]endpoint{}}
	}
	return c.services[key]
}

// follow records an accepted write, or a read of a Service, which shows what other clients have written. If r writes one of
// c.objects, it returns the versions before and after.
func (c *Cluster) follow(r *history.Request) (before, after *object) {
	if !r.Accepted() || !r.Writes() && (r.Method != http.MethodGet || !strings.Contains(r.Target, "/services/")) {
		return nil, nil
	}
	r.Decode()
	kind, namespace, name := objectOf(r)
	var stored struct {
		metav1.ObjectMeta `json:"metadata"`
		Endpoints         []discoveryv1.Endpoint
		Subsets           []corev1.EndpointSubset
	}
	_ = json.Unmarshal(r.Response, &stored) // a deletion need not return the object
	gone := (r.Method == http.MethodDelete || stored.DeletionTimestamp != nil) && len(stored.Finalizers) == 0
	if (kind == "Service" || kind == "EndpointSlice" || kind == "Endpoints") && (r.Writes() || stored.Name == name) {
		before, after = c.storeObject(&object{kind, namespace, name, r.Response, gone}, r.Writes())
	}
	switch kind {
	case "Service":
		var now corev1.Service
		if s := c.serviceNamed(namespace, name); gone {
			s.deleted = true
		} else if json.Unmarshal(r.Response, &now) == nil && now.Name == name {
			c.storeService(s, &now)
		}
	case "Pod":
		if p := c.pods[candidate.PodName{Namespace: namespace, Name: name}]; p != nil && stored.Name != "" {
			c.recordPodChange(p)
			p.Labels = stored.Labels
			c.recordPodChange(p)
		}
	case "EndpointSlice", "Endpoints":
		key := kind + "/" + namespace + "/" + name
		if kind == "EndpointSlice" {
			name = stored.Labels[discoveryv1.LabelServiceName]
		}
		if was := c.serviceByEndpointList[key]; was != nil {
			was.endpointsChanged = true
			delete(was.endpointLists, key)
		}
		if !gone {
			c.serviceByEndpointList[key] = c.serviceNamed(namespace, name)
			c.serviceByEndpointList[key].endpointLists[key] = parseEndpoints(stored.Endpoints, stored.Subsets)
		}
	}
	return before, after
}

func (c *Cluster) storeObject(now *object, written bool) (before, after *object) {
	before = &object{deleted: true}
	i := slices.IndexFunc(c.objects, func(o *object) bool { return o.kind == now.kind && o.namespace == now.namespace && o.name == now.name })
	if i >= 0 {
		before = c.objects[i]
	}
	if !written {
		before.data = now.data
		return nil, nil
	}
	if now.deleted {
		now.data = before.data
	}
	c.objects = append(slices.DeleteFunc(c.objects, func(o *object) bool { return o == before }), now)
	return before, now
}

func (c *Cluster) storeService(s *trackedService, now *corev1.Service) {
	s.updated = s.updated || s.Name != "" && !s.deleted && (!reflect.DeepEqual(s.Spec, now.Spec) || !labels.Equals(s.Labels, now.Labels))
	s.Service, s.recreated, s.deleted = *now, s.recreated || s.deleted, false
	for _, p := range now.Spec.Ports {
		c.setOwner(serviceAddress{"", p.NodePort, p.Protocol}, s, "nodePort")
		for _, ip := range now.Spec.ExternalIPs {
			c.setOwner(serviceAddress{ip, p.Port, p.Protocol}, s, "externalIP")
		}
		for _, in := range now.Status.LoadBalancer.Ingress {
			c.setOwner(serviceAddress{cmp.Or(in.IP, in.Hostname), p.Port, p.Protocol}, s, "loadBalancerIP")
		}
	}
	for _, ip := range now.Spec.ClusterIPs {
		c.setOwner(serviceAddress{ip: ip}, s, "clusterIP")
	}
	c.setOwner(serviceAddress{"", now.Spec.HealthCheckNodePort, corev1.ProtocolTCP}, s, "healthCheckNodePort")
}

func (c *Cluster) setOwner(a serviceAddress, s *trackedService, kind string) {
	o := c.owners[a]
	if o.trackedService != s {
		o.previous = o.trackedService
	}
	c.owners[a] = addressOwner{s, kind, o.previous}
}

// ownerOf returns the Service that has, or last had, an address. toKind is the kind of its verdict.Place.
func (c *Cluster) ownerOf(to netip.AddrPort, protocol corev1.Protocol, toKind string) addressOwner {
	ip, port := to.Addr().String(), int32(to.Port())
	o := cmp.Or(c.owners[serviceAddress{ip, port, protocol}], c.owners[serviceAddress{ip: ip}])
	if toKind == verdict.ToNodePort || toKind == verdict.ToNode {
		o = cmp.Or(o, c.owners[serviceAddress{"", port, protocol}])
	}
	return o
}

func parseEndpoints(endpoints []discoveryv1.Endpoint, subsets []corev1.EndpointSubset) (all []endpoint) {
	add := func(ip string, node *string, unready, terminating, hasHints bool) {
		if a, err := netip.ParseAddr(ip); err == nil {
			all = append(all, endpoint{candidate.Pod{Addresses: []netip.Addr{a}, Node: *cmp.Or(node, new("")), Unready: unready}, terminating, hasHints, ""})
		}
	}
	for _, e := range endpoints {
		ready, terminating := e.Conditions.Ready, *cmp.Or(e.Conditions.Terminating, new(false))
		if terminating {
			ready = e.Conditions.Serving
		}
		add(cmp.Or(e.Addresses...), e.NodeName, ready != nil && !*ready, terminating, e.Hints != nil)
	}
	for _, subset := range subsets {
		for i, a := range slices.Concat(subset.Addresses, subset.NotReadyAddresses) {
			add(a.IP, a.NodeName, i >= len(subset.Addresses), false, false)
		}
	}
	return all
}

// followPod records what the check did to a pod, and returns its state.
func (c *Cluster) followPod(action transcript.Action, pod candidate.Pod) *endpoint {
	p := c.pods[pod.PodName]
	if p == nil {
		p = &endpoint{Pod: pod}
		c.pods[pod.PodName], c.startedPods = p, append(c.startedPods, p)
	}
	switch action {
	case transcript.Start:
		*p = endpoint{Pod: pod}
	case transcript.Ready, transcript.Unready:
		p.Unready = action == transcript.Unready
	case transcript.Terminate:
		p.terminating, p.state = true, "terminating"
	case transcript.Kill:
		p.state = "dead without the API server knowing"
	case transcript.Remove:
		p.state = "deleted"
		delete(c.pods, pod.PodName)
	}
	c.recordPodChange(p)
	return p
}

// recordPodChange notes that the endpoints of each Service that selects pod p have changed.
func (c *Cluster) recordPodChange(p *endpoint) {
	for _, s := range c.services {
		if s.selects(p) {
			s.endpointsChanged = true
		}
	}
}

func (s *trackedService) selects(p *endpoint) bool {
	return len(s.Spec.Selector) > 0 && p.Namespace == s.Namespace && labels.ValidatedSetSelector(s.Spec.Selector).Matches(labels.Set(p.Labels))
}

// endpointsOf returns the endpoints of s in one IP family, and the number of EndpointSlices and Endpoints objects that list any of them.
func (c *Cluster) endpointsOf(s *trackedService, sameFamilyAs netip.Addr) (all []endpoint, lists int) {
	for _, list := range s.endpointLists {
		before := len(all)
		for _, e := range list {
			if e.Addresses[0].Is4() == sameFamilyAs.Is4() {
				all = append(all, e)
			}
		}
		lists += min(1, len(all)-before)
	}
	for _, p := range c.pods {
		if e := *p; s.selects(p) {
			e.Unready = e.Unready && !s.Spec.PublishNotReadyAddresses
			all = append(all, e)
		}
	}
	return all, lists
}
