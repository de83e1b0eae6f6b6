package reference

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// A connection through a Service behaves like one straight to a pod (document "Virtual IPs": clients need not know).
var (
	reopenedAtOnce = rulebook.Rule(registry, "reopened-at-once", func(*carriage) bool { return true }, spec.ProxySourcePortReused)
	halfCloseKept  = rulebook.Rule(registry, "half-close-kept", func(*carriage) bool { return true }, spec.ProxyHalfClose)
	strayHarmless  = rulebook.Rule(registry, "stray-segment-harmless", func(candidate.Wire) bool { return true },
		spec.ProxyLateSegment, spec.ProxyIptablesInvalidSegment)
)

// mishap returns what goes wrong with what a client does on the wire, or "".
func (d *dataPlane) mishap(c carriage, wire candidate.Wire) string {
	book := d.world.book
	var payloads []int
	switch wire {
	case candidate.PortReuse:
		if c.served && !reopenedAtOnce.In(book).Do(&c) {
			return "each reconnect: SYN retransmitted"
		}
	case candidate.HalfClose:
		if c.served && !halfCloseKept.In(book).Do(&c) {
			return "reply after the half-close: reset"
		}
	case candidate.SegmentBehind, candidate.SegmentAhead:
		if c.served && !strayHarmless.In(book).Do(wire) {
			return "request after the stray segment: reset"
		}
	case candidate.EachSize:
		for size := candidate.SmallestPacket; size <= candidate.LargestPacket; size++ {
			payloads = append(payloads, size-c.headers())
		}
	case candidate.Fragments, candidate.ReversedFragments:
		payloads, c.reversed = candidate.FragmentedSizes(), wire == candidate.ReversedFragments
	case candidate.Stream:
		payloads = []int{candidate.StreamSize}
	}
	for _, c.payload = range payloads {
		if !payloadCarried.In(book).Do(&c) {
			return fmt.Sprintf("payload of %d bytes: dropped", c.payload)
		}
	}
	return ""
}

// headers is the size of the headers of each packet, with TCP timestamps.
func (c *carriage) headers() int {
	size := 20 + 8
	if c.protocol == corev1.ProtocolTCP {
		size = 20 + 32
	}
	if c.six {
		size += 20
	}
	return size
}
