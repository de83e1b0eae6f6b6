package candidate

import (
	"context"
	"fmt"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
)

// ExcludeNode excludes a node from load balancers, and labels it with the run so that cleanup can tell it from the
// nodes that the cluster excludes. An empty run removes both labels.
func ExcludeNode(ctx context.Context, client apiclient.Interface, node, run string) error {
	excluded, owner := "null", "null"
	if run != "" {
		excluded, owner = `"true"`, strconv.Quote(run)
	}
	return Patch(ctx, client.CoreV1().Nodes(), node, types.MergePatchType,
		fmt.Sprintf(`{"metadata":{"labels":{%q:%s,%q:%s}}}`, corev1.LabelNodeExcludeBalancers, excluded, RunLabel, owner))
}
