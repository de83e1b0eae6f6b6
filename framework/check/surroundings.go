package check

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

const unassignedProbeTimeout = 3 * time.Second

// FindSurroundings probes how the network treats an unassigned address, from each kind of client, over TCP and UDP. The result is
// only informational: a check whose verdict depends on that behavior probes an unassigned address itself.
func FindSurroundings(ctx context.Context, c candidate.Candidate) (found []candidate.Surrounding, err error) {
	plane, err := c.DataPlane(ctx, candidate.DataPlaneRequest{})
	if err != nil {
		return nil, err
	}
	defer plane.Release()
	node, what := plane.Nodes()[0], c.Describe()
	pod, err := plane.LendPod(ctx, node.Name, defaultPorts)
	if err != nil {
		return nil, err
	}
	clients := []struct {
		kind string
		from candidate.Client
	}{{"pods", FromPod(pod)}, {"nodes", Host(node.Name)}, {"clients outside", Outside(node.Name)}}
	for _, client := range clients {
		var probes []candidate.Probe
		var asked []candidate.Surrounding
		for _, a := range node.Addresses {
			for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP} {
				probes = append(probes, candidate.Probe{From: client.from, To: netip.AddrPortFrom(unassignedAddress(&what, a), 80), Protocol: protocol, Count: 1, Timeout: unassignedProbeTimeout, Repeats: udpRetransmissions})
				asked = append(asked, candidate.Surrounding{Clients: client.kind, To: unassignedAddress(&what, a), Protocol: protocol})
			}
		}
		outcomes, err := plane.Send(ctx, probes)
		switch {
		case candidate.IsUnavailable(err): // there is no such client
			continue
		case err != nil:
			return nil, err
		}
		for i, os := range outcomes {
			asked[i].Says = describeUnassignedOutcome(os[0])
		}
		found = append(found, asked...)
	}
	return slices.DeleteFunc(found, func(s candidate.Surrounding) bool { return s.Says == "" }), nil
}

// describeUnassignedOutcome describes the outcome of a probe to an unassigned address. It returns "" if the client could not send.
func describeUnassignedOutcome(o candidate.Outcome) string {
	switch {
	case o.Result == candidate.Broken:
		return ""
	case o.Result == candidate.Unreachable:
		return fmt.Sprintf("unreachable (%s)", o.Error)
	case o.Result == candidate.Dropped && !o.Stranger:
		return "silence"
	}
	return describeOutcomes([]candidate.Outcome{o})[len("1× "):]
}
