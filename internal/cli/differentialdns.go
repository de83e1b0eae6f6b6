package cli

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/selfcheck/differential/dns"
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
)

type differentialDNSFlags struct {
	randomFlags
	version            string
	convergenceTimeout time.Duration
}

func newDifferentialDNS() *cobra.Command {
	f := &differentialDNSFlags{}
	cmd := &cobra.Command{
		Use:   "dns [FILE...]",
		Short: "compare the reference implementation with CoreDNS on random Services",
		Long: `Create and update random Services and EndpointSlices in the reference implementation and in a lab with CoreDNS.
The DNS records of Services, ports and endpoints are compared, including reverse lookups.

A reproducible difference is reduced to a minimal scenario, saved to a file, and printed as kubectl commands.
Pass saved files as arguments to replay them. The last line of output shows how to resume a run.

Exit codes: 0 no differences, 1 differences found, 2 interrupted or a component exited, 64 usage error.`,
		Example: `  conformance differential dns --for 10m
  conformance differential dns conformance-report/differential/dns-42-17-1.json`,
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd.Context(), cmd.OutOrStdout(), args) },
	}
	flags := cmd.Flags()
	f.register(flags, 12)
	flags.StringVar(&f.version, "kubernetes-version", programs.DefaultVersion, "Kubernetes version of the lab")
	flags.DurationVar(&f.convergenceTimeout, "patience", dns.Patience, "how long to wait for a change to take effect in the lab")
	return cmd
}

func (f *differentialDNSFlags) run(ctx context.Context, out io.Writer, files []string) error {
	inputs, err := readInputs(files, dns.Parse)
	if err != nil {
		return usage("%w", err)
	}
	if err := f.validate(files); err != nil {
		return err
	}
	if f.convergenceTimeout <= 0 {
		return usage("--patience must be positive")
	}
	s := scenarioSuite{filePrefix: "dns", sentNoun: "queries", observer: dns.Observer{}, generate: dns.Random, convergenceTimeout: f.convergenceTimeout}
	for _, t := range dns.Tolerances {
		s.toleratedKinds = append(s.toleratedKinds, [2]string{t.Name, t.Why})
	}
	return s.run(ctx, out, &f.randomFlags, lab.Options{Version: f.version, DataPlane: true}, files, inputs)
}
