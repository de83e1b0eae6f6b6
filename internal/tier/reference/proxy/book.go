package proxy

import (
	"net/netip"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/internal/tier/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

type (
	// indexRule fills in Objects from a snapshot of Services and EndpointSlices.
	indexRule = func(o *Objects, services []*corev1.Service, slices []*discoveryv1.EndpointSlice)
	// collectEndpointsRule collects the endpoints of a Service port from the Service's slices.
	collectEndpointsRule = func(o *Objects, sp *servicePort, of []*discoveryv1.EndpointSlice)
	// targetPortRule returns the port number that a slice's endpoints use for a Service port.
	targetPortRule = func(sp *servicePort, slice *discoveryv1.EndpointSlice, p *discoveryv1.EndpointPort) int32
	// exposeRule adds the routes to sp for one kind of address, such as its cluster IPs or its node port.
	exposeRule          = func(o *Objects, sp *servicePort)
	connectionPredicate = func(c *connection) bool
	// lookupRule returns the Service port that is exposed on t's address, port and protocol, or nil.
	lookupRule = func(c *connection, t target) *destination
	// ignoreDestinationRule reports whether the node leaves traffic for a destination unproxied.
	ignoreDestinationRule = func(c *connection, d *destination) bool
	// nodeAddressRule reports whether node ports are served on an address of the node.
	nodeAddressRule = func(n *Node, a netip.Addr) bool
	// policyRule implements a traffic policy. It returns the eligible endpoints, and the action to take if there are none.
	policyRule     = func(c *connection, all []*Endpoint) (eligible []*Endpoint, ifNone Answer)
	endpointFilter = func(n *Node, es []*Endpoint) []*Endpoint
	// hintFilter narrows the ready endpoints by their topology hints.
	hintFilter = func(n *Node, ready, all []*Endpoint) []*Endpoint
	// hintRule handles either node hints or zone hints. It reports whether e has such a hint, and whether the hint matches n.
	hintRule = func(n *Node, e *Endpoint) (has, fits bool)
	// schedulerRule picks one of the eligible endpoints, of which there is at least one.
	schedulerRule = func(c *connection, eligible []*Endpoint) *Endpoint
	// affinityKeyRule returns the key of a client's session.
	affinityKeyRule = func(sp *servicePort, client netip.Addr) affinityKey
	// syncDueRule reports whether the proxy should sync, given the time since its last sync.
	syncDueRule = func(n *Node, current *Objects, since time.Duration) bool
	// syncStep is one step of a proxy sync. It receives the previously programmed objects (nil on the first sync) and the current objects.
	syncStep = func(n *Node, earlier, current *Objects)
	// healthRule reports whether the proxy is healthy.
	healthRule = func(n *Node, now time.Time) bool
	// metricRule returns metrics in the Prometheus text format.
	metricRule = func(n *Node) string
	// sessionEndpointRule returns the client's previous endpoint if it is still eligible, and nil otherwise.
	sessionEndpointRule = func(sp *servicePort, eligible []*Endpoint, was netip.AddrPort) *Endpoint
)

// book holds the rules of the proxy. It is read-only once in use.
type book rulebook.Book

var registry = rulebook.NewRegistry[book](rule.Pure{})

// Book returns the rules of the proxy with the requirements that they implement, sorted by name.
func Book() []rule.Entry { return rule.Entries(registry.NewBook()) }
