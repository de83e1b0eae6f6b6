package contract

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// BackendPort is the default port of test pods.
const BackendPort = 8080

// DefaultPorts are the ports of a test pod that names none.
var DefaultPorts = []candidate.PodPort{
	{Name: "tcp", Protocol: corev1.ProtocolTCP, Number: BackendPort}, {Name: "udp", Protocol: corev1.ProtocolUDP, Number: BackendPort},
}

// UDPRetransmissions is how many times a datagram is resent before it counts as lost.
const UDPRetransmissions = 4
