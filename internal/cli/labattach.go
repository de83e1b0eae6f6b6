package cli

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
	"github.com/service-conformance/conformance/internal/tier/lab/standing"
)

// programRunner is implemented by test targets that run programs, such as etcd and kube-proxy, and can report their exits and save their logs.
type programRunner interface {
	OnEnd(func(lab.Log))
	KeepLogs(dir string) ([]lab.Log, error)
}

// reexecInLab re-executes this program in the network namespace of the named running lab, unless it is already in that namespace. If it ran a
// child, done is true and err carries the child's exit code.
func reexecInLab(ctx context.Context, name string) (done bool, err error) {
	if isolation.Entered() {
		return false, nil
	}
	code, err := withForwardedSignals(ctx, func(signals <-chan os.Signal) (int, error) { return standing.Enter("", name, signals) })
	if err != nil {
		return false, labErrorWithExitCode(ctx, err)
	}
	return true, &exitError{code: code}
}

// attachLab connects to the running lab whose network namespace this process has entered, and returns it as the implementation to test.
func attachLab(ctx context.Context) (candidate.Candidate, error) {
	a, err := standing.Attach(ctx)
	if err != nil {
		return nil, labErrorWithExitCode(ctx, err)
	}
	return a, nil
}

func newLabRestartProxy() *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use:   "restart-proxy NODE…",
		Short: "restart the proxy on nodes of a running lab",
		Long: `Restart the proxy on the given nodes with its original command, and wait until it is ready. The rules that it programmed stay in place,
as they would after a crash. Pods, Services and the API server are not affected. Use this to test a new build of your proxy.`,
		Example: `  conformance lab up --proxy-command './my-proxy --kubeconfig {kubeconfig} --node {node}'
  go build ./cmd/my-proxy && conformance lab restart-proxy node-1 node-2 node-3 && conformance run --tier lab --attach --focus proxy-tcp-forwarded`,
		Args: requireArguments(cobra.MinimumNArgs(1), "specify at least one node, for example: conformance lab restart-proxy node-1"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return restartProxies(cmd.Context(), cmd.OutOrStdout(), name, args)
		},
	}
	addLabNameFlag(cmd, &name)
	return cmd
}

func restartProxies(ctx context.Context, out io.Writer, name string, nodes []string) error {
	var restarting errgroup.Group
	for _, node := range nodes {
		restarting.Go(func() error { return standing.RestartProxy(ctx, "", name, node) })
	}
	if err := restarting.Wait(); err != nil {
		return labErrorWithExitCode(ctx, err)
	}
	for _, node := range nodes {
		fmt.Fprintf(out, "the proxy on %s is ready\n", node)
	}
	return nil
}
