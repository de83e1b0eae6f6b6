package candidate

import (
	"fmt"
	"strconv"

	corev1 "k8s.io/api/core/v1"
)

// NodeExclusion returns the merge patch that excludes a node from load balancers, and labels it with the run so that cleanup can tell it from the
// nodes that the cluster excludes. An empty run removes both labels.
func NodeExclusion(run string) string {
	excluded, owner := "null", "null"
	if run != "" {
		excluded, owner = `"true"`, strconv.Quote(run)
	}
	return fmt.Sprintf(`{"metadata":{"labels":{%q:%s,%q:%s}}}`, corev1.LabelNodeExcludeBalancers, excluded, RunLabel, owner)
}
