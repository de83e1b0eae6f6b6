package cli

import (
	"context"
	"errors"
	"os"
	"slices"
	"strconv"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/cli/options"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/clusterrun"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/util/redact"
)

func (f *runFlags) clusterServiceCIDRs() []string {
	if len(f.ServiceCIDRs) == 0 {
		return []string{spec.DefaultServiceCIDRs[:1].String()}
	}
	return f.ServiceCIDRs
}

// provisionClusters returns the target for a run that tests each cluster in a child process. Each child process gets extraFlags.
func (f *runFlags) provisionClusters(p *pipeline.Plan, extraFlags []string, openClusters func(clusterrun.Options) (*clusterrun.Run, error)) (*pipeline.Target, error) {
	clusters, err := openClusters(clusterrun.Options{
		Keep: f.keep, Selection: p.Selection, Traffic: p.Traffic, AgentImage: f.agentImage, ReportDir: p.ReportDir, Bundle: f.bundle,
		Expectations: p.ExpectationsFor, FailFast: p.FailFast, Out: p.Out, Err: redact.Writer{Out: os.Stderr}, Terminal: p.Terminal,
		Runnable:  func(u *schedule.Unit) harness.Plan { return p.Runnable(new(predictedDescription(new(u.Options())))) },
		Arguments: func(c clusterrun.Judged) []string { return f.childArguments(extraFlags, c) },
	})
	if broken := (*clusterrun.BrokenError)(nil); errors.As(err, &broken) {
		return nil, &pipeline.EnvironmentError{Err: err}
	}
	if err != nil {
		return nil, usage("%w", err)
	}
	signalHandler.setLeftoverWarning(clusters.Leaves)
	// Always allow the longer cleanup time, because the child process itself gives up if its cluster stops responding.
	if f.Tier == tierKind || f.keep {
		signalHandler.extendCleanupWhile(func() bool { return true })
	}
	release := func() {}
	return &pipeline.Target{
		Delegate: func(ctx context.Context, run report.Run) (*report.Report, error) {
			defer func() { release = signalHandler.holdTimeout() }() // the child processes may have used up the time for the report
			return clusters.Judge(ctx, run)
		},
		Reported: clusters.RemoveParts,
		Release: func() {
			release()
			clusters.Close()
		},
	}, nil
}

// parentOutputTerminal is the value of --parent-output that enables colors.
const parentOutputTerminal = "terminal"

// childArguments are the arguments of the process that tests one cluster.
func (f *runFlags) childArguments(extraFlags []string, c clusterrun.Judged) []string {
	output := "pipe"
	if f.Terminal {
		output = parentOutputTerminal
	}
	args := slices.Concat([]string{
		"run", "--tier", tierCluster, "--tier-name", f.Tier, "--kubeconfig", c.Kubeconfig, "--service-cidr", c.ServiceCIDR,
		"--report-dir", c.ReportDir, "--agent-image", c.AgentImage, "--outside", c.Outside, "--of-kind", c.OfKind, "--parent-output", output,
	}, extraFlags, f.optionTable.Arguments(f.flagSet, options.NoForward))
	if c.Cores > 0 {
		args = append(args, "--cores", strconv.Itoa(c.Cores))
	}
	if c.Others != "" {
		args = append(args, "--others", c.Others, "--shard=") // clear --shard, because the --others file already lists the checks of other shards
	}
	return args
}
