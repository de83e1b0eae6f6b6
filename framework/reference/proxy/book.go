package proxy

import (
	"net/netip"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// The kinds of rules.
type (
	// An indexing rule fills in what there is at a moment.
	indexing = func(o *Objects, services []*corev1.Service, slices []*discoveryv1.EndpointSlice)
	// A joining rule fills in the endpoints of a port from the slices of its Service.
	joining = func(o *Objects, sp *servicePort, of []*discoveryv1.EndpointSlice)
	// A numbering rule returns the number that the endpoints of a slice have for a port of the Service.
	numbering = func(sp *servicePort, slice *discoveryv1.EndpointSlice, p *discoveryv1.EndpointPort) int32
	// An announcing rule enters addresses of one kind that lead to a port.
	announcing = func(o *Objects, sp *servicePort)
	// An asking rule is a question about a connection.
	asking = func(c *connection) bool
	// A claiming rule returns what a packet to a target is for; nil if that is no Service.
	claiming = func(c *connection, t target) *destination
	// An ignoring rule says that what is sent to a destination does not concern the node.
	ignoring = func(c *connection, d *destination) bool
	// An addressing rule says whether node ports are served on an address of the node.
	addressing = func(n *Node, a netip.Addr) bool
	// A governing rule is a traffic policy. It returns the endpoints that a connection may be given, and what to do if there are none.
	governing = func(c *connection, all []*Endpoint) (among []*Endpoint, none Answer)
	// A selecting rule returns some of the endpoints.
	selecting = func(n *Node, es []*Endpoint) []*Endpoint
	// A narrowing rule returns some of the ready endpoints by the hints of all.
	narrowing = func(n *Node, ready, all []*Endpoint) []*Endpoint
	// A hinting rule says whether an endpoint has a kind of hints, and whether these fit the node.
	hinting = func(n *Node, e *Endpoint) (has, fits bool)
	// A choosing rule picks the endpoint of a connection among those that it may be given, of which there is one at least.
	choosing = func(c *connection, among []*Endpoint) *Endpoint
	// A keying rule says what affinity holds for.
	keying = func(sp *servicePort, client netip.Addr) affinityKey
	// A timing rule says whether the proxy syncs, so long since it did.
	timing = func(n *Node, current *Objects, since time.Duration) bool
	// A writing rule is what a sync does to the kernel. There is nothing earlier at the first sync.
	writing = func(n *Node, earlier, current *Objects)
	// A reporting rule says whether the proxy is well.
	reporting = func(n *Node, now time.Time) bool
	// A measuring rule returns metrics as text.
	measuring = func(n *Node) string
	// A keeping rule returns the endpoint that a client had before and keeps; nil if it has to be given another one.
	keeping = func(sp *servicePort, among []*Endpoint, was netip.AddrPort) *Endpoint
)

// book is the rules of the proxy. It is read only once it is in use.
type book rulebook.Book

var registry = rulebook.NewRegistry[book](rule.Pure{})

// Book returns the rules of the proxy with the requirements that they follow, sorted by name.
func Book() []rule.Entry { return rule.Entries(registry.NewBook()) }
