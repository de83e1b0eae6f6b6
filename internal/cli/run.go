package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/cli/options"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/clusterrun"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/util/owned"
	"github.com/service-conformance/conformance/internal/util/redact"
)

func newRun() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "run",
		Short: "run the conformance tests against an implementation",
		Long: `Run the conformance tests against an implementation.

Exit codes:
  0   every MUST requirement that was tested passed or is a known deviation
  1   a MUST requirement failed; with --expectations FILE, any requirement; with --fail-on-unexpected-pass, a known deviation passed
  2   inconclusive: a MUST requirement could not be decided, the run was interrupted, a selected suite or --focus was not tested,
      or --require-complete is not met
  64  invalid usage or configuration
  70  internal error`,
		Example: `  conformance run --tier kind                                            # create kind clusters and test them
  conformance run --tier kind --smoke                                    # a first answer, for a pull request
  conformance run --tier kind --quick                                    # the six behaviors in depth, and every feature
  conformance run --tier kind --service-cidr 10.96.0.0/24                # one Service CIDR
  conformance run --context staging --smoke                              # a cluster that you have
  conformance run --tier cluster --focus proxy-affinity-timeout --keep   # one requirement, keeping what fails
  conformance run --fault lower-band-first --focus 'alloc-*'             # see a failure, without a cluster`,
	}
	f := newRunFlags(cmd)
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		return f.setResultsAsideOnError(rejectArguments(cmd, args))
	}
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error {
		// Parsing stopped at the bad flag, so parse again to find the report directory. Its old results must be moved, or CI would take them for new ones.
		rest := pflag.NewFlagSet("", pflag.ContinueOnError)
		rest.ParseErrorsAllowlist.UnknownFlagsHandling, rest.Usage = pflag.IgnoreUnknownFlag, func() {}
		rest.AddFlag(f.flagSet.Lookup("report-dir"))
		rest.AddFlag(f.flagSet.Lookup("config"))
		_, _ = rest.Parse(os.Args[1:]), f.readConfig() // ignore these errors, and report the original flag error
		return f.setResultsAsideOnError(err)
	})
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		signalHandler.handleClosedPipe()
		if err := f.readConfig(); err != nil {
			return f.setResultsAsideOnError(err)
		}
		run := func() error { return f.withConfigHint(f.run(cmd.Context(), cmd.OutOrStdout())) }
		if f.sonobuoy.enabled {
			return f.runAsSonobuoyPlugin(cmd.OutOrStdout(), cmd.Flags(), run)
		}
		return run()
	}
	return cmd
}

// setResultsAsideOnError returns err. On an error without --resume or --rerun, it first moves older results aside, so that CI does not mistake them for new results.
func (f *runFlags) setResultsAsideOnError(err error) error {
	buildsOnThem := f.resume || f.rerunReportPath != "" || slices.ContainsFunc(os.Args, func(a string) bool { return strings.HasPrefix(a, "--resume") || strings.HasPrefix(a, "--rerun") })
	if err != nil && !buildsOnThem {
		_ = f.SetAside() // ignore a failure here, because the usage error matters more
		if f.Metrics != "" {
			_ = owned.Metrics.SetAside(f.Metrics)
		}
	}
	return err
}

