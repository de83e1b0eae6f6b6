package reference

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/tier/podpool"
	"github.com/service-conformance/conformance/internal/tier/reference/absent"
	"github.com/service-conformance/conformance/internal/tier/reference/apiserver"
	"github.com/service-conformance/conformance/internal/tier/reference/dns"
	"github.com/service-conformance/conformance/internal/tier/reference/kubelet"
	"github.com/service-conformance/conformance/internal/tier/reference/proxy"
	"github.com/service-conformance/conformance/internal/tier/reference/variant"
	"github.com/service-conformance/conformance/internal/tier/reference/workload"
)

// world is the reference implementation's simulated cluster: a control plane with endpoint controllers, nodes with proxies,
// and pods. Nothing runs in the background. Each packet is routed when it is sent, using the API objects as they are at that moment.
type world struct {
	server           *apiserver.Server
	book             *book
	disabledFeatures absent.Set
	kubelet          *kubelet.Rules
	dns              *dns.Rules
	proxy            *proxy.Rules
	startTime        time.Time
	seed             uint64
	// dnsTTL is how long the DNS replicas cache their answers.
	dnsTTL   time.Duration
	variants variant.Set
	// hasSyncLag is true if changes reach the nodes that all checks share only after a simulated delay.
	hasSyncLag bool

	mu                  sync.Mutex
	random              *rand.Rand // draws the sync delays
	nodes               map[string]*host
	sharedNodes         []*host // the nodes that all checks use
	latestObjects       *proxy.Objects
	pods                map[candidate.PodName]*pod
	podsByAddress       map[netip.Addr]*pod
	usedNodeIndexes     map[int]bool
	externalAddressPool contract.ExternalAddresses
	idlePods            podpool.IdlePods[*pod]

	outsidePortCounter int // used to assign ports to backends outside the cluster

	balancers balancerController
}

// host is a simulated node with its proxy.
type host struct {
	*proxy.Node
	index         int
	lastPodNumber uint16 // the host part of the most recently assigned pod IP
}

// pod is a simulated running pod.
type pod struct {
	candidate.Pod
	host            *host
	killed          bool
	connectionEpoch int // incremented to break the pod's existing connections
	// environment holds the variables that the pod's process started with.
	environment []string
}

var sharedNodeZones = []string{"zone-a", "zone-a", "zone-b"}

func newWorld(server *apiserver.Server, o *Options) (*world, error) {
	w := &world{
		server: server, book: newConfiguredBook(o.Behaviors, o.Faults), disabledFeatures: o.Absent, startTime: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), seed: o.Seed, random: rand.New(rand.NewPCG(o.Seed, 2)), nodes: map[string]*host{},
		pods: map[candidate.PodName]*pod{}, podsByAddress: map[netip.Addr]*pod{}, usedNodeIndexes: map[int]bool{}, kubelet: kubelet.New(o.Faults), dns: dns.New(o.Faults), proxy: proxy.NewBehaving(o.Behaviors, o.Faults),
		balancers: balancerController{balancersByService: map[types.UID]*balancer{}},
	}
	server.ConnectPods(w.backendHTTPResponse)
	for i, zone := range sharedNodeZones {
		h, err := w.addNode(candidate.Node{Name: fmt.Sprintf("node-%d", i+1), Zone: zone}, false)
		if err != nil {
			return nil, err
		}
		h.Start(candidate.ProxyConfiguration{})
		w.sharedNodes = append(w.sharedNodes, h)
	}
	w.applyVariants(o.Variants)
	return w, nil
}

// Nodes and external hosts have the addresses 172.30.<subnet>.<number> and fd00:172:30::<subnet><number>, with the subnets below.
// Pods have 10.244.<node>.<number> and fd00:10:244:<node>::<number>. In IPv4, a pod number above 255 carries over into the second byte.
const (
	nodeSubnet          = 1
	secondaryNodeSubnet = 2
	externalSubnetBase  = 3 // an external host's subnet is this base plus the index of its gateway node
)

func hostIPsInSubnet(third, last int) []netip.Addr {
	v6 := netip.MustParseAddr("fd00:172:30::").As16()
	v6[14], v6[15] = byte(third), byte(last)
	return []netip.Addr{netip.AddrFrom4([4]byte{172, 30, byte(third), byte(last)}), netip.AddrFrom16(v6)}
}

