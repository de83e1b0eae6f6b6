package reference

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/reference/absent"
	"github.com/service-conformance/conformance/internal/tier/reference/proxy"
)

// flowKey identifies a flow that outlives one request: a named connection, or datagrams from a fixed source port.
type flowKey struct {
	from           candidate.Client
	protocol       corev1.Protocol
	connectionName string
	sourcePort     int
	to             netip.AddrPort
}

// flow is the state that the network keeps for a connection or UDP flow, like a conntrack entry.
type flow struct {
	backend         *pod
	connectionEpoch int // the backend's connectionEpoch when the flow began; the connection breaks when they differ
	backendAddress  netip.AddrPort
	decision        proxy.Decision // decision.Answer is proxy.Pass if the client addressed the backend directly
	proxyNode       *host
	source          netip.AddrPort
	broken          bool
	proxyStartCount int  // how many times the node's proxy had started when the flow began
	neverIdle       bool // background datagrams keep the flow from becoming idle
	isBlackholed    bool // the flow is stuck without a backend
}

// sender describes a client: its addresses, and where its packets enter the cluster.
type sender struct {
	addresses []netip.Addr
	entryNode *host // the node whose proxy first sees the client's packets
	pod       *pod  // nil if the client is not a pod
	inCluster bool
}

func (d *dataPlane) senderFor(c candidate.Client) (sender, error) {
	switch {
	case c.Node != "":
		h := d.world.nodes[c.Node]
		if h == nil {
			return sender{}, fmt.Errorf("node %q not found", c.Node)
		}
		return sender{addresses: h.Addresses, entryNode: h, inCluster: true}, nil
	case c.Gateway != "":
		h := d.world.nodes[c.Gateway]
		if h == nil || c.Address < 0 || c.Address >= candidate.ClientAddresses {
			return sender{}, fmt.Errorf("the external client of node %q has no address %d", c.Gateway, c.Address)
		}
		return sender{addresses: hostIPsInSubnet(externalSubnetBase+h.index, c.Address+1), entryNode: h}, nil
	}
	p := d.pods[c.Pod]
	if p == nil {
		p = d.borrowedPods[c.Pod]
	}
	if p == nil {
		return sender{}, fmt.Errorf("pod %s not found among those of this check", c.Pod)
	}
	return sender{addresses: p.Addresses, entryNode: p.host, pod: p, inCluster: true}, nil
}

// Send implements candidate.DataPlane.
func (d *dataPlane) Send(ctx context.Context, probes []candidate.Probe) ([][]candidate.Outcome, error) {
	w := d.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	d.syncProxies()
	outcomes := make([][]candidate.Outcome, len(probes))
	began, ended := d.now, d.now
	for i := range probes {
		p := &probes[i]
		var from sender
		var err error
		if !p.From.Balanced {
			from, err = d.senderFor(p.From)
			if err != nil {
				return nil, err
			}
		}
		d.now = began // rewind the clock, because all probes start at the same simulated time
		outcomes[i] = make([]candidate.Outcome, 0, max(1, p.Count))
		for k := range max(1, p.Count) {
			if k > 0 && p.Interval > 0 {
				d.advanceClock(p.Interval)
			}
			var o candidate.Outcome
			d.sendWithLaggingNodes(p, func() {
				if p.From.Balanced {
					o, err = d.sendViaBalancer(*p, k)
				} else {
					o = d.sendOneRequest(p, &from)
				}
			})
			if err != nil {
				return nil, err
			}
			o.Start = d.now
			outcomes[i] = append(outcomes[i], o)
		}
		if d.now.After(ended) {
			ended = d.now
		}
	}
	d.now = ended
	return outcomes, nil
}

