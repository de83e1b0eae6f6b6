package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/differential/dns"
	"github.com/service-conformance/conformance/internal/differential/random"
	"github.com/service-conformance/conformance/internal/lab"
	"github.com/service-conformance/conformance/internal/lab/programs"
)

type differentialDNS struct {
	randomFlags
	version  string
	patience time.Duration
}

func newDifferentialDNS() *cobra.Command {
	f := &differentialDNS{}
	cmd := &cobra.Command{
		Use:   "dns [FILE...]",
		Short: "compare the reference implementation with CoreDNS on random Services",
		Long: `Create and update random Services and EndpointSlices in the reference implementation and in a lab with CoreDNS.
The DNS records of Services, ports and endpoints are compared, including reverse lookups.

A reproducible difference is reduced to a minimal zone, saved to a file, and printed as kubectl commands.
Pass saved files as arguments to replay them. The last line of output shows how to resume a run.

Exit codes: 0 no differences, 1 differences found, 2 interrupted or a component exited, 64 usage error.`,
		Example: `  conformance differential dns --for 10m
  conformance differential dns conformance-report/differential/dns-42-17-1.json`,
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd.Context(), cmd.OutOrStdout(), args) },
	}
	flags := cmd.Flags()
	f.register(flags, 12)
	flags.StringVar(&f.version, "kubernetes-version", programs.DefaultVersion, "Kubernetes version of the lab")
	flags.DurationVar(&f.patience, "patience", dns.Patience, "how long to wait for a change to take effect in the lab")
	return cmd
}

func (f *differentialDNS) run(ctx context.Context, out io.Writer, files []string) error {
	inputs, err := readInputs(files, dns.Parse)
	if err != nil {
		return usage("%w", err)
	}
	if err := f.validate(files); err != nil {
		return err
	}
	if f.patience <= 0 {
		return usage("--patience must be positive")
	}
	return f.besideLab(ctx, out, lab.Options{Version: f.version, DataPlane: true}, func(sound, other candidate.Candidate) error {
		pair := &dns.Pair{Patience: f.patience}
		if pair.Reference, err = dns.NewSide(ctx, "reference", sound); err == nil {
			pair.Real, err = dns.NewSide(ctx, "lab", other)
		}
		if err != nil {
			return incomplete(ctx, err)
		}
		s := suite[dns.Zone, dns.Difference]{
			Test: random.Test[dns.Zone, dns.Difference]{Make: dns.Random, Compare: pair.Compare, Slots: dns.Slots},
			name: "dns", shrink: pair.Shrink, sent: func() string { return fmt.Sprintf("%d queries", pair.Questions.Load()) },
			commands: func(z dns.Zone, d dns.Difference) (string, error) { return pair.Real.Commands(z, d.Question) },
		}
		for _, t := range dns.Tolerances {
			s.tolerated = append(s.tolerated, [2]string{t.Name, t.Why})
		}
		return s.compare(ctx, out, &f.randomFlags, other, files, inputs)
	})
}
