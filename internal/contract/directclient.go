package contract

import (
	"net/netip"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// nodePortControlCount is how many ports NodePortControls probes. One is not enough, because a Service may be using it.
const nodePortControlCount = 4

// NodePortControls returns firewall test probes to the highest ports of the node port range on the given node. If any is refused, the
// packet reached the node, so no firewall blocks the client from node ports. This works whatever the service proxy does.
func NodePortControls(from candidate.Client, node netip.Addr, lastNodePort int, timeout time.Duration) []candidate.Probe {
	probes := make([]candidate.Probe, nodePortControlCount)
	for i := range probes {
		probes[i] = candidate.Probe{From: from, To: netip.AddrPortFrom(node, uint16(lastNodePort-i)), Protocol: corev1.ProtocolTCP, Count: 1, Timeout: timeout}
	}
	return probes
}
