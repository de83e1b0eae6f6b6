package kindcluster

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"sigs.k8s.io/kind/pkg/cluster/nodes"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Links lowers the MTU of the routes from nodes to pods. It is safe for concurrent use.
type Links struct{ nodes []nodes.Node }

// OpenLinks returns the Links of a kind cluster.
func OpenLinks(cluster string) (*Links, error) {
	all, err := NewKind(cluster, "").nodes()
	if err != nil {
		return nil, err
	}
	return &Links{nodes: all}, nil
}

// noRouteMessage is what routeMTUScript prints for a pod address that has no host route.
const noRouteMessage = "no route of its own"

// Narrow sets the MTU of a node's route to a pod. kind's CNI plugin gives each pod a host route, which is deleted with the pod. With a
// plugin that adds no such routes, Narrow returns a *candidate.UnavailableError.
func (l *Links) Narrow(ctx context.Context, node string, pod []netip.Addr, mtu int) error {
	i := slices.IndexFunc(l.nodes, func(n nodes.Node) bool { return n.String() == node })
	if i < 0 {
		return errors.New("unknown node " + node)
	}
	output, err := runOnNodes(ctx, l.nodes[i:i+1], func(int) string { return routeMTUScript(pod, mtu) })
	if err != nil {
		return err
	}
	if strings.Contains(output[0], noRouteMessage) {
		return candidate.UnavailableHere("--tier lab", "the cluster's pod network has no per-pod routes")
	}
	return nil
}

func routeMTUScript(pod []netip.Addr, mtu int) string {
	var script strings.Builder
	for _, a := range pod {
		fmt.Fprintf(&script, "route=$(ip %s route show %s | head -n 1)\n", ipFamilyFlag(a), netip.PrefixFrom(a, a.BitLen()))
		fmt.Fprintf(&script, "if [ -n \"$route\" ]; then ip %s route replace $route mtu %d; else echo '%s'; fi\n", ipFamilyFlag(a), mtu, noRouteMessage)
	}
	return script.String()
}
