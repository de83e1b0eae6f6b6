package probe

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/check/control"
	"github.com/service-conformance/conformance/internal/check/describe"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/environment"
)

const unassignedProbeTimeout = 3 * time.Second

// Surroundings probes how the network treats a pod's TCP connection to an unassigned address. The packets can leave the cluster, so only
// `conformance init` calls it, to explain what an unused port of a Service does.
func Surroundings(ctx context.Context, c candidate.Candidate) (found []environment.Surrounding, err error) {
	plane, err := c.DataPlane(ctx, candidate.DataPlaneRequest{})
	if err != nil {
		return nil, err
	}
	defer plane.Release()
	node, what := plane.Nodes()[0], c.Describe()
	pod, err := plane.LendPod(ctx, node.Name, contract.DefaultPorts)
	if err != nil {
		return nil, err
	}
	var probes []candidate.Probe
	for _, a := range node.Addresses {
		to := control.UnassignedAddress(&what, a)
		probes = append(probes, candidate.Probe{From: check.FromPod(pod), To: netip.AddrPortFrom(to, 80), Protocol: corev1.ProtocolTCP,
			Count: 1, Timeout: unassignedProbeTimeout})
		found = append(found, environment.Surrounding{Clients: "pods", To: to, Protocol: corev1.ProtocolTCP})
	}
	outcomes, err := plane.Send(ctx, probes)
	if err != nil {
		return nil, err
	}
	for i, os := range outcomes {
		found[i].Says = describeUnassignedOutcome(os[0])
	}
	return slices.DeleteFunc(found, func(s environment.Surrounding) bool { return s.Says == "" }), nil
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
	return describe.Outcome(o)
}
