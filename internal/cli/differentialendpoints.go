package cli

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/reference/apiserver"
	"github.com/service-conformance/conformance/internal/selfcheck/differential"
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
)

type differentialEndpointsFlags struct {
	randomFlags
	version string
}

func newDifferentialEndpoints() *cobra.Command {
	f := &differentialEndpointsFlags{}
	cmd := &cobra.Command{
		Use:   "endpoints [FILE...]",
		Short: "compare the reference implementation with the endpoint controllers on random Pod changes",
		Long: `Apply random Pod and Service changes to the reference implementation and to a lab that runs the Kubernetes endpoint controllers.
Services have either a selector or manually managed Endpoints. The resulting EndpointSlices and Endpoints are compared.

A reproducible difference is reduced to a minimal sequence, saved to a file, and printed with both results.
Pass saved files as arguments to replay them. The last line of output shows how to resume a run.

Exit codes: 0 no differences, 1 differences found, 2 interrupted or a component exited, 64 usage error.`,
		Example: `  conformance differential endpoints --for 10m
  conformance differential endpoints conformance-report/differential/endpoints-42-17-1.json`,
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd.Context(), cmd.OutOrStdout(), args) },
	}
	flags := cmd.Flags()
	f.register(flags, 12)
	flags.StringVar(&f.version, "kubernetes-version", programs.DefaultVersion, "Kubernetes version of the lab")
	return cmd
}

func (f *differentialEndpointsFlags) run(ctx context.Context, out io.Writer, files []string) error {
	s := sequenceSuite{
		filePrefix: "endpoints", version: f.version, generate: differential.RandomPods, compare: (*differential.Pair).CompareControllers, shrink: (*differential.Pair).ShrinkControllers,
		reference: apiserver.Options{Controllers: true}, lab: lab.Options{Controllers: dataplane.EndpointControllers},
		prepare: (*differential.Pair).Nodes,
	}
	return s.run(ctx, out, &f.randomFlags, files)
}
