package cli

import (
	"slices"

	"github.com/service-conformance/conformance/internal/cli/options"
)

func (f *runFlags) clusterOptions() options.Table {
	return slices.Concat(
		options.Table{
			{Name: "agent-image", Value: &f.agentImage, Help: "image for test pods that contains the agent (see conformance image); by default the kind tier builds one, and the cluster tier uses --base-image"},
			{Name: "allow-disruptive", Value: &f.cluster.allowDisruptive, Help: "allow checks that provision load balancers, exclude a node from all of them, take any node port of the range, or could crash a faulty proxy, DNS server or controller"},
			{Name: "disposable", Value: &f.cluster.disposable, Help: "the existing cluster is only for tests: checks may fill its Service CIDR, add others, remove its DNS Service temporarily, and crash a faulty proxy"},
			{Name: "keep", Value: &f.keep, Help: "keep the clusters that the run creates, and print where their kubeconfigs are; on an existing cluster, stop at the first failure and keep its namespace"},
		}.For(options.NoForward, tierKind, tierCluster),
		options.Table{
			{Name: "service-cidr-pool", Value: &f.cluster.cidrPool, Help: "unused `CIDRs` from which checks add temporary ServiceCIDRs to a disposable cluster, or \"none\" (default 198.18.0.0/16, 100.127.0.0/16, 2001:db8:52::/110)"},
			{Name: "proxy-daemonset", Value: &f.cluster.proxyDaemonSet, Help: "on kind, the `[NAMESPACE/]NAME` of your proxy's DaemonSet, whose pods checks may then stop and restart (default namespace: kube-system)"},
		}.For(0, tierKind, tierCluster),
		options.Table{
			{Name: "kubeconfig", Value: &f.cluster.kubeconfig, Help: "kubeconfig file (default: $KUBECONFIG, ~/.kube/config, or the service account of the pod)"},
			{Name: "context", Value: &f.cluster.contextName, Traits: options.Common, Help: "kubeconfig context; implies --tier cluster (default: the current one)"},
			{Name: "as", Value: &f.cluster.impersonate, Help: "`user` or service account to impersonate, as with kubectl"},
			{Name: "outside", Value: &f.cluster.outsideFile, Help: "file that conformance outside wrote on the external client; with --cluster-command, it takes the same placeholders"},
			{Name: "cluster-command", Value: &f.cluster.commands.create, Traits: options.Shell, Help: "shell command that creates a cluster and prints its kubeconfig, run for each --service-cidr; placeholders: {name}, {service-cidr}"},
			{Name: "cluster-teardown-command", Value: &f.cluster.commands.teardown, Traits: options.Shell, Help: "shell command that deletes a cluster of --cluster-command, even an incomplete one; same placeholders"},
		}.For(options.NoForward, tierCluster),
		f.cluster.policy.options().For(0, tierCluster),
	)
}
