package testobjects

import (
	"fmt"
	"strconv"

	corev1 "k8s.io/api/core/v1"
)

// NodeExclusion returns the merge patch that excludes a node from load balancers. It also labels the node with the run
// ID, so that cleanup can tell it from nodes that were already excluded. If run is empty, the patch removes both labels.
func NodeExclusion(run string) string {
	excluded, owner := "null", "null"
	if run != "" {
		excluded, owner = `"true"`, strconv.Quote(run)
	}
	return fmt.Sprintf(`{"metadata":{"labels":{%q:%s,%q:%s}}}`, corev1.LabelNodeExcludeBalancers, excluded, RunLabel, owner)
}
