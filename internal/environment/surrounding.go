package environment

import (
	"net/netip"

	corev1 "k8s.io/api/core/v1"
)

// Surrounding records how the network around the cluster treats traffic from one kind of client to an unassigned address.
type Surrounding struct {
	// Clients is the kind of client: "pods", "nodes" or "clients outside".
	Clients  string          `json:"clients"`
	To       netip.Addr      `json:"to"`
	Protocol corev1.Protocol `json:"protocol"`
	// Says is what the client observed: "silence", "refused", "unreachable" with the ICMP error, or that an unknown host responded or accepted.
	Says string `json:"says"`
}