func (d *dataPlane) sendOneRequest(p *candidate.Probe, from *sender) candidate.Outcome {
	source := netip.AddrPort{}
	for _, a := range from.addresses {
		if a.Is4() == p.To.Addr().Is4() {
			source = netip.AddrPortFrom(a, uint16(p.SourcePort))
		}
	}
	if !source.Addr().IsValid() {
		return candidate.Outcome{Result: candidate.Broken, Error: fmt.Sprintf("the client has no address of the family of %s", p.To.Addr())}
	}
	if p.To.Addr().IsLoopback() {
		source = netip.AddrPortFrom(p.To.Addr(), source.Port())
	}
	if source.Port() == 0 {
		d.sourcePortCounter++
		source = netip.AddrPortFrom(source.Addr(), 32768+d.sourcePortCounter%28000)
	}
	key, persistent := flowKey{from: p.From, protocol: p.Protocol, connectionName: p.Connection, to: p.To}, p.Connection != ""
	if p.Protocol == corev1.ProtocolUDP && p.SourcePort != 0 {
		key.sourcePort, persistent = p.SourcePort, true
	}
	if persistent {
		if f := d.flows[key]; f != nil {
			if o, handled := d.sendOnFlow(f, p); handled {
				return o
			}
			source = netip.AddrPortFrom(source.Addr(), f.source.Port()) // reuse only the flow's source port, because its address may be masqueraded
		}
	}
	ended := flowKey{from: p.From, protocol: p.Protocol, sourcePort: p.SourcePort, to: p.To}
	if p.SourcePort != 0 && d.sourcePortConflicts(ended) {
		return candidate.Outcome{Result: candidate.Dropped}
	}
	var opened flow // kept on the stack, and copied to the heap below only if the flow outlives this request
	o, answered := d.openFlow(&opened, p, from, source)
	if answered && p.Protocol == corev1.ProtocolTCP {
		o.Local = source.Addr()
	}
	var f *flow
	if answered && (persistent || p.SourcePort != 0) {
		f = new(opened)
	}
	if p.SourcePort != 0 && f != nil {
		d.flowsBySourcePort[ended] = f
	}
	if f == nil && persistent && p.Protocol == corev1.ProtocolUDP && !reroutesUDPFlow.In(d.world.book).Do(nil, p.Rate > 0) {
		f = &flow{isBlackholed: true}
	}
	if persistent && f != nil {
		f.neverIdle = p.Rate > 0
		d.flows[key] = f
	}
	return o
}

// maxPaths bounds the memory of a long search.
const maxPaths = 1 << 14

// randomFor returns the source of the random choices for one client and destination. Each has its own, so that a seed gives the same
// results whichever checks run in parallel, and however often other probes are repeated.
func (d *dataPlane) randomFor(path flowKey) *rand.Rand {
	random := d.randomByPath[path]
	if random == nil {
		if d.pathCount++; d.pathCount%maxPaths == 0 {
			clear(d.randomByPath)
		}
		random = rand.New(rand.NewPCG(d.world.seed, d.pathCount-1))
		d.randomByPath[path] = random
	}
	return random
}

// sourcePortConflicts reports whether connection k fails because an earlier connection used the same source port. Only an injected bug causes that.
func (d *dataPlane) sourcePortConflicts(k flowKey) bool {
	book := d.world.book
	if was := d.flowsBySourcePort[k]; was != nil && !forgetsClosedConnections.In(book).Do() {
		return !was.proxyNode.KeepsFlow(was.decision, k.to.Addr().Is6())
	}
	for other := range d.flowsBySourcePort {
		if other.from == k.from && other.protocol == k.protocol && other.sourcePort == k.sourcePort && other.to != k.to && !sharedSourcePortAllowed.In(book).Do() {
			return true
		}
	}
	return false
}

// sendOnFlow sends a request on an existing flow. A connection never changes its backend, but the proxy may move a UDP flow. The
// bool is false if the flow has to be routed again.
func (d *dataPlane) sendOnFlow(f *flow, p *candidate.Probe) (candidate.Outcome, bool) {
	if f.isBlackholed {
		return candidate.Outcome{Result: candidate.Dropped}, true
	}
	f.neverIdle = f.neverIdle || p.Rate > 0
	alive := f.connectionEpoch == f.backend.connectionEpoch
	if p.Protocol != corev1.ProtocolUDP {
		if !alive || f.broken || !keepsConnection.In(d.world.book).Do(f, p.To.Addr().Is6()) {
			f.broken = true
			return candidate.Outcome{Result: candidate.Reset}, true
		}
		return d.deliver(f, p), true
	}
	pinned := f.decision.Answer == proxy.Forward && isUDPSocketPinned.In(d.world.book).Do(p)
	if f.decision.Answer == proxy.Forward && !pinned && !f.proxyNode.KeepsFlow(f.decision, p.To.Addr().Is6()) && reroutesUDPFlow.In(d.world.book).Do(f, f.neverIdle) {
		return candidate.Outcome{}, false
	}
	if backend, exists := d.world.backendAt(f.backendAddress, p.Protocol); backend != f.backend {
		if f.broken { // the client has replaced the aborted socket
			return candidate.Outcome{}, false
		}
		if f.broken = pinned && abortsPinnedSocket.In(d.world.book).Do(p); exists || f.broken {
			return candidate.Outcome{Result: candidate.Refused}, true
		}
		return candidate.Outcome{Result: candidate.Dropped}, true
	}
	return d.deliver(f, p), true
}

