package proxy

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// Addresses of the fixture: a Service "web" with every kind of address, node n1 in zone z1, and internal and external clients.
const (
	clusterIP      = "10.96.0.10"
	externalIP     = "198.51.100.1"
	loadBalancerIP = "198.51.100.2"
	nodeIP         = "172.30.1.1"
	secondaryIP    = "172.30.2.1"
	podIP          = "10.244.1.9"
	outsideIP      = "203.0.113.7"
	nodePort       = 30080
)

var testStartTime = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func webService(change func(*corev1.Service)) *corev1.Service {
	s := &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web", UID: types.UID("web")},
		Spec: corev1.ServiceSpec{
			Type: corev1.ServiceTypeLoadBalancer, ClusterIP: clusterIP, ClusterIPs: []string{clusterIP}, ExternalIPs: []string{externalIP},
			ExternalTrafficPolicy: corev1.ServiceExternalTrafficPolicyCluster,
			Ports:                 []corev1.ServicePort{{Name: "http", Protocol: corev1.ProtocolTCP, Port: 80, NodePort: nodePort}},
		},
		Status: corev1.ServiceStatus{LoadBalancer: corev1.LoadBalancerStatus{Ingress: []corev1.LoadBalancerIngress{{IP: loadBalancerIP}}}},
	}
	if change != nil {
		change(s)
	}
	return s
}

func setBothPoliciesLocal(s *corev1.Service) {
	s.Spec.InternalTrafficPolicy = new(corev1.ServiceInternalTrafficPolicyLocal)
	s.Spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyLocal
}

// The conditions that an endpoint can be in.
const (
	ready                 = "ready"
	unready               = "unready"
	terminating           = "terminating" // terminating and still serving
	terminatingNotServing = "finished"
)

// endpoint returns an endpoint at 10.244.0.<number>. If node is "", its nodeName is unset.
func endpoint(number int, node, state string) discoveryv1.Endpoint {
	e := discoveryv1.Endpoint{
		Addresses: []string{fmt.Sprintf("10.244.0.%d", number)},
		Conditions: discoveryv1.EndpointConditions{
			Ready: new(state == ready), Serving: new(state == ready || state == terminating), Terminating: new(state == terminating || state == terminatingNotServing),
		},
	}
	if node != "" {
		e.NodeName = &node
	}
	return e
}

func withZoneHints(e discoveryv1.Endpoint, zones ...string) discoveryv1.Endpoint {
	if e.Hints == nil {
		e.Hints = &discoveryv1.EndpointHints{}
	}
	for _, z := range zones {
		e.Hints.ForZones = append(e.Hints.ForZones, discoveryv1.ForZone{Name: z})
	}
	return e
}

func withNodeHints(e discoveryv1.Endpoint, nodes ...string) discoveryv1.Endpoint {
	if e.Hints == nil {
		e.Hints = &discoveryv1.EndpointHints{}
	}
	for _, n := range nodes {
		e.Hints.ForNodes = append(e.Hints.ForNodes, discoveryv1.ForNode{Name: n})
	}
	return e
}

// webSlice returns an EndpointSlice of the Service "web", with the port http on 8080.
func webSlice(endpoints ...discoveryv1.Endpoint) *discoveryv1.EndpointSlice {
	return &discoveryv1.EndpointSlice{
		ObjectMeta:  metav1.ObjectMeta{Namespace: "default", Name: "web-1", Labels: map[string]string{discoveryv1.LabelServiceName: "web"}},
		AddressType: discoveryv1.AddressTypeIPv4,
		Ports:       []discoveryv1.EndpointPort{{Name: new("http"), Protocol: new(corev1.ProtocolTCP), Port: new(int32(8080))}},
		Endpoints:   endpoints,
	}
}

// newProgrammedNode returns a node whose proxy has programmed the given objects.
func newProgrammedNode(config candidate.ProxyConfiguration, s *corev1.Service, of ...*discoveryv1.EndpointSlice) *Node {
	rules := New(fault.Set{})
	n := rules.NewNode(candidate.Node{
		Name: "n1", Zone: "z1", Addresses: parseAddresses(nodeIP, "fd00:172:30::101"), SecondaryAddresses: parseAddresses(secondaryIP),
	}, true)
	n.Start(config)
	n.Advance(testStartTime, rules.NewObjects(1, []*corev1.Service{s}, of, []netip.Prefix{netip.MustParsePrefix("10.96.0.0/16")}))
	return n
}

func parseAddresses(texts ...string) (out []netip.Addr) {
	for _, text := range texts {
		out = append(out, netip.MustParseAddr(text))
	}
	return out
}

// packet returns a TCP packet from a client. The destination port defaults to 80.
func packet(from, to string) *Packet {
	if !strings.Contains(to, ":") {
		to += ":80"
	}
	p := &Packet{
		Source: netip.AddrPortFrom(netip.MustParseAddr(from), 40000), To: netip.MustParseAddrPort(to), Protocol: corev1.ProtocolTCP,
		Inside: from != outsideIP, Host: from == nodeIP,
	}
	if p.Inside && !p.Host {
		p.Namespace = "default"
	}
	return p
}

// countZeroConnections is a stub connection counter for Node.Decide.
func countZeroConnections(netip.AddrPort) int { return 0 }

// routingResults routes p 200 times, and lists the distinct results: endpoints as "<last octet>:<port>", "refuse", "drop" or "pass".
func routingResults(n *Node, p *Packet) string {
	random := rand.New(rand.NewPCG(1, 1))
	var to []string
	for range 200 {
		d := n.Decide(testStartTime, p, random, countZeroConnections)
		got := map[Answer]string{Pass: "pass", Refuse: "refuse", Drop: "drop"}[d.Answer]
		if d.Answer == Forward {
			got = strings.TrimPrefix(d.To.String(), "10.244.0.")
		}
		if !slices.Contains(to, got) {
			to = append(to, got)
		}
	}
	slices.Sort(to)
	return strings.Join(to, " ")
}

func expectEqual(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}
