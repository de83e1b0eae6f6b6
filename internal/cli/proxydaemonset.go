package cli

import (
	"context"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/kindcluster"
	"github.com/service-conformance/conformance/internal/tier/proxyset"
)

// validateProxySet checks --proxy-daemonset. The process that tests a kind cluster gets it with --tier cluster.
func (f *runFlags) validateProxySet() error {
	switch {
	case !f.given.Changed("proxy-daemonset"):
		return nil
	case f.Tier == onCluster && f.cluster.kindName == "":
		return usage("--proxy-daemonset requires --tier kind, because it stops processes on the nodes")
	case f.kind.reuse != "" && !f.cluster.disposable:
		return usage("--proxy-daemonset stops the proxy, so with --reuse it requires --disposable")
	}
	if _, err := proxyset.ParseName(f.cluster.proxySet); err != nil {
		return usage("--proxy-daemonset: %w", err)
	}
	return nil
}

func (t *clusterTier) openProxySet(ctx context.Context) (*proxyset.Set, error) {
	name, _ := proxyset.ParseName(t.proxySet) // validateProxySet has checked it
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
