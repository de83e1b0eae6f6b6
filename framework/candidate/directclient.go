package candidate

import (
	"net/netip"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// nodePortControls is how many ports NodePortControls tries, because a Service may have some of them.
const nodePortControls = 4

// NodePortControls returns probes to the last few node ports of a node. If one is refused, no firewall blocks the
// client from the node ports. That does not depend on the service proxy.
func NodePortControls(from Client, node netip.Addr, lastNodePort int, timeout time.Duration) []Probe {
	probes := make([]Probe, nodePortControls)
	for i := range probes {
		probes[i] = Probe{From: from, To: netip.AddrPortFrom(node, uint16(lastNodePort-i)), Protocol: corev1.ProtocolTCP, Count: 1, Timeout: timeout}
	}
	return probes
}
