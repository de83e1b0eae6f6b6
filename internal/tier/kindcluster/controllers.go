package kindcluster

import (
	"context"
	"fmt"

	"sigs.k8s.io/kind/pkg/cluster/nodes"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodebinaries"
)

// Controllers stops and restarts the kube-controller-manager of a kind cluster. It is not safe for concurrent use.
type Controllers struct{ controlPlaneNodes []nodes.Node }

// killSuspendedManagerScript is a script that kills a suspended kube-controller-manager, so that the kubelet restarts it.
const killSuspendedManagerScript = `for p in $(pidof kube-controller-manager); do
	if grep -q '^State:[[:space:]]*T' /proc/$p/status; then kill -KILL $p; fi
done
`

// OpenControllers returns the Controllers of a cluster, and restarts a kube-controller-manager that a killed run left suspended. It returns
// a *candidate.UnavailableError if the cluster has several control-plane nodes.
func OpenControllers(ctx context.Context, cluster string) (*Controllers, error) {
	control, err := NewKind(cluster, "").nodesForComponent(nodebinaries.ControllerManager)
	if err != nil {
		return nil, err
	}
	if len(control) != 1 {
		return nil, candidate.Unavailable("stopping kube-controller-manager requires exactly one control-plane node, but the cluster has %d", len(control))
	}
	ctx, cancel := context.WithTimeout(ctx, nodeScriptTimeout)
	defer cancel()
	c := &Controllers{controlPlaneNodes: control}
	if _, err := runOnNodes(ctx, c.controlPlaneNodes, func(int) string { return killSuspendedManagerScript }); err != nil {
		return nil, fmt.Errorf("restart a suspended kube-controller-manager: %w", err)
	}
	return c, nil
}

// Stop suspends kube-controller-manager. It is idempotent.
func (c *Controllers) Stop(ctx context.Context) error {
	if _, err := runOnNodes(ctx, c.controlPlaneNodes, func(int) string { return "kill -STOP $(pidof kube-controller-manager)\n" }); err != nil {
		return fmt.Errorf("stop kube-controller-manager: %w", err)
	}
	return nil
}

// Start kills the suspended process, and waits until the kubelet has restarted it. With leader election, the new process then waits up to 15
// seconds for the old lease to expire.
func (c *Controllers) Start(ctx context.Context) error {
	script := killSuspendedManagerScript + `for i in $(seq 600); do
	if p=$(pidof kube-controller-manager) && ! grep -q '^State:[[:space:]]*[TZ]' /proc/${p%% *}/status; then exit 0; fi
	sleep 0.1
done
echo "the kubelet did not restart it within a minute" >&2
exit 1
`
	if _, err := runOnNodes(ctx, c.controlPlaneNodes, func(int) string { return script }); err != nil {
		return fmt.Errorf("start kube-controller-manager: %w", err)
	}
	return nil
}
