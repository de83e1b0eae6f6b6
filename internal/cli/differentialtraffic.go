package cli

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/selfcheck/differential/traffic"
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
)

type differentialTrafficFlags struct {
	randomFlags
	version            string
	proxy              dataplane.ProxyOptions
	convergenceTimeout time.Duration
}

func newDifferentialTraffic() *cobra.Command {
	f := &differentialTrafficFlags{}
	cmd := &cobra.Command{
		Use:   "traffic [FILE...]",
		Short: "compare the reference implementation with a real proxy on random Services",
		Long: `Create and update random Services and EndpointSlices in the reference implementation and in a lab. Then send traffic from pods, nodes and external clients.
The endpoints reached, the source IPs they see, and how connections fail are compared. The share of traffic that each endpoint receives is ignored.

A reproducible difference is reduced to a minimal scenario, saved to a file, and printed as kubectl commands.
Pass saved files as arguments to replay them. The last line of output shows how to resume a run.

Exit codes: 0 no differences, 1 differences found, 2 interrupted or a component exited, 64 usage error.`,
		Example: `  conformance differential traffic --for 10m
  conformance differential traffic --proxy-mode nftables --seed 42 --from 1200
  conformance differential traffic conformance-report/differential/traffic-42-17-1.json`,
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd.Context(), cmd.OutOrStdout(), args) },
	}
	flags := cmd.Flags()
	f.register(flags, 24)
	flags.StringVar(&f.version, "kubernetes-version", programs.DefaultVersion, "Kubernetes version of the lab")
	flags.DurationVar(&f.convergenceTimeout, "patience", traffic.Patience, "how long to wait for a change to take effect in the lab")
	proxyModeOptionTable(&f.proxy.Mode).Register(flags)
	proxyOptions(&f.proxy).Register(flags)
	return cmd
}

func (f *differentialTrafficFlags) run(ctx context.Context, out io.Writer, files []string) error {
	inputs, err := readInputs(files, traffic.Parse)
	if err != nil {
		return usage("%w", err)
	}
	if err := f.validate(files); err != nil {
		return err
	}
	if f.convergenceTimeout <= 0 {
		return usage("--patience must be positive")
	}
	if err := validateProxy(&f.proxy); err != nil {
		return err
	}
	s := scenarioSuite{filePrefix: "traffic", sentNoun: "probes", observer: traffic.Observer{}, generate: traffic.Random, convergenceTimeout: f.convergenceTimeout}
	for _, t := range traffic.Tolerances {
		s.toleratedKinds = append(s.toleratedKinds, [2]string{t.Name, t.Why})
	}
	return s.run(ctx, out, &f.randomFlags, lab.Options{Version: f.version, DataPlane: true, Proxy: f.proxy}, files, inputs)
}