func podAddresses(node int, number uint16) []netip.Addr {
	v6 := netip.MustParseAddr("fd00:10:244::").As16()
	binary.BigEndian.PutUint16(v6[6:], uint16(node))
	binary.BigEndian.PutUint16(v6[14:], number)
	return []netip.Addr{netip.AddrFrom4([4]byte{10, byte(244 + number>>8), byte(node), byte(number)}), netip.AddrFrom16(v6)}
}

// maxNodes is below 256 because a node's index is used as one byte of its IP addresses.
const maxNodes = 250

// routedCIDRs cover the addresses of all hosts and pods.
var routedCIDRs = []netip.Prefix{
	netip.MustParsePrefix("172.30.0.0/16"), netip.MustParsePrefix("fd00:172:30::/48"), netip.MustParsePrefix("10.244.0.0/14"), netip.MustParsePrefix("10.248.0.0/13"), netip.MustParsePrefix("fd00:10:244::/48"),
}

// hasRoute reports whether the network has a route to an address. Packets to a routed but unused address are dropped
// silently. Without a route, the sender gets an error.
func hasRoute(a netip.Addr) bool {
	return slices.ContainsFunc(routedCIDRs, func(p netip.Prefix) bool { return p.Contains(a) })
}

// addNode creates a node and its Node object, without starting its proxy.
func (w *world) addNode(as candidate.Node, own bool) (*host, error) {
	if w.nodes[as.Name] != nil {
		return nil, fmt.Errorf("node %q already exists", as.Name)
	}
	index := 1
	for w.usedNodeIndexes[index] {
		index++
	}
	if index > maxNodes {
		return nil, fmt.Errorf("the limit of %d nodes has been reached", maxNodes)
	}
	as.Addresses, as.SecondaryAddresses = hostIPsInSubnet(nodeSubnet, index), hostIPsInSubnet(secondaryNodeSubnet, index)
	h := &host{Node: w.proxy.NewNode(as, own), index: index}
	capacity := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("4"), corev1.ResourceMemory: resource.MustParse("8Gi")}
	object := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: as.Name, Labels: map[string]string{corev1.LabelHostname: as.Name, corev1.LabelTopologyZone: as.Zone}},
		Status: corev1.NodeStatus{
			Capacity: capacity, Allocatable: capacity, Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}},
		},
	}
	for _, a := range as.Addresses {
		object.Status.Addresses = append(object.Status.Addresses, corev1.NodeAddress{Type: corev1.NodeInternalIP, Address: a.String()})
	}
	if err := w.server.StoreNode(object); err != nil {
		return nil, err
	}
	w.nodes[as.Name], w.usedNodeIndexes[index] = h, true
	return h, nil
}

func (w *world) removeNode(h *host) error {
	delete(w.nodes, h.Name)
	delete(w.usedNodeIndexes, h.index)
	return w.server.RemoveNode(h.Name)
}

// currentObjects returns the objects that proxies should program. If any object has changed, it first runs the load balancer controller.
func (w *world) currentObjects() *proxy.Objects {
	if w.latestObjects != nil && w.latestObjects.Version == w.server.Version() {
		return w.latestObjects
	}
	version, services, slices := w.server.ProxySnapshot()
	for tries := 0; tries < 3 && w.syncBalancers(services); tries++ {
		version, services, slices = w.server.ProxySnapshot()
	}
	services, slices = proxy.Without(w.disabledFeatures, services, slices)
	w.latestObjects = w.proxy.NewObjects(version, services, slices, serviceCIDRsForProxy.In(w.book).Do(w.server))
	return w.latestObjects
}

// startPod starts a backend and creates its Pod object.
func (w *world) startPod(as candidate.Pod) (*pod, error) {
	h := w.nodes[as.Node]
	if h == nil {
		return nil, fmt.Errorf("node %q not found", as.Node)
	}
	if w.pods[as.PodName] != nil {
		return nil, fmt.Errorf("pod %s already exists", as.PodName)
	}
	workload.Pods.Add(1)
	if as.Outside {
		p := &pod{Pod: as, host: h}
		p.Addresses, p.Ports = hostIPsInSubnet(externalSubnetBase+h.index, candidate.OutsideBackend+1), slices.Clone(as.Ports)
		for i := range p.Ports {
			if p.Ports[i].Number == 0 {
				w.outsidePortCounter++
				p.Ports[i].Number = firstOutsidePort + w.outsidePortCounter%outsidePortRangeSize
			}
		}
		w.pods[as.PodName] = p
		return p, nil
	}
	_, services, _ := w.server.ProxySnapshot()
	p := &pod{Pod: as, host: h, environment: w.kubelet.Environment(&as, services)}
	if as.HostNetwork {
		p.Addresses = h.Addresses
	} else {
		h.lastPodNumber++
		p.Addresses = podAddresses(h.index, h.lastPodNumber)
	}
	if err := w.server.StorePod(w.podObject(p, !as.Unready)); err != nil {
		return nil, err
	}
	w.pods[as.PodName] = p
	if !as.HostNetwork {
		for _, a := range p.Addresses {
			w.podsByAddress[a] = p
		}
	}
	return p, nil
}