func (f *runFlags) run(ctx context.Context, out io.Writer) error {
	f.KeepsEarlier = f.resume || f.rerunReportPath != ""
	if f.rerunReportPath != "" {
		if left, err := f.selectChecksToRerun(); err != nil {
			return err
		} else if !left {
			fmt.Fprintf(out, "nothing to rerun: %s has no failed or inconclusive check\n", f.rerunReportPath)
			return nil
		}
	}
	p, err := f.plan(out)
	if err != nil {
		return f.setResultsAsideOnError(err)
	}
	if err := p.SetAside(); err != nil {
		return usage("%w", err)
	}
	_, _ = removeLeftovers() // ignore the error; the lab and kind tiers report leftovers that they cannot remove
	done, enterErr := f.lab.reexecIfNeeded(ctx, f, p)
	if done {
		return enterErr
	}
	p.OnReport = func(r *report.Report) {
		if !p.Certificate || r.ExitCode() != report.ExitConformant { // a passing certify run must not exit 0 before it has written its bundle
			signalHandler.setExitCode(r.ExitCode())
		}
	}
	finished, err := p.Run(ctx, func(ctx context.Context) (*pipeline.Target, error) {
		if enterErr != nil {
			return nil, enterErr
		}
		return f.selectedTier().provision(ctx, f, p)
	})
	f.reportWritten = finished != nil
	if !f.reportWritten {
		f.reportFailedSetUp(p, f.setResultsAsideOnError(err))
	} else if len(finished.Parts) > 0 && (finished.Interrupted || finished.Verdict == result.Unknown) {
		fmt.Fprintln(out, "to continue, repeat the command with --resume")
	}
	return exitErrorFor(ctx, finished, err)
}

// reportFailedSetUp reports a run that could not start. It writes only the JUnit files, with each check as an error, so that a dashboard
// shows why nothing was tested. It writes nothing for --resume, --rerun or certify, or if a parent process or Sonobuoy reports the failure.
func (f *runFlags) reportFailedSetUp(p *pipeline.Plan, cause error) {
	if cause == nil || p.KeepsEarlier || p.Certificate || p.Part || f.sonobuoy.enabled {
		return
	}
	folder, err := report.OpenFolder(p.ReportDir) // this fails if another run is writing to the directory
	if err != nil {
		return
	}
	defer folder.Close()
	r := p.Undecided(cause)
	r.Started, r.Candidate.Tier, r.Selection = time.Now(), f.Tier, &report.Selection{JUnitProperties: p.JUnitProperties}
	r.Ended = []report.EndedProgram{{Program: "the set-up", How: redact.Credentials(cause.Error())}}
	// The caller reports cause, so a write error is dropped.
	_, _ = redact.Report(r).WriteFormats(p.ReportDir, report.FormatNamed("junit"), report.FormatNamed("requirements"))
}

// exitErrorFor returns the error that carries the exit code for the result and error of a run, or nil for exit code 0.
func exitErrorFor(ctx context.Context, result *report.Report, err error) error {
	exit, environment := (*exitError)(nil), (*pipeline.EnvironmentError)(nil)
	switch {
	case err == nil:
		if code := result.ExitCode(); code != report.ExitConformant {
			return &exitError{code: code}
		}
		return nil
	case ctx.Err() != nil && result != nil && result.ExitCode() != report.ExitConformant:
		return &exitError{result.ExitCode(), errInterrupted}
	case ctx.Err() != nil:
		return errorIfInterrupted(ctx, err)
	case errors.As(err, &exit):
		return err
	case errors.Is(err, pipeline.ErrAnotherRun), errors.Is(err, candidate.ErrContradiction):
		return usage("%w", err)
	case errors.As(err, &environment):
		return &exitError{report.ExitUnknown, err}
	}
	return harnessError("%w", err)
}

