package cli

import (
	"context"
	"fmt"
	"os"
	"runtime"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/tier/agent"
)

func newAgent() *cobra.Command {
	return &cobra.Command{
		Use:    "agent",
		Short:  "serve and send test traffic inside a test pod",
		Args:   rejectArguments,
		Hidden: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			config, err := agent.ParseConfig(os.Getenv(agent.ConfigVariable))
			if err != nil {
				return usage("environment variable %s: %w", agent.ConfigVariable, err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "agent in pod %s: serving %d ports, control port %d\n", config.Pod, len(config.Ports), config.Control)
			runtime.GOMAXPROCS(agent.Threads)
			signalHandler.disable() // a test pod must keep serving after SIGTERM, until it is killed
			if err := agent.Run(context.WithoutCancel(cmd.Context()), config); err != nil {
				return harnessError("agent in pod %s: %w", config.Pod, err)
			}
			return nil
		},
	}
}
