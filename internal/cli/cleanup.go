package cli

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/util/kubeconfig"
)

func newCleanup() *cobra.Command {
	var files, contextName string
	var timeout time.Duration
	var as string
	cmd := &cobra.Command{
		Use:   "cleanup",
		Short: "remove what killed runs left behind, on this machine and in a cluster",
		Long: `Remove what killed runs left behind. The next run also does this on this machine.

On this machine, it removes your orphaned temporary directories, lab processes and kind clusters, and runs the teardown
command for clusters of --cluster-command. From a cluster of --reuse, it removes the packet filter and the external client.

With --kubeconfig or --context, or in a pod, it also deletes the namespaces, IPAddresses and ServiceCIDRs labeled
service-conformance/run, waits until they are gone, and restores the DNS Service if a run with --disposable removed it.
It never removes another controller's finalizer, such as that of a load balancer. Do not use it while a run is using the cluster.

It exits 70 if something could not be removed.`,
		Args: rejectArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if timeout <= 0 {
				return usage("--timeout %s: it must be positive", timeout)
			}
			paths, left := removeLeftovers()
			for _, path := range paths {
				fmt.Fprintln(cmd.OutOrStdout(), "directory", path)
			}
			if left != nil {
				left = harnessError("remove what a killed run has left on this machine: %w", left)
			}
			if files == "" && contextName != "" {
				files = cmp.Or(kubeconfig.Default(), clientcmd.RecommendedHomeFile)
			}
			if files == "" && as != "" {
				return usage("--as needs --kubeconfig or --context")
			}
			if files == "" && !inPod() {
				return left
			}
			client, err := cluster.ConnectTo(files, contextName, as)
			if err != nil {
				return usage("%w", err)
			}
			ctx, cancel := context.WithTimeoutCause(cmd.Context(), timeout, fmt.Errorf("that took longer than --timeout %s", timeout))
			defer cancel()
			removed, err := cluster.Cleanup(ctx, client, 0)
			for _, name := range removed {
				fmt.Fprintln(cmd.OutOrStdout(), "namespace", name)
			}
			if err != nil {
				return cmp.Or(errorIfInterrupted(cmd.Context(), err), harnessError("%w", err))
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%d namespaces removed\n", len(removed))
			return left
		},
	}
	cmd.Flags().StringVar(&files, "kubeconfig", "", "kubeconfig of the cluster to clean up (default in a pod: its service account)")
	cmd.Flags().StringVar(&contextName, "context", "", "kubeconfig context of the cluster to clean up")
	cmd.Flags().StringVar(&as, "as", "", "`user` or service account to impersonate, with --kubeconfig or --context")
	cmd.Flags().DurationVar(&timeout, "timeout", 5*time.Minute, "how long to wait for the namespaces to be deleted")
	return cmd
}
