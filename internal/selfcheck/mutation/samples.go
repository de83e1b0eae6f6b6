package mutation

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
)

// What the samples assume about the proxy that gets them.
const (
	SampleNode = "node-0"
	SampleZone = "zone-0"
)

const (
	sampleCount   = 1000
	sampleChanges = 6
	sampleService = "sample"
)

// lifecycle is a list of steps, each with the events that lead to the next state.
type lifecycle [][]event

// samples holds the lifecycles, each of which is drawn when it is first needed. A test fails if a mutation alters none of them.
var samples = drawSamples(false)

func drawSamples(rich bool) (lazy []func() lifecycle) {
	for seed := range uint64(sampleCount) {
		lazy = append(lazy, sync.OnceValue(sampler{rand.New(rand.NewPCG(seed, 0)), rich}.lifecycle))
	}
	return lazy
}

type sampler struct {
	*rand.Rand
	rich bool // see richSamples
}

func (r sampler) oneIn(n int) bool { return r.IntN(n) == 0 }

func pick[T any](r sampler, values ...T) T { return values[r.IntN(len(values))] }

// some returns different numbers below 6 in random order, at times more than any list is cut to.
func (r sampler) some() []int { return r.Perm(6)[:pick(r, 1, 2, 2, 3, 5)] }

// address returns an address in one of several networks.
func address(family corev1.IPFamily, network, host int) string {
	if family == corev1.IPv6Protocol {
		return fmt.Sprintf("fd00:%d::%d", network, host+1)
	}
	return fmt.Sprintf("10.%d.0.%d", network, host+1)
}

// lifecycle draws a Service and its EndpointSlices that are created, changed several times, deleted in either order, and created again.
func (r sampler) lifecycle() lifecycle {
	l := lifecycle{r.step(watch.Added, "first")}
	for range sampleChanges {
		l = append(l, r.step(watch.Modified, "first"))
	}
	deletions := slices.Clone(l[len(l)-1])
	for i := range deletions {
		deletions[i].Type = watch.Deleted
	}
	if r.oneIn(2) {
		l = append(l, deletions[:1], deletions[1:])
	} else {
		l = append(l, deletions[1:], deletions[:1])
	}
	return append(l, r.step(watch.Added, "second"))
}

// objects draws a Service, and then its EndpointSlices.
func (r sampler) objects() []metav1.Object {
	if r.rich {
		return r.richObjects()
	}
	s := r.service()
	return []metav1.Object{s, r.slice(s, corev1.IPv4Protocol), r.slice(s, corev1.IPv6Protocol)}
}

func (r sampler) step(t watch.EventType, generation string) (events []event) {
	for _, typed := range r.objects() {
		typed.SetNamespace(sampleService)
		typed.SetUID(types.UID(generation + "-" + typed.GetName()))
		e := event{Type: t}
		text, _ := json.Marshal(typed) // API types always encode and decode
		_ = json.Unmarshal(text, &e.Object)
		events = append(events, e)
	}
	return events
}

func (r sampler) service() *corev1.Service {
	s := &corev1.Service{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: service}, ObjectMeta: metav1.ObjectMeta{Name: sampleService}}
	if r.oneIn(5) {
		s.Labels = map[string]string{mapKeys["Service metadata.labels"][0]: "other"}
	}
	spec := &s.Spec
	spec.Type, spec.SessionAffinity = corev1.ServiceTypeLoadBalancer, corev1.ServiceAffinityNone
	if r.oneIn(3) {
		spec.Type = pick(r, corev1.ServiceTypeClusterIP, corev1.ServiceTypeNodePort, corev1.ServiceTypeExternalName)
	}
	balanced := spec.Type == corev1.ServiceTypeLoadBalancer
	nodePorts := spec.Type == corev1.ServiceTypeNodePort || balanced && !r.oneIn(4)
	for _, i := range r.some() {
		port := corev1.ServicePort{Name: fmt.Sprint("port-", i), Port: int32(80 + i + pick(r, 0, 10)), Protocol: pick(r, corev1.ProtocolTCP, corev1.ProtocolUDP)}
		if nodePorts {
			port.NodePort = 30000 + port.Port
		}
		spec.Ports = append(spec.Ports, port)
	}
	if spec.Type == corev1.ServiceTypeExternalName {
		spec.ExternalName = "example.com"
		return s
	}
	v4, v6 := corev1.IPv4Protocol, corev1.IPv6Protocol
	spec.IPFamilies = pick(r, []corev1.IPFamily{v4}, []corev1.IPFamily{v6}, []corev1.IPFamily{v4, v6}, []corev1.IPFamily{v6, v4})
	for _, family := range spec.IPFamilies {
		spec.ClusterIPs = append(spec.ClusterIPs, address(family, 96, 0))
	}
	spec.ClusterIP = spec.ClusterIPs[0]
	if r.oneIn(2) {
		for _, i := range r.some() {
			spec.ExternalIPs = append(spec.ExternalIPs, address(pick(r, spec.IPFamilies...), 2, i))
		}
	}
	if r.oneIn(2) {
		spec.SessionAffinity = corev1.ServiceAffinityClientIP
		timeout := pick(r, corev1.DefaultClientIPServiceAffinitySeconds, 5, 60)
		spec.SessionAffinityConfig = &corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: &timeout}}
	}
	spec.InternalTrafficPolicy = new(pick(r, corev1.ServiceInternalTrafficPolicyCluster, corev1.ServiceInternalTrafficPolicyLocal))
	if spec.Type != corev1.ServiceTypeClusterIP || spec.ExternalIPs != nil {
		spec.ExternalTrafficPolicy = pick(r, corev1.ServiceExternalTrafficPolicyCluster, corev1.ServiceExternalTrafficPolicyLocal)
	}
	if balanced {
		r.balance(s)
	}
	return s
}