// openFlow sends the first packet of a flow. It reports whether the packet reached a backend, in which case f describes the flow.
func (d *dataPlane) openFlow(f *flow, p *candidate.Probe, from *sender, source netip.AddrPort) (candidate.Outcome, bool) {
	w := d.world
	node, random := from.entryNode, d.randomFor(flowKey{from: p.From, protocol: p.Protocol, to: p.To})
	var addressed *host // with socket load balancing: the node whose node port the client addressed
	packet := proxy.Packet{Source: source, To: p.To, Protocol: p.Protocol, Inside: from.inCluster, Host: from.pod == nil && from.inCluster, Unconnected: p.Unconnected}
	if from.pod != nil {
		packet.Namespace = from.pod.Namespace
	}
	decision := node.Decide(d.now, &packet, random, d.countOpenConnections)
	if decision.Answer == proxy.Pass && w.translatesAtConnect(from) && w.nodeWithAddress(p.To.Addr()) != nil && !w.nodeWithAddress(p.To.Addr()).Own { // with socket load balancing, the client's node translates the node ports of all nodes
		own := packet
		own.To = netip.AddrPortFrom(node.Address(p.To.Addr()), p.To.Port())
		decision, addressed = node.Decide(d.now, &own, random, d.countOpenConnections), w.nodeWithAddress(p.To.Addr())
	}
	switch {
	case !w.translatesAtConnect(from):
	case decision.Answer == proxy.Refuse:
		return candidate.Outcome{Result: candidate.Unreachable, Error: "no route to host", AtConnect: true}, false
	case decision.Answer == proxy.Forward && decision.Kind == proxy.ExternalIP: // socket load balancing skips external IPs (CVE-2020-8554)
		decision = proxy.Decision{Answer: proxy.Pass}
	case decision.Answer == proxy.Forward && decision.Kind != proxy.ClusterIP:
		decision.Source = source.Addr()
	}
	if decision.Answer == proxy.Pass {
		// The client's node did not proxy the packet, so it travels to the node that has the destination address, whose proxy may forward it.
		if owner := w.nodeWithAddress(p.To.Addr()); owner != nil && owner != node {
			if !from.inCluster && !owner.Own && w.variants.Has(noTransitToNodesVariant) {
				return candidate.Outcome{Result: candidate.Dropped}, false
			}
			node, packet.Host = owner, false
			decision = node.Decide(d.now, &packet, random, d.countOpenConnections)
		}
	}
	if decision.Answer != proxy.Pass && d.needsDisabledFeature(from, decision.To.Addr(), source.Addr()) {
		return candidate.Outcome{Result: candidate.Dropped}, false
	}
	*f = flow{proxyNode: node, decision: decision, source: source, backendAddress: p.To, proxyStartCount: node.Starts()}
	switch decision.Answer {
	case proxy.Refuse:
		return candidate.Outcome{Result: candidate.Refused}, false
	case proxy.Drop:
		return candidate.Outcome{Result: candidate.Dropped}, false
	case proxy.Forward:
		f.backendAddress = decision.To
		if from.pod != nil && decision.To.Addr() == source.Addr() && !node.Hairpins(decision) {
			return candidate.Outcome{Result: candidate.Dropped}, false
		}
		f.source = netip.AddrPortFrom(decision.Source, source.Port())
	case proxy.Pass:
		if owner := w.nodeWithAddress(p.To.Addr()); owner != nil && p.Protocol == corev1.ProtocolTCP && owner.Refuses(int(p.To.Port())) {
			return candidate.Outcome{Result: candidate.Refused}, false
		}
		if o, ok := d.serveNodeHTTP(p, from, node); ok {
			return o, false
		}
		f.backendAddress = passThroughDestination.In(w.book).Do(d, p)
	}
	backend, exists := w.backendAt(f.backendAddress, p.Protocol)
	switch {
	case backend != nil:
	case exists || f.backendAddress.Addr().IsLoopback():
		return candidate.Outcome{Result: candidate.Refused}, false
	case decision.Answer == proxy.Pass && !hasRoute(f.backendAddress.Addr()):
		return candidate.Outcome{Result: candidate.Unreachable, Error: "no route to host"}, false
	default:
		return candidate.Outcome{Result: candidate.Dropped}, false
	}
	if decision.Answer == proxy.Forward && !isPathOpen.In(w.book).Do(&trafficPath{from: from, entryNode: cmp.Or(addressed, node), serviceIP: p.To.Addr(), to: backend, kind: decision.Kind, hasLocalExternalPolicy: decision.ExternalLocal}) {
		return candidate.Outcome{Result: candidate.Dropped}, false
	}
	if decision.Answer == proxy.Forward && backend.Outside && !reachesExternalBackends.In(w.book).Do(from) {
		return candidate.Outcome{Result: candidate.Dropped}, false
	}
	if decision.Answer == proxy.Pass && !from.inCluster && backend.host != node && w.variants.Has(noTransitToPodsVariant) {
		return candidate.Outcome{Result: candidate.Dropped}, false
	}
	f.backend, f.connectionEpoch = backend, backend.connectionEpoch
	f.source = w.sourceAfterTunnel(f, from)
	if decision.Answer == proxy.Forward && !replyComesFromServiceIP.In(w.book).Do(source, p.To) {
		return candidate.Outcome{Result: candidate.Dropped}, false
	}
	return d.deliver(f, p), true
}

