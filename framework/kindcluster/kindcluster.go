// Package kindcluster creates kind clusters. Test one with package cluster, or pass the options to e2e.NewKind.
package kindcluster

import (
	"context"

	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

type (
	// Options describe a cluster.
	Options = kindcluster.Options
	// Cluster is a running cluster, which its creator must delete.
	Cluster = kindcluster.Cluster
	// Provider creates clusters with another tool. The cluster providers of e2e-framework implement it.
	Provider = kindcluster.Provider
)

// NoProxy is the Options.ProxyMode of a cluster without kube-proxy.
const NoProxy = kindcluster.NoProxy

// Create creates a cluster, waits until it is ready, and writes its kubeconfig to dir. After a failure, the cluster is deleted and kind's
// logs are in logDir. An existing cluster with the same name is an error, and is left alone.
func Create(ctx context.Context, o Options, dir, logDir string) (*Cluster, error) {
	return kindcluster.Create(ctx, o, dir, logDir)
}

// CreateFromFile is like Create, for a kind configuration file. name overrides the name in the file.
func CreateFromFile(ctx context.Context, name, file, dir, logDir string) (*Cluster, error) {
	return kindcluster.CreateFromFile(ctx, name, file, dir, logDir)
}

// CreateWith is like Create, with a provider and its configuration file. It waits for nodeCount nodes.
func CreateWith(ctx context.Context, p Provider, name, config string, nodeCount int, logDir string) (*Cluster, error) {
	return kindcluster.CreateWith(ctx, p, name, config, nodeCount, logDir)
}
