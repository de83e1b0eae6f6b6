package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/observe"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/util/plaintext"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

// flagsRejectedByInit are the flags of `conformance run` that `conformance init` rejects, because they select checks or process check results.
var flagsRejectedByInit = []string{
	"focus", "skip", "smoke", "quick", "slow", "essential", "shard", "implementation", "feature", "profile", "expectations", "strict", "require-complete",
	"fail-fast", "fail-on-unexpected-pass", "show-known-deviations", "metrics", "print-report", "junit-property", "sonobuoy", "resume", "rerun",
}

func newInit() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "init",
		Short: "observe an implementation, and write a first implementation file",
		Long: `Observe how an implementation behaves where the specification leaves a choice, and which optional features work.
Write the result as a commented implementation file for run and certify. An existing file is never overwritten.

It takes the tier flags of run, and has the same safeguards on a cluster in use. What it cannot observe is left out,
with the reason. With --disposable, so is an optional profile that certify could not complete with the same flags.
With --suite proxy, the file claims only what a service proxy implements: no API server, DNS, controllers or kubelet.
It writes reports only with --report-dir. Exit 2 if nothing could be observed.`,
		Example: `  conformance init --tier cluster --context staging --out implementation.yaml
  conformance init --suite proxy --tier lab --proxy-command 'example-proxy --kubeconfig={kubeconfig}'`,
		Args: rejectArguments,
	}
	out := cmd.Flags().String("out", "implementation.yaml", "file to write, which must not exist")
	f := newRunFlags(cmd)
	for _, name := range flagsRejectedByInit {
		f.flagSet.Lookup(name).Hidden = true
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		signalHandler.handleClosedPipe()
		if err := f.readConfig(); err != nil {
			return err
		}
		return f.withConfigHint(f.runInit(cmd.Context(), cmd.OutOrStdout(), *out))
	}
	return cmd
}

func (f *runFlags) runInit(ctx context.Context, out io.Writer, path string) error {
	if i := slices.IndexFunc(flagsRejectedByInit, f.flagSet.Changed); i >= 0 {
		return usage("--%s cannot be used with init, which chooses its own checks", flagsRejectedByInit[i])
	}
	proxyOnly := len(f.Suites) > 0
	if proxyOnly && !slices.Equal(f.Suites, []string{string(spec.Proxy)}) {
		return usage("init takes only --suite proxy, for the claim of a service proxy; omit --suite for any other claim")
	}
	if !f.flagSet.Changed("tier") {
		return usage("init requires --tier, such as --tier cluster for the cluster of your kubeconfig")
	}
	if err := checkNewFile(path); err != nil {
		return usage("--out: %w", err)
	}
	f.warnAboutCertifyGaps = true
	result, err := f.observe(ctx, out)
	if err != nil {
		return err
	}
	if result.Residue != nil {
		for _, left := range result.Residue.Left {
			fmt.Fprintln(out, "left in the cluster:", plaintext.Line(left))
		}
	}
	found := observe.Read(result)
	if len(found.Working) == 0 && len(found.Declarations) == 0 {
		return &exitError{report.ExitUnknown, fmt.Errorf("nothing could be observed, so %s was not written; core: %s", path, found.Missing[spec.ProfileCore])}
	}
	if proxyOnly {
		found.KeepProxy()
	}
	if what := result.Candidate; f.cluster.disposable { // with --disposable, claim only the profiles that certify could complete
		what.Declarations = map[spec.Declarable]string{}
		maps.Copy(what.Declarations, result.Candidate.Declarations)
		maps.Copy(what.Declarations, found.Declarations)
		found.KeepCertifiable(func(claim []spec.Profile) map[spec.Profile]string {
			return pipeline.ProfileGaps(&what, found.ServiceCIDRs, claim)
		})
	}
	if err := writeNewFile(path, found.File(featureOfDeclaration), 0o644); err != nil {
		return usage("--out: %w", err)
	}
	fmt.Fprintf(out, "wrote %s: %d of %d declarations observed, claiming %v\n", path, len(found.Declarations), len(spec.Declarables), found.Profiles())
	for _, line := range found.LeftOut() {
		fmt.Fprintln(out, "left out", plaintext.Line(line))
	}
	fmt.Fprintln(out, "review it and fill in the submitter, then pass it to run or certify with --implementation")
	return nil
}

// observe runs the checks that detect the implementation's behavior, without printing their verdicts.
func (f *runFlags) observe(ctx context.Context, out io.Writer) (*report.Report, error) {
	if err := observe.Enable(); err != nil {
		return nil, harnessError("%w", err)
	}
	for _, pattern := range observe.Focus() {
		f.setFlag("focus", pattern)
	}
	f.setFlag("skip", observe.Skip)
	f.DerivedFocus, f.Suites = true, nil // a proxy's features also need checks of the API
	if !f.flagSet.Changed("report-dir") {
		dir, err := scratch.New("init")
		if err != nil {
			return nil, harnessError("%w", err)
		}
		defer dir.Remove()
		f.ReportDir = filepath.Join(dir.Path, "report")
	}
	p, err := f.plan(out)
	if err != nil {
		return nil, err
	}
	if err := p.SetAside(); err != nil {
		return nil, usage("%w", err)
	}
	if done, err := f.lab.reexecIfNeeded(ctx, f, p); done || err != nil {
		return nil, cmp.Or[error](err, &exitError{}) // if err is nil, a child process wrote the file, so exit with code 0
	}
	result, err := p.Run(ctx, func(ctx context.Context) (*pipeline.Target, error) {
		target, err := f.selectedTier().provision(ctx, f, p)
		if err == nil {
			fmt.Fprintf(out, "observing with %d checks\n", p.Checks)
			done := 0
			p.OnVerdict = func(*report.CheckVerdict) {
				done++
				if done%10 == 0 {
					fmt.Fprintf(out, "%d/%d checks\n", done, p.Checks)
				}
			}
		}
		p.Out = io.Discard
		return target, err
	})
	switch {
	case err != nil || ctx.Err() != nil:
		return nil, exitErrorFor(ctx, result, errors.Join(err, ctx.Err()))
	case len(result.Ended) > 0:
		return nil, &exitError{report.ExitUnknown, fmt.Errorf("%s failed: %s", result.Ended[0].Program, result.Ended[0].How)}
	}
	return result, nil
}
