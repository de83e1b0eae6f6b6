package cluster

import (
	"context"
	"fmt"
	"regexp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
)

// avoidDistantServiceCIDRs keeps checks from adding ServiceCIDRs to a cluster with Antrea, unless the user named a pool. Antrea widens one
// prefix to cover every cluster IP, and keeps it until its agents restart. With proxyAll, a distant range leaves a huge route on each node.
func (c *Cluster) avoidDistantServiceCIDRs(ctx context.Context, client apiclient.Interface) error {
	pool := &c.options.ServiceCIDRPool
	if !c.options.Disposable || pool.None || len(pool.CIDRs) > 0 {
		return nil
	}
	agents, err := client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{LabelSelector: "component=antrea-agent"})
	if isAPIRejection(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("look for Antrea: %w", err)
	}
	pool.None = len(agents.Items) > 0
	return nil
}

var dualWritePattern = regexp.MustCompile(`(?m)^kubernetes_feature_enabled\{name="DisableAllocatorDualWrite"[^}]*\} 0$`)

// keepsDualWrites reports whether the API server has DisableAllocatorDualWrite turned off in 1.34, the only release in which that is
// possible and not the default. If its metrics cannot be read, the default is assumed.
func keepsDualWrites(ctx context.Context, client apiclient.Interface, version string) bool {
	admits, err := kubeversion.ParseConstraint(">=1.34 <1.35")
	if err != nil || kubeversion.Unreadable(version) || !admits(version) {
		return false
	}
	metrics, err := client.CoreV1().RESTClient().Get().AbsPath("/metrics").DoRaw(ctx)
	return err == nil && dualWritePattern.Match(metrics)
}
