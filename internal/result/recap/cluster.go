package recap

import (
	"cmp"
	"encoding/json"
	"math"
	"net/http"
	"net/netip"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// Cluster tracks the Services and endpoints of a check, to find those that a traffic case is about. Unlike a Log, it is
// updated while the check runs.
type Cluster struct {
	services map[types.NamespacedName]*service
	owners   map[address]owner
	// serviceByList maps each EndpointSlice and Endpoints object to its Service.
	serviceByList map[string]*service
	pods          map[candidate.PodName]*endpoint
}

// address is where a Service is reached. A node port has no IP, and a cluster IP also has an entry without a port.
type address struct {
	ip       string
	port     int32
	protocol corev1.Protocol
}

// owner is the Service that has an address, or had it last.
type owner struct {
	*service
	kind string
	// previous is the Service that had the address before, or nil.
	previous *service
}

type service struct {
	corev1.Service
	lists                                         map[string][]endpoint
	deleted, recreated, updated, endpointsChanged bool
	// fields holds the settings of the current object, and history the settings that record how it was changed.
	fields, history bug.Settings
	// probed is set once the Service has been probed. After that, a new EndpointSlice counts as a change.
	probed bool
}

type endpoint struct {
	candidate.Pod
	terminating, hinted bool
	details             bug.Settings
	// ports are those of its EndpointSlice.
	ports []discoveryv1.EndpointPort
}

// NewCluster returns a cluster without objects.
func NewCluster() *Cluster {
	return &Cluster{map[types.NamespacedName]*service{}, map[address]owner{}, map[string]*service{}, map[candidate.PodName]*endpoint{}}
}

func (c *Cluster) service(namespace, name string) *service {
	key := types.NamespacedName{Namespace: namespace, Name: name}
	if c.services[key] == nil {
		c.services[key] = &service{lists: map[string][]endpoint{}}
	}
	return c.services[key]
}

// Follow records an accepted write, or a read of a Service.
func (c *Cluster) Follow(r Request) {
	kind, namespace, name := r.Object()
	var stored struct {
		metav1.ObjectMeta `json:"metadata"`
		Endpoints         []discoveryv1.Endpoint
		Ports             []discoveryv1.EndpointPort
		Subsets           []corev1.EndpointSubset
	}
	_ = json.Unmarshal(r.Response, &stored) // a deletion need not return the object
	gone := (r.Method == http.MethodDelete || stored.DeletionTimestamp != nil) && len(stored.Finalizers) == 0
	switch kind {
	case "Service":
		var now corev1.Service
		if s := c.service(namespace, name); gone {
			s.deleted, s.probed = true, false
		} else if json.Unmarshal(r.Response, &now) == nil && now.Name == name {
			c.store(s, &now)
			var sent struct{ Spec corev1.ServiceSpec }
			if r.Method == http.MethodPost && json.Unmarshal(r.Body, &sent) == nil {
				s.history.Add(requested(&sent.Spec))
			}
		}
	case "Pod":
		if p := c.pods[candidate.PodName{Namespace: namespace, Name: name}]; p != nil && stored.Name != "" {
			c.recordPodChange(p, "endpointRemoved")
			p.Labels = stored.Labels
			c.recordPodChange(p, "endpointAdded")
		}
	case "EndpointSlice", "Endpoints":
		key := kind + "/" + namespace + "/" + name
		if kind == "EndpointSlice" {
			name = stored.Labels[discoveryv1.LabelServiceName]
		}
		var before []endpoint
		was := c.serviceByList[key]
		if was != nil {
			before, was.endpointsChanged = was.lists[key], true
			delete(was.lists, key)
		}
		if !gone {
			c.serviceByList[key] = c.service(namespace, name)
			c.serviceByList[key].lists[key] = listed(stored.Endpoints, stored.Ports, stored.Subsets)
			c.serviceByList[key].history.Flag("endpointAdded", was != c.serviceByList[key] && c.serviceByList[key].probed)
		}
		if was != nil {
			was.history.Add(changedEndpoints(before, was.lists[key]))
		}
	}
}

func (c *Cluster) store(s *service, now *corev1.Service) {
	s.updated = s.updated || s.Name != "" && !s.deleted && (!reflect.DeepEqual(s.Spec, now.Spec) || !labels.Equals(s.Labels, now.Labels))
	if s.Name != "" && !s.deleted {
		s.history.Add(changedFields(&s.Service, now))
	}
	s.fields = ServiceSettings(now)
	s.fields.Add(serviceDetails(now))
	s.Service, s.recreated, s.deleted = *now, s.recreated || s.deleted, false
	for _, p := range now.Spec.Ports {
		c.claim(address{"", p.NodePort, p.Protocol}, s, "nodePort")
		for _, ip := range now.Spec.ExternalIPs {
			c.claim(address{ip, p.Port, p.Protocol}, s, "externalIP")
		}
		for _, in := range now.Status.LoadBalancer.Ingress {
			c.claim(address{cmp.Or(in.IP, in.Hostname), p.Port, p.Protocol}, s, "loadBalancerIP")
		}
	}
	for _, ip := range now.Spec.ClusterIPs {
		c.claim(address{ip: ip}, s, "clusterIP")
	}
	c.claim(address{"", now.Spec.HealthCheckNodePort, corev1.ProtocolTCP}, s, "healthCheckNodePort")
}

func (c *Cluster) claim(a address, s *service, kind string) {
	o := c.owners[a]
	if o.service != s {
		o.previous = o.service
	}
	c.owners[a] = owner{s, kind, o.previous}
}

func listed(endpoints []discoveryv1.Endpoint, ports []discoveryv1.EndpointPort, subsets []corev1.EndpointSubset) (all []endpoint) {
	add := func(ip string, node *string, unready, terminating, hinted bool, details bug.Settings) {
		if a, err := netip.ParseAddr(ip); err == nil {
			all = append(all, endpoint{candidate.Pod{Addresses: []netip.Addr{a}, Node: *cmp.Or(node, new("")), Unready: unready}, terminating, hinted, details, ports})
		}
	}
	for _, e := range endpoints {
		ready, terminating := e.Conditions.Ready, *cmp.Or(e.Conditions.Terminating, new(false))
		if terminating {
			ready = e.Conditions.Serving
		}
		details := endpointDetails(&e)
		details.Flag("slicePorts", len(ports) > 1)
		details.Flag("highTargetPort", slices.ContainsFunc(ports, func(p discoveryv1.EndpointPort) bool { return p.Port != nil && *p.Port > math.MaxInt16 }))
		add(cmp.Or(e.Addresses...), e.NodeName, ready != nil && !*ready, terminating, e.Hints != nil, details)
	}
	for _, subset := range subsets {
		for i, a := range slices.Concat(subset.Addresses, subset.NotReadyAddresses) {
			add(a.IP, a.NodeName, i >= len(subset.Addresses), false, false, "mirrored=true")
		}
	}
	return all
}

// FollowPod records what the check did to a pod.
func (c *Cluster) FollowPod(action transcript.Action, pod candidate.Pod) {
	p := cmp.Or(c.pods[pod.PodName], &endpoint{Pod: pod})
	change := "readinessChanged"
	c.pods[pod.PodName] = p
	switch action {
	case transcript.Start:
		*p, change = endpoint{Pod: pod}, "endpointAdded"
	case transcript.Ready, transcript.Unready:
		p.Unready = action == transcript.Unready
	case transcript.Terminate:
		p.terminating = true
	case transcript.Remove:
		delete(c.pods, pod.PodName)
		change = "endpointRemoved"
	}
	c.recordPodChange(p, change)
}

// recordPodChange records a change of a Pod in the Services that select it.
func (c *Cluster) recordPodChange(p *endpoint, change string) {
	for _, s := range c.services {
		if s.selects(p) {
			s.endpointsChanged = true
			s.history.Flag(change, true)
		}
	}
}

func (s *service) selects(p *endpoint) bool {
	return len(s.Spec.Selector) > 0 && p.Namespace == s.Namespace && labels.ValidatedSetSelector(s.Spec.Selector).Matches(labels.Set(p.Labels))
}

// endpointsOf returns a Service's endpoints in the IP family of an address, and the number of objects that list any.
func (c *Cluster) endpointsOf(s *service, sameFamilyAs netip.Addr) (all []endpoint, lists int) {
	for _, list := range s.lists {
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
