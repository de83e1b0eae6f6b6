package kindcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sigs.k8s.io/kind/pkg/cluster/nodes"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Proxies suspends kube-proxy on the nodes of a cluster. It is safe for concurrent use.
type Proxies struct{ nodes []nodes.Node }

// OpenProxies returns the Proxies of a kind cluster, and restarts any kube-proxy that a killed run left suspended. It returns a
// *candidate.UnavailableError if a node does not run kube-proxy.
func OpenProxies(ctx context.Context, cluster string) (*Proxies, error) {
	all, err := NewKind(cluster, "").nodes()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, nodeScriptTimeout)
	defer cancel()
	pids, err := runOnNodes(ctx, all, func(int) string {
		return "for p in $(pidof kube-proxy); do\n echo $p\n if grep -q '^State:[[:space:]]*T' /proc/$p/status; then kill -KILL $p; fi\ndone\n"
	})
	if err != nil {
		return nil, fmt.Errorf("look for kube-proxy on the nodes: %w", err)
	}
	if i := slices.Index(pids, ""); i >= 0 {
		return nil, candidate.Unavailable("node %s does not run kube-proxy", all[i])
	}
	return &Proxies{nodes: all}, nil
}

// Stop suspends kube-proxy on a node until its pod is deleted.
func (p *Proxies) Stop(ctx context.Context, node string) error {
	i := slices.IndexFunc(p.nodes, func(n nodes.Node) bool { return n.String() == node })
	if i < 0 {
		return errors.New("unknown node " + node)
	}
	// Try twice: kill fails if pidof lists a child of kube-proxy that has just exited. kube-proxy is suspended by then, and starts no more children.
	_, err := runOnNodes(ctx, p.nodes[i:i+1], func(int) string { return "kill -STOP $(pidof kube-proxy) || kill -STOP $(pidof kube-proxy)\n" })
	if err != nil {
		return fmt.Errorf("stop kube-proxy: %w", err)
	}
	return nil
}
