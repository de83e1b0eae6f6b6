package oracle

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// WireRequirements are those that a mishap on the wire breaks. They are not in naming.Diagnosable, because only their own checks send such probes.
var WireRequirements = map[candidate.Wire]spec.ID{
	candidate.PortReuse: spec.ProxySourcePortReused, candidate.HalfClose: spec.ProxyHalfClose, candidate.EachSize: spec.ProxyPacketSizes,
	candidate.Fragments: spec.ProxyLargeDatagrams, candidate.ReversedFragments: spec.ProxyLargeDatagrams, candidate.Stream: spec.ProxyLargeStreams,
	candidate.SegmentBehind: spec.ProxyLateSegment, candidate.SegmentAhead: spec.ProxyIptablesInvalidSegment,
}

// CoversWire reports whether a requirement covers what a probe does on the wire, on its path and with a protocol.
func CoversWire(p scenario.Probe, protocol corev1.Protocol) bool {
	switch {
	case !p.Wire.Suits(protocol):
		return false
	case p.Wire == candidate.ReversedFragments: // pods have no raw sockets
		return p.From == scenario.FromOutside && p.Family == 4
	case p.Wire == candidate.SegmentAhead: // the workaround covers forwarded packets, not those to a node's own address
		return p.From == scenario.FromPod && p.To == scenario.ToClusterIP
	}
	return true
}