// plan validates the flags, fills in the rest of f.Config, and returns the plan of the run.
func (f *runFlags) plan(out io.Writer) (*pipeline.Plan, error) {
	f.optionTable.RegisterSecrets(f.flagSet)
	f.Out, f.Terminal = redact.Writer{Out: out}, isTerminal(out)
	f.Palette, f.Rerun, f.Part = paletteFor(f.Terminal), f.rerunCommand, f.cluster.tierNameInReport != ""
	f.OnStart, f.OnVerdict = f.sonobuoy.progress.Expect, f.sonobuoy.onVerdict
	if to := f.cluster.parentOutputKind; to != "" {
		relay := clusterrun.Relay{Out: f.Out}
		f.Palette, f.OnSchedule, f.OnProgress, f.OnVerdict = paletteFor(to == parentOutputTerminal), relay.Planned, relay.Event, relay.Verdict
		f.OnFailureOutput = relay
	}
	f.optionTable.TrimLists()
	if err := f.validate(); err != nil {
		return nil, err
	}
	if err := f.loadReportToResume(); err != nil {
		return nil, err
	}
	c := f.Config
	c.WithoutPods = f.cluster.policy.baseImage == noBaseImage
	if err := f.selectChecks(&c); err != nil {
		return nil, usage("%w", err)
	}
	p, err := pipeline.NewPlan(c)
	if err != nil {
		return nil, usage("%w", err)
	}
	if n := len(p.Dropped); n > 0 && f.rerunReportPath != "" {
		fmt.Fprintf(out, "warning: other flags exclude %d of the checks to rerun, for example: %v\n", n, p.Dropped[0])
	}
	f.setFlag("seed", p.Seed)
	p.Arguments, p.RerunFlags = f.forReport(p.Arguments), f.forReport(f.optionTable.Arguments(f.flagSet, options.NoRerun))
	p.JUnitProperties = redact.Record(p.JUnitProperties, redact.Config)
	return p, nil
}

func (f *runFlags) validate() (err error) {
	if info, err := os.Stat(f.Metrics); err == nil && info.IsDir() {
		return usage("--metrics %s is a directory; specify a file", f.Metrics)
	}
	if err := owned.Metrics.Check(f.Metrics); f.Metrics != "" && err != nil {
		return usage("--metrics: %w", err)
	}
	switch {
	case f.selectedTier() == nil:
		return usage("unknown tier %q; use reference, lab, kind or cluster", f.Tier)
	case f.ReportDir == "":
		return usage("the report directory is empty; specify a path")
	case f.Parallel <= 0 && f.flagSet.Changed("parallel"):
		return usage("--parallel %d: the number of workers must be positive", f.Parallel)
	case f.MaxWait <= 0 && f.flagSet.Changed("max-wait"):
		return usage("--max-wait %s: specify a positive duration, such as 3s", f.MaxWait)
	case f.smoke && (f.quick || f.Slow):
		return usage("--smoke is the first pass of a longer run; omit it, or --quick and --slow")
	case f.Explore <= 0 && f.flagSet.Changed("explore"):
		return usage("--explore %s: specify a positive duration, such as 10m", f.Explore)
	case (f.Explore > 0 || len(f.ReplayPaths) > 0) && (f.smoke || f.quick || f.Slow || f.shard != ""):
		return usage("--explore and --replay replace the fixed checks; run them separately from --smoke, --quick, --slow and --shard")
	case f.quick && f.Slow:
		return usage("--quick includes no slow checks; omit --slow or --quick")
	case f.strict && f.Expectations != "" && f.Expectations != "none":
		return usage("--strict allows no known deviations; omit --expectations")
	case f.strict:
		f.Expectations = "none"
	case f.FailOnUnexpectedPass && f.Expectations != "":
		f.setFlag("run-listed", true)
	}
	for _, property := range f.JUnitProperties {
		if err := report.CheckJUnitProperty(property); err != nil {
			return usage("--junit-property %q: %w", property, err)
		}
	}
	if f.Replay, err = readFindings(f.ReplayPaths); err != nil {
		return usage("%w", err)
	}
	if f.shard != "" {
		if f.Shard, err = parseShard(f.shard, os.Getenv(completionIndexEnvVar)); err != nil {
			return usage("--shard %s: %w", f.shard, err)
		}
	}
	for i, entry := range f.ServiceCIDRs {
		ranges, err := spec.ParseUsableServiceCIDRs(entry)
		if err != nil {
			return usage("--service-cidr %s: %w", entry, err)
		}
		f.ServiceCIDRs[i] = ranges.String()
	}
	warnings, err := f.optionTable.CheckTier(f.flagSet, f.Tier)
	if err != nil {
		return usage("%w", err)
	}
	for _, warning := range slices.Concat(f.appliedConfig.Warnings, warnings, options.RepeatWarnings(f.flagSet)) {
		fmt.Fprintln(f.Out, "warning:", warning)
	}
	return f.selectedTier().validate(f)
}
