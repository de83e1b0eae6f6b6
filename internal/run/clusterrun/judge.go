package clusterrun

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
	"github.com/service-conformance/conformance/internal/util/kubeconfig"
)

// testCluster tests the i-th cluster and returns its report. All checks are inconclusive if testing fails, or if creation failed with err.
func (r *Run) testCluster(ctx context.Context, i int, c *readyCluster, err error, phase *serialPhase) *report.Report {
	if ctx.Err() != nil {
		if err != nil && !errors.Is(err, context.Canceled) {
			r.printCleanupError(err)
		}
		return r.inconclusiveReport(i, result.Interrupted)
	}
	if err != nil {
		on := r.cidrs[i]
		if r.discoverCIDR {
			on = r.clusterName(i)
			if r.usesExistingCluster {
				on = c.Name
			}
		}
		if r.Bundle != nil {
			fmt.Fprintln(r.Err, "conformance:", err)
			err = errors.New("its setup failed")
		}
		fmt.Fprintf(r.Out, "\nno checks ran on %s: %v\n", on, err)
		return r.inconclusiveReport(i, "no cluster: "+err.Error())
	}
	if c.creationTime == 0 {
		fmt.Fprintf(r.Out, "using cluster %s with Service CIDR %s\n", c.Name, r.cidrs[i])
	} else if i == 0 {
		fmt.Fprintf(r.Out, "cluster %s with Service CIDR %s is ready after %.0f s\n", c.Name, r.cidrs[i], c.creationTime.Seconds())
	}
	var preparing sync.WaitGroup
	outside, remove, unfence := "", func() {}, func() {}
	if r.onKind { // if the run sends traffic, block egress on every kind cluster: even one without test traffic runs a DNS server
		preparing.Go(func() { unfence = r.blockStrayEgress(ctx, i, c) })
	}
	if r.Outside != "" {
		outside = r.awaitExternalClient(ctx, c, r.cidrs[i])
	} else if r.units[i].CarriesTraffic {
		outside, remove = r.startExternalClients(ctx, c)
	}
	preparing.Wait()
	r.Bundle.AddCluster(ctx, kubeconfig.Source{Files: c.Kubeconfig}, outside)
	judged, err := r.testInChild(ctx, i, c.Cluster, outside, phase)
	r.Bundle.AddCluster(ctx, kubeconfig.Source{Files: c.Kubeconfig}, outside)
	r.cleanUpNowOrOnClose(ctx, func() {
		var undoing sync.WaitGroup
		undoing.Go(remove)
		if ctx.Err() == nil || r.usesExistingCluster || r.Keep { // an interrupted run that deletes the cluster need not remove the egress filter
			undoing.Go(unfence)
		}
		undoing.Wait()
	})
	switch {
	case ctx.Err() != nil && err == nil:
		return judged
	case ctx.Err() != nil:
		return r.inconclusiveReport(i, result.Interrupted)
	case err != nil:
		return r.inconclusiveReport(i, r.exportLogsForError(ctx, i, c.Cluster, fmt.Errorf("cluster %s could not be tested: %w", c.Name, err)).Error())
	case judged.ExitCode() != report.ExitConformant:
		fmt.Fprintln(r.Out, r.exportLogsForError(ctx, i, c.Cluster, fmt.Errorf("cluster %s: %s", c.Name, judged.VerdictLine())))
	}
	return judged
}

// exportLogsForError saves the cluster's logs, which deletion would lose, and returns the given error with the logs' location appended.
func (r *Run) exportLogsForError(ctx context.Context, i int, c *kindcluster.Cluster, cause error) error {
	if err := c.ExportLogs(ctx, r.logsDir(i)); err != nil {
		return fmt.Errorf("%w; its logs could not be exported: %w", cause, err)
	}
	return fmt.Errorf("%w; its logs are in %s", cause, r.logsDir(i))
}

func discoverServiceCIDR(ctx context.Context, file string) (string, error) {
	c, err := cluster.Open(ctx, cluster.Options{Kubeconfig: file})
	if err != nil {
		return "", err
	}
	return spec.ServiceCIDRs(c.ServiceCIDRs()).String(), nil
}

// inconclusiveReport returns a report in which every check of the i-th cluster is inconclusive for the given reason.
func (r *Run) inconclusiveReport(i int, reason string) *report.Report {
	return pipeline.Undecided(schedule.Placed(r.units[i:i+1], false), !r.discoverCIDR, reason)
}
