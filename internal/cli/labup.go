package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
	"github.com/service-conformance/conformance/internal/tier/lab/standing"
)

func newLabUp() *cobra.Command {
	o := standing.UpOptions{}
	var cidrs string
	cmd := &cobra.Command{
		Use:   "up",
		Short: "start a lab in the background and write a kubeconfig",
		Long: `Start etcd, kube-apiserver, kube-controller-manager and nodes in the background, and write a kubeconfig. Each node runs a service proxy.

Nodes and pods are network namespaces; ` + "`conformance lab shell`" + ` opens a shell in one.
Pods are scheduled round-robin, subject to spec.nodeName and spec.nodeSelector. Images and commands are ignored.
Each pod replies over TCP and UDP with its name and the client IP, on its container ports (80 and 8080 if it declares none).
Pods start ready; change that with kubectl patch pod NAME --subresource=status. A deleted pod keeps serving during its grace period.
Deployments, ReplicaSets, StatefulSets and cluster DNS work. kubectl logs, exec and port-forward do not;
` + "`conformance lab shell POD`" + ` runs a command in a pod.

` + "`conformance run --tier lab --attach`" + ` tests the running lab, and ` + "`conformance lab restart-proxy NODE`" + ` restarts a node's proxy.

If you cannot create network namespaces, only the control plane starts, as with --nodes 0. Explicitly requesting nodes or a proxy is then an error.`,
		Example: `  conformance lab up --kubeconfig kc
  kubectl --kubeconfig kc create deployment web --image=any --replicas=3
  kubectl --kubeconfig kc expose deployment web --port 80 --target-port 8080
  conformance lab shell node-1 -- sh -c 'curl http://$(kubectl get service web -o jsonpath={.spec.clusterIP})'
  conformance run --tier lab --attach --focus proxy-tcp-forwarded
  conformance lab down`,
		Args: rejectArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			out := cmd.OutOrStdout()
			if err := standing.CheckName(o.Name); err != nil {
				return usage("--name: %w", err)
			}
			ranges, err := spec.ParseUsableServiceCIDRs(cidrs)
			if err != nil {
				return usage("--service-cidr %s: %w", cidrs, err)
			}
			if err := validateProxy(&o.Proxy); err != nil {
				return err
			}
			if err := validateServers(o.Servers); err != nil {
				return err
			}
			if o.Nodes < 0 || o.Nodes > standing.MaxNodes {
				return usage("--nodes %d: must be between 0 and %d", o.Nodes, standing.MaxNodes)
			}
			if o.Nodes == 0 && o.Proxy != (dataplane.ProxyOptions{}) {
				return usage("the --proxy-*, --node-* and --pod-* flags cannot be used with --nodes 0")
			}
			// If the user asked for nodes, fail instead of starting without them.
			if o.Nodes > 0 && (cmd.Flags().Changed("nodes") || o.Proxy != (dataplane.ProxyOptions{})) {
				if err := dataplane.NodesWork(o.Proxy); err != nil {
					return usage("cannot create nodes on this machine: %w", err)
				}
			}
			progress, err := enableDownloads(out, &o.Options)
			if err != nil {
				return err
			}
			o.Request = candidate.Request{ServiceCIDRs: ranges}
			running, err := standing.Up(cmd.Context(), o)
			progress.clearLine()
			if err != nil {
				return labErrorWithExitCode(cmd.Context(), err)
			}
			printLabSummary(out, running)
			return nil
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&o.Version, "kubernetes-version", "", "Kubernetes version (default "+programs.DefaultVersion+")")
	flags.StringVar(&o.BinDir, "kubernetes-bin-dir", "", "directory containing the Kubernetes and etcd binaries (default: download or build them once)")
	flags.StringVar(&o.Kubeconfig, "kubeconfig", "", "path of the kubeconfig to create; must not exist")
	flags.StringVar(&cidrs, "service-cidr", spec.DefaultServiceCIDRs.String(), "Service CIDR, or a comma-separated pair for dual-stack")
	flags.IntVar(&o.Nodes, "nodes", 3, "number of nodes; 0 starts only the control plane")
	addLabNameFlag(cmd, &o.Name)
	proxyModeOptionTable(&o.Proxy.Mode).Register(flags)
	proxyOptions(&o.Proxy).Register(flags)
	serverOptions(&o.Servers).Register(flags)
	return cmd
}

func printLabSummary(out io.Writer, r *standing.Running) {
	nameFlag := ""
	if r.Name != standing.DefaultName {
		nameFlag = " --name " + r.Name
	}
	fmt.Fprintf(out, "Kubernetes %s with Service CIDR %s is running at %s\n", r.Version, strings.Join(r.ServiceCIDRs, ","), r.URL)
	if len(r.Nodes) == 0 {
		fmt.Fprintf(out, "  without nodes: %s\n", r.WithoutNodes)
	}
	for _, n := range r.Nodes {
		fmt.Fprintf(out, "  %s", n.Name)
		for _, a := range n.Addresses {
			fmt.Fprintf(out, " %s", a)
		}
		fmt.Fprintf(out, ", %s, %s\n", n.Zone, r.Proxy)
	}
	fmt.Fprintf(out, "try:\n  kubectl --kubeconfig %s get services\n", r.Kubeconfig)
	if len(r.Nodes) > 0 {
		fmt.Fprintf(out, "  kubectl --kubeconfig %s create deployment web --image=any --replicas=3\n", r.Kubeconfig)
		fmt.Fprintf(out, "  conformance lab shell%s %s\n", nameFlag, r.Nodes[0].Name)
	}
	fmt.Fprintf(out, "  conformance lab down%s\n", nameFlag)
}
