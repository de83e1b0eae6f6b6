package reference

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// A connection through a Service behaves like a direct connection to a pod (Kubernetes docs, "Virtual IPs").
var (
	canReuseSourcePort  = rulebook.Rule(registry, "reopened-at-once", func(*payloadTransfer) bool { return true }, spec.ProxySourcePortReused)
	supportsHalfClose   = rulebook.Rule(registry, "half-close-kept", func(*payloadTransfer) bool { return true }, spec.ProxyHalfClose)
	ignoresStraySegment = rulebook.Rule(registry, "stray-segment-harmless", func(candidate.Wire) bool { return true },
		spec.ProxyLateSegment, spec.ProxyIptablesInvalidSegment)
)

// simulatePacketTest simulates the given kind of packet-level test. It returns a failure message, or "" if the test passes.
func (d *dataPlane) simulatePacketTest(c payloadTransfer, wire candidate.Wire) string {
	book := d.world.book
	var payloads []int
	switch wire {
	case candidate.PortReuse:
		if c.viaService && !canReuseSourcePort.In(book).Do(&c) {
			return "each reconnect: SYN retransmitted"
		}
	case candidate.HalfClose:
		if c.viaService && !supportsHalfClose.In(book).Do(&c) {
			return "reply after the half-close: reset"
		}
	case candidate.SegmentBehind, candidate.SegmentAhead:
		if c.viaService && !ignoresStraySegment.In(book).Do(wire) {
			return "request after the stray segment: reset"
		}
	case candidate.EachSize:
		for size := candidate.SmallestPacket; size <= candidate.LargestPacket; size++ {
			payloads = append(payloads, size-c.headerSize())
		}
	case candidate.Fragments, candidate.ReversedFragments:
		payloads, c.fragmentsReversed = candidate.FragmentedSizes(), wire == candidate.ReversedFragments
	case candidate.Stream:
		payloads = []int{candidate.StreamSize}
	}
	for _, c.payloadSize = range payloads {
		if !deliversPayload.In(book).Do(&c) {
			return fmt.Sprintf("payload of %d bytes: dropped", c.payloadSize)
		}
	}
	return ""
}

// headerSize returns the size of the IP and transport headers of each packet, including TCP timestamps.
func (c *payloadTransfer) headerSize() int {
	size := 20 + 8
	if c.protocol == corev1.ProtocolTCP {
		size = 20 + 32
	}
	if c.ipv6 {
		size += 20
	}
	return size
}