// balance draws the fields that only a LoadBalancer Service has.
func (r sampler) balance(s *corev1.Service) {
	if s.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal {
		s.Spec.HealthCheckNodePort = 32000 // the API does not let it change
	}
	if r.oneIn(2) {
		for _, i := range r.some() {
			family, bits := pick(r, s.Spec.IPFamilies...), "/32"
			if family == corev1.IPv6Protocol {
				bits = "/128"
			}
			s.Spec.LoadBalancerSourceRanges = append(s.Spec.LoadBalancerSourceRanges, address(family, 3, i)+bits)
		}
	}
	for _, i := range r.some() {
		s.Status.LoadBalancer.Ingress = append(s.Status.LoadBalancer.Ingress, corev1.LoadBalancerIngress{
			IP:     address(pick(r, s.Spec.IPFamilies...), 4, i),
			IPMode: new(pick(r, corev1.LoadBalancerIPModeVIP, corev1.LoadBalancerIPModeVIP, corev1.LoadBalancerIPModeProxy)),
		})
	}
}

// slice draws an EndpointSlice as a user may write it, which allows more than the controller produces.
func (r sampler) slice(s *corev1.Service, family corev1.IPFamily) *discoveryv1.EndpointSlice {
	slice := &discoveryv1.EndpointSlice{
		TypeMeta: metav1.TypeMeta{APIVersion: discoveryv1.SchemeGroupVersion.String(), Kind: endpointSlice},
		ObjectMeta: metav1.ObjectMeta{
			Name:        strings.ToLower(string(family)),
			Labels:      map[string]string{discoveryv1.LabelServiceName: s.Name},
			Annotations: map[string]string{corev1.EndpointsLastChangeTriggerTime: fmt.Sprintf("2020-01-01T00:00:%02dZ", r.IntN(60))},
		},
		AddressType: discoveryv1.AddressType(family),
	}
	if r.oneIn(16) {
		slice.Labels[discoveryv1.LabelServiceName] = "other"
	}
	if r.oneIn(8) {
		slice.Labels[corev1.IsHeadlessService] = ""
	}
	for _, p := range s.Spec.Ports {
		slice.Ports = append(slice.Ports, discoveryv1.EndpointPort{Name: &p.Name, Protocol: &p.Protocol, Port: new(8000 + p.Port)})
	}
	// These hold for the whole slice, because hints and terminating endpoints matter only if all endpoints agree.
	readyIn4, zoneHints, nodeHints := pick(r, 0, 2, 3, 4), r.oneIn(2), r.oneIn(2)
	hosts := r.some()
	if r.oneIn(3) {
		hosts = append(hosts, hosts[0]) // a new pod can get the address of one that is still listed
	}
	for _, host := range hosts {
		e := discoveryv1.Endpoint{
			NodeName:   pick(r, new(SampleNode), new(SampleNode), new("node-1"), nil),
			Conditions: discoveryv1.EndpointConditions{Ready: new(r.IntN(4) < readyIn4), Serving: new(!r.oneIn(3)), Terminating: new(r.oneIn(2))},
			Hints:      &discoveryv1.EndpointHints{},
		}
		for i := range host + 1 {
			e.Addresses = append(e.Addresses, address(family, 10+i, host))
		}
		if zoneHints {
			for _, i := range r.some() {
				e.Hints.ForZones = append(e.Hints.ForZones, discoveryv1.ForZone{Name: fmt.Sprint("zone-", i)})
			}
		}
		if nodeHints {
			for _, i := range r.some() {
				e.Hints.ForNodes = append(e.Hints.ForNodes, discoveryv1.ForNode{Name: fmt.Sprint("node-", i)})
			}
		}
		slice.Endpoints = append(slice.Endpoints, e)
	}
	return slice
}
