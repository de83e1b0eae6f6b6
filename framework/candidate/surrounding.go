package candidate

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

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

// SurroundingsText summarizes the observations in one line, grouping the clients that saw the same result.
func SurroundingsText(all []Surrounding) string {
	var results []string
	clients := map[string][]string{}
	for _, s := range all {
		text := fmt.Sprintf("%s by %s", s.Clients, s.Protocol)
		if s.To.Is6() {
			text += " (IPv6)"
		}
		if clients[s.Says] == nil {
			results = append(results, s.Says)
		}
		if !slices.Contains(clients[s.Says], text) {
			clients[s.Says] = append(clients[s.Says], text)
		}
	}
	var parts []string
	for _, what := range results {
		part := what + " for " + strings.Join(clients[what], ", ")
		if len(results) == 1 {
			part = what + " for every client"
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, "; ")
}