// needsDisabledFeature reports whether the connection relies on a disabled feature: access from a node's host network, or hairpin traffic.
func (d *dataPlane) needsDisabledFeature(from *sender, endpointIP, source netip.Addr) bool {
	without := d.world.disabledFeatures
	return without.Has(absent.HostAccess) && from.inCluster && from.pod == nil || without.Has(absent.Hairpin) && from.pod != nil && endpointIP == source
}

// serveNodeHTTP serves a node's own HTTP ports: health check node ports, the proxy's health port and, on loopback, its metrics port.
func (d *dataPlane) serveNodeHTTP(p *candidate.Probe, from *sender, entered *host) (candidate.Outcome, bool) {
	loopback := p.To.Addr().IsLoopback()
	node := entered
	if !loopback {
		node = d.world.nodeWithAddress(p.To.Addr())
	}
	if node == nil || p.Protocol != corev1.ProtocolTCP || p.Path == "" || loopback && (from.pod != nil || !from.inCluster) {
		return candidate.Outcome{}, false
	}
	program, _ := d.world.backendAt(p.To, p.Protocol)
	answer := node.HealthCheck(p.To, p.Path, program != nil)
	if key := (flowKey{from: p.From, connectionName: p.Connection, to: p.To}); p.Connection != "" {
		d.connectionsWithHealthResponse[key] = d.connectionsWithHealthResponse[key] || answer != nil
		if answer == nil && !reevaluatesHealthCheck.In(d.world.book).Do(d.connectionsWithHealthResponse[key]) {
			answer = &candidate.HTTPAnswer{Code: http.StatusOK}
		}
	}
	if answer == nil {
		answer = node.Serve(d.now, loopback, int(p.To.Port()), p.Path)
	}
	if answer == nil {
		return candidate.Outcome{}, false
	}
	return candidate.Outcome{Result: candidate.Answered, HTTP: answer}, true
}

// successOutcome returns the outcome of a request that reached f's backend and got a response.
func (d *dataPlane) successOutcome(f *flow, p *candidate.Probe) candidate.Outcome {
	source := f.source
	o := candidate.Outcome{Result: candidate.Answered, Pod: f.backend.PodName, PodPort: int(f.backendAddress.Port()), Source: source, Payload: p.Payload}
	if p.Path != "" {
		body, _ := json.Marshal(map[string]any{"pod": o.Pod, "port": o.PodPort, "source": source}) // plain values cannot fail to marshal
		o.HTTP = &candidate.HTTPAnswer{Code: http.StatusOK, Body: string(body)}
	}
	return o
}

// countOpenConnections counts this check's open connections to an endpoint. If there are none and no running pod has the address, it returns -1.
func (d *dataPlane) countOpenConnections(to netip.AddrPort) int {
	n := 0
	for _, f := range d.flows {
		if f.backendAddress == to && !f.broken && f.backend != nil && f.connectionEpoch == f.backend.connectionEpoch {
			n++
		}
	}
	if n == 0 {
		if p := d.world.podsByAddress[to.Addr()]; p == nil || p.killed {
			return -1
		}
	}
	return n
}
