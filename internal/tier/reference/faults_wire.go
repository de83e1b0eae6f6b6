package reference

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/proxy"
)

// packetLevelFaults are deliberate bugs in packet-level behavior, such as port reuse, half-close and packet sizes near the MTU.
var packetLevelFaults = []faultEdit{
	{fault.New("time-wait-syn-dropped", "The first SYN from a source port whose last connection was closed in order is dropped.",
		spec.ProxySourcePortReused), func(b *book) { canReuseSourcePort.In(b).Replace(func(*payloadTransfer) bool { return false }) }},
	{fault.New("half-close-ends-node-port", "Through a node port, a client's FIN ends both directions of the connection.",
		spec.ProxyHalfClose), supportsHalfClose.Replaced(func(c *payloadTransfer) bool { return c.kind != proxy.NodePort })},
	{fault.New("no-room-for-tunnel", "Through a node port to another node, a single TCP segment within 50 bytes of the MTU is dropped.",
		spec.ProxyPacketSizes), dropTransfersIf(func(c *payloadTransfer) bool {
		size := c.payloadSize + c.headerSize()
		return c.kind == proxy.NodePort && c.crossesNodes && c.protocol == corev1.ProtocolTCP && size > 1450 && size <= 1500
	})},
	{fault.New("full-ipv6-datagram-lost", "An IPv6 datagram of exactly the MTU is dropped.",
		spec.ProxyPacketSizes), dropTransfersIf(func(c *payloadTransfer) bool {
		return c.ipv6 && c.protocol == corev1.ProtocolUDP && c.payloadSize+c.headerSize() == 1500
	})},
	{fault.New("late-segment-resets", "A backend's segment from behind the window is not translated, and the client resets the connection.",
		spec.ProxyLateSegment), resetOnStraySegment(candidate.SegmentBehind)},
	{fault.New("invalid-segment-forwarded", "In iptables mode, a segment that conntrack marks invalid is forwarded untranslated, and resets the connection.",
		spec.ProxyIptablesInvalidSegment), resetOnStraySegment(candidate.SegmentAhead)},
}

func resetOnStraySegment(stray candidate.Wire) func(*book) {
	return func(b *book) { ignoresStraySegment.In(b).Replace(func(w candidate.Wire) bool { return w != stray }) }
}