// The port range for backends outside the cluster that do not ask for a specific port.
const (
	firstOutsidePort     = 40000
	outsidePortRangeSize = 20000
)

// podObject returns the Pod object as a kubelet would report it.
func (w *world) podObject(p *pod, ready bool) *corev1.Pod {
	container := corev1.Container{Name: "backend", Image: "backend"}
	for _, name := range slices.Sorted(maps.Keys(p.Variables)) {
		container.Env = append(container.Env, corev1.EnvVar{Name: name, Value: p.Variables[name]})
	}
	for _, port := range p.Ports {
		container.Ports = append(container.Ports, corev1.ContainerPort{Name: port.Name, Protocol: port.Protocol, ContainerPort: int32(port.Number)})
	}
	o := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: p.Name, Namespace: p.Namespace, Labels: p.Labels},
		Spec: corev1.PodSpec{
			NodeName: p.host.Name, Containers: []corev1.Container{container}, HostNetwork: p.HostNetwork, Hostname: p.Hostname, Subdomain: p.Subdomain,
			EnableServiceLinks: new(!p.WithoutServiceLinks),
		},
		Status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: readyConditions(ready), PodIP: p.Addresses[0].String()},
	}
	for _, a := range p.Addresses {
		o.Status.PodIPs = append(o.Status.PodIPs, corev1.PodIP{IP: a.String()})
	}
	return o
}

func readyConditions(ready bool) []corev1.PodCondition {
	status := corev1.ConditionFalse
	if ready {
		status = corev1.ConditionTrue
	}
	return []corev1.PodCondition{{Type: corev1.ContainersReady, Status: status}, {Type: corev1.PodReady, Status: status}}
}

func (w *world) changePod(p *pod, change func(*corev1.Pod)) error {
	stored := w.server.Pod(p.Namespace, p.Name)
	if stored == nil {
		return errors.New("somebody has deleted the Pod object")
	}
	o := stored.DeepCopy()
	change(o)
	return w.server.StorePod(o)
}

func (w *world) removePod(p *pod) error {
	p.killed = true
	p.connectionEpoch++
	delete(w.pods, p.PodName)
	for _, a := range p.Addresses {
		if w.podsByAddress[a] == p {
			delete(w.podsByAddress, a)
		}
	}
	return w.server.RemovePod(p.Namespace, p.Name)
}

// backendAt returns the pod that listens on an address and port, or nil. The bool reports whether any pod or node has the address.
func (w *world) backendAt(to netip.AddrPort, protocol corev1.Protocol) (backend *pod, exists bool) {
	answers := func(p *pod) bool {
		if p.killed {
			return false
		}
		return slices.ContainsFunc(p.Ports, func(port candidate.PodPort) bool { return port.Number == int(to.Port()) && port.Protocol == protocol })
	}
	if p := w.podsByAddress[to.Addr()]; p != nil {
		if answers(p) {
			return p, true
		}
		return nil, true
	}
	h := w.nodeWithAddress(to.Addr())
	for _, p := range w.pods {
		if p.Outside && slices.Contains(p.Addresses, to.Addr()) && answers(p) {
			return p, true
		}
	}
	if h == nil {
		return nil, false
	}
	for _, p := range w.pods {
		if p.HostNetwork && p.host == h && answers(p) {
			return p, true
		}
	}
	return nil, true
}

// nodeWithAddress returns the node that has the given primary or secondary address, or nil.
func (w *world) nodeWithAddress(a netip.Addr) *host {
	for _, h := range w.nodes {
		if slices.Contains(h.Addresses, a) {
			return h
		}
		if slices.Contains(h.SecondaryAddresses, a) {
			return h
		}
	}
	return nil
}
