package cli

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/selfcheck/differential"
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/controlplane"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
)

type differentialAPIFlags struct {
	randomFlags
	version string
	servers programs.ServerOptions
}

func newDifferentialAPI() *cobra.Command {
	f := &differentialAPIFlags{}
	cmd := &cobra.Command{
		Use:   "api [FILE...]",
		Short: "compare the reference implementation with kube-apiserver on random requests",
		Long: `Send random request sequences to the reference implementation and to kube-apiserver. They cover Services, EndpointSlices, Endpoints, ServiceCIDRs and IPAddresses.
Status codes, reasons, field paths, warnings and objects are compared. Message text and server-assigned values are ignored.

A reproducible difference is reduced to a minimal sequence, saved to a file, and printed with both responses.
Pass saved files as arguments to replay them. The last line of output shows how to resume a run.

Exit codes: 0 no differences, 1 differences found, 2 interrupted or a component exited, 64 usage error.`,
		Example: `  conformance differential api --for 10m
  conformance differential api --kubernetes-version v1.33.13 --seed 42
  conformance differential api conformance-report/differential/api-42-17-1.json`,
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd.Context(), cmd.OutOrStdout(), args) },
	}
	flags := cmd.Flags()
	f.register(flags, 8)
	flags.StringVar(&f.version, "kubernetes-version", programs.DefaultVersion, "Kubernetes version of the lab")
	serverOptions(&f.servers).Register(flags)
	return cmd
}

func (f *differentialAPIFlags) run(ctx context.Context, out io.Writer, files []string) error {
	if err := validateServers(f.servers); err != nil {
		return err
	}
	v, err := programs.ParseVersion(f.version)
	if err != nil {
		return usage("%w", err)
	}
	s := sequenceSuite{
		filePrefix: "api", version: f.version, generate: differential.RandomStory, compare: (*differential.Pair).Compare, shrink: (*differential.Pair).Shrink,
		lab: lab.Options{Servers: f.servers}, tolerances: differential.Tolerances,
	}
	if v.ServiceCIDRAPI() {
		s.lab.Controllers = controlplane.ServiceCIDRController
	}
	return s.run(ctx, out, &f.randomFlags, files)
}
