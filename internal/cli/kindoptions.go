package cli

import "github.com/service-conformance/conformance/internal/cli/options"

func (f *runFlags) kindOptions() options.Table {
	return options.Table{
		{Name: "node-image", Value: &f.kind.nodeImage, Help: "kind node image, which sets the Kubernetes version (default: kind's own)"},
		{Name: "kind-config", Value: &f.kind.kindConfigFile, Help: "kind's own configuration file for the cluster; with --service-cidr, the template of each cluster"},
		{Name: "kind-cluster", Value: &f.kind.clusterFiles, Traits: options.Repeated, Help: "file that describes a cluster (see fixtures/kind; kind's own format works too), in place of --service-cidr and --proxy-mode; repeat it for more"},
		{Name: "workers", Value: &f.kind.workers, Help: "number of worker nodes in each cluster that carries traffic"},
		{Name: "kind-parallel", Value: &f.kind.maxClusters, Help: "maximum number of concurrent clusters; fewer if memory is short, and if unset, more on a large machine"},
		{Name: "kind-setup", Value: &f.kind.setUpCommand, Traits: options.Shell, Help: "shell command that installs the implementation in each new cluster; placeholders: {name}, {kubeconfig}"},
		{Name: "reuse", Value: &f.kind.reusedCluster, Help: "test the existing kind cluster with this name as a cluster in use, and keep it"},
	}.For(options.NoForward, tierKind)
}
