package reference

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// A connection through a Service behaves like a direct connection to a pod (document "Virtual IPs": clients need not know).
var (
	sourcePortReusable  = rulebook.Rule(registry, "reopened-at-once", func(*transfer) bool { return true }, spec.ProxySourcePortReused)
	halfCloseKept       = rulebook.Rule(registry, "half-close-kept", func(*transfer) bool { return true }, spec.ProxyHalfClose)
	straySegmentIgnored = rulebook.Rule(registry, "stray-segment-harmless", func(candidate.Wire) bool { return true },
		spec.ProxyLateSegment, spec.ProxyIptablesInvalidSegment)
)

// wireFailure describes how a packet-level test of the given kind fails, or returns "" if it succeeds.
func (d *dataPlane) wireFailure(c transfer, wire candidate.Wire) string {
	book := d.world.book
	var payloads []int
	switch wire {
	case candidate.PortReuse:
		if c.viaService && !sourcePortReusable.In(book).Do(&c) {
			return "each reconnect: SYN retransmitted"
		}
	case candidate.HalfClose:
		if c.viaService && !halfCloseKept.In(book).Do(&c) {
			return "reply after the half-close: reset"
		}
	case candidate.SegmentBehind, candidate.SegmentAhead:
		if c.viaService && !straySegmentIgnored.In(book).Do(wire) {
			return "request after the stray segment: reset"
		}
	case candidate.EachSize:
		for size := candidate.SmallestPacket; size <= candidate.LargestPacket; size++ {
			payloads = append(payloads, size-c.headerSize())
		}
	case candidate.Fragments, candidate.ReversedFragments:
		payloads, c.reversed = candidate.FragmentedSizes(), wire == candidate.ReversedFragments
	case candidate.Stream:
		payloads = []int{candidate.StreamSize}
	}
	for _, c.payload = range payloads {
		if !payloadDelivered.In(book).Do(&c) {
			return fmt.Sprintf("payload of %d bytes: dropped", c.payload)
		}
	}
	return ""
}

// headerSize returns the size of the IP and transport headers of each packet, including TCP timestamps.
func (c *transfer) headerSize() int {
	size := 20 + 8
	if c.protocol == corev1.ProtocolTCP {
		size = 20 + 32
	}
	if c.ipv6 {
		size += 20
	}
	return size
}
