package cli

import (
	"context"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/tier/cluster/proxyset"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

// validateProxyDaemonSet checks --proxy-daemonset. With --tier cluster, the flag is valid only in the child process that tests a kind cluster.
func (f *runFlags) validateProxyDaemonSet() error {
	switch {
	case !f.flagSet.Changed("proxy-daemonset"):
		return nil
	case f.Tier == tierCluster && f.cluster.kindName == "":
		return usage("--proxy-daemonset requires --tier kind, because it stops processes on the nodes")
	case f.kind.reusedCluster != "" && !f.cluster.disposable:
		return usage("--proxy-daemonset stops the proxy, so with --reuse it requires --disposable")
	}
	if _, err := proxyset.ParseName(f.cluster.proxyDaemonSet); err != nil {
		return usage("--proxy-daemonset: %w", err)
	}
	return nil
}

func (t *clusterTier) openProxyDaemonSet(ctx context.Context) (*proxyset.Set, error) {
	name, _ := proxyset.ParseName(t.proxyDaemonSet) // validateProxyDaemonSet has checked it
	config, err := clientcmd.BuildConfigFromFlags("", t.kubeconfig)
	if err != nil {
		return nil, err
	}
	client, err := apiclient.New(config)
	if err != nil {
		return nil, err
	}
	shell, err := kindcluster.NodeShell(t.kindName)
	if err != nil {
		return nil, err
	}
	return proxyset.Open(ctx, client, name, shell)
}
