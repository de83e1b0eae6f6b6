package kindcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sigs.k8s.io/kind/pkg/cluster/nodes"
)

// NodeShell returns a function that runs a shell script on a node of a kind cluster.
func NodeShell(cluster string) (func(ctx context.Context, node, script string) error, error) {
	all, err := NewKind(cluster, "").nodes()
	if err != nil {
		return nil, fmt.Errorf("list the nodes: %w", err)
	}
	return func(ctx context.Context, node, script string) error {
		i := slices.IndexFunc(all, func(n nodes.Node) bool { return n.String() == node })
		if i < 0 {
			return errors.New("unknown node " + node)
		}
		ctx, cancel := context.WithTimeout(ctx, nodeScriptTimeout)
		defer cancel()
		_, err := runOnNodes(ctx, all[i:i+1], func(int) string { return script })
		return err
	}, nil
}
