package cli

import (
	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/tier/lab/standing"
)

func newLabShell() *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use:   "shell NODE|POD|NAMESPACE/POD|outside [-- COMMAND ARG…]",
		Short: "open a shell on a node or in a pod of a running lab",
		Long: `Open $SHELL, or run a command, in the network namespace of a node or pod in a running lab.
"outside" is an external client that uses the first node as its gateway.

The shell sees this machine's files. You are root inside the namespace, so iptables, nft and ip work.
KUBECONFIG is set for use on the nodes. The command's exit code is passed through.`,
		Example: `  conformance lab shell node-1
  conformance lab shell node-2 -- nft list ruleset
  conformance lab shell web-5d9c7f7d8-x2x4l -- curl -s http://10.96.0.17`,
		Args: func(cmd *cobra.Command, args []string) error {
			dash := cmd.ArgsLenAtDash()
			if dash < 0 {
				dash = len(args)
			}
			if dash != 1 {
				return usage("specify exactly one node or pod, optionally followed by -- and a command")
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error {
			signalHandler.disable() // signals go to the command in the shell
			code, err := standing.Shell(standing.ShellOptions{Place: args[0], Command: args[1:], Name: name})
			if err != nil {
				return usage("%w", err)
			}
			if code != 0 {
				return &exitError{code: code}
			}
			return nil
		},
	}
	addLabNameFlag(cmd, &name)
	return cmd
}
