package oracle

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// WireRequirements maps each packet-level test to its requirement. naming.Diagnosable omits these, because only dedicated checks report them.
var WireRequirements = map[candidate.Wire]spec.ID{
	candidate.PortReuse: spec.ProxySourcePortReused, candidate.HalfClose: spec.ProxyHalfClose, candidate.EachSize: spec.ProxyPacketSizes,
	candidate.Fragments: spec.ProxyLargeDatagrams, candidate.ReversedFragments: spec.ProxyLargeDatagrams, candidate.Stream: spec.ProxyLargeStreams,
	candidate.SegmentBehind: spec.ProxyLateSegment, candidate.SegmentAhead: spec.ProxyIptablesInvalidSegment,
}

// CoversWire reports whether a requirement covers the packet-level test p.Wire for p's client and destination and the given protocol.
func CoversWire(p scenario.Probe, protocol corev1.Protocol) bool {
	switch {
	case !p.Wire.Suits(protocol):
		return false
	case p.Wire == candidate.ReversedFragments: // this test needs raw sockets, which pods lack
		return p.From == scenario.FromOutside && p.Family == 4
	case p.Wire == candidate.SegmentAhead: // kube-proxy's workaround covers only forwarded packets, not those to a node's IP
		return p.From == scenario.FromPod && p.To == scenario.ToClusterIP
	}
	return true
}
