// Package clusterrun runs the checks on one or more clusters. It creates each cluster, tests it in a child process (a process
// can run the checks only once), deletes it, and merges the reports. Start with Kind, Command or Existing, then Run.Judge.
package clusterrun

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/anonymize"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/milestones"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
	"github.com/service-conformance/conformance/internal/util/redact"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

// Options configure a Run.
type Options struct {
	// Keep makes the run print how to reach its clusters instead of deleting them.
	Keep      bool
	Selection runner.Selection
	// Runnable, if set, predicts which selected checks a kind cluster can run, to show progress before the cluster is ready.
	Runnable func(*schedule.Unit) harness.Plan
	// Traffic means that some selected checks send traffic.
	Traffic bool
	// AgentImage is the image of the test pods. If it is empty, an image is built for kind clusters.
	AgentImage string
	// Outside is the path of the file that describes the user's external client, or empty. It may contain {name} and {service-cidr}.
	Outside string
	// Arguments returns the command line of the child process that tests a cluster.
	Arguments func(Judged) []string
	// ReportDir is the directory for the reports and the cluster logs.
	ReportDir string
	// Bundle is set if ReportDir becomes a bundle. Nobody knows what the tools that create a cluster reveal, so their logs and errors then stay out of it.
	Bundle *anonymize.Bundle
	// Expectations returns the failures that are expected of an implementation.
	Expectations func(*candidate.Description) (report.Expectations, error)
	// FailFast skips the remaining clusters once a MUST requirement has failed.
	FailFast bool
	// Out receives progress messages. Err receives cleanup failures and the error output of child processes. Both writers are used by
	// several goroutines.
	Out, Err io.Writer
	// Terminal is true if Out is a terminal. Progress is then shown as a single line that is redrawn.
	Terminal bool
}

// Judged describes a cluster to the child process that tests it.
type Judged struct {
	Kubeconfig string
	// ServiceCIDR is the Service CIDR, or two joined by a comma.
	ServiceCIDR string
	// ReportDir is the directory for the report of this cluster.
	ReportDir string
	// Others is the path of a JSON file that lists the checks to skip because other clusters or shards run them. It may be empty.
	Others string
	// OfKind is the name of the cluster, if it is a kind cluster.
	OfKind string
	// Cores is the number of CPU cores that the schedule assigns to the cluster, or 0 if there is no schedule.
	Cores int
	// AgentImage is empty if no traffic is sent. Outside is a file for cluster.ReadOutside, or empty if there is no external client.
	AgentImage, Outside string
}

// BrokenError is a failure of the test harness, as opposed to a usage error or a failed check.
type BrokenError struct{ err error }

func (e *BrokenError) Error() string { return e.err.Error() }

// Unwrap returns the underlying error.
func (e *BrokenError) Unwrap() error { return e.err }

// Run is a run on clusters, as returned by Kind, Existing or Command. Call its methods from one goroutine.
type Run struct {
	Options
	// Leaves is a message that lists the resources that would leak if the process exited at once. It is empty if there are none.
	Leaves string

	id                  string   // random part of the cluster names
	cidrs               []string // Service CIDRs, one entry for each cluster
	discoverCIDR        bool     // the run has one cluster, whose Service CIDR must be discovered
	runsCommands        bool     // the logs have the output of commands of the user, which can reveal anything
	tempDir             *scratch.Folder
	machine             schedule.Machine
	units               []schedule.Unit
	skipListFiles       map[int]string // for each cluster index, the file that lists the checks to skip (Judged.Others)
	multiCIDR           bool           // there are several Service CIDRs, so each result is labeled with its cluster's CIDR
	create              func(ctx context.Context, i int) (*readyCluster, error)
	usesExistingCluster bool     // the run did not create the clusters, so it deletes none
	onKind              bool     // the clusters are kind clusters
	agent               agent    // test agent files; used only for kind clusters
	unlockCluster       func()   // releases the lock on an existing cluster
	deferredCleanups    []func() // cleanup that an interrupted run does after reporting
	harnessErr          error    // failures of the harness, such as a crashed child

	mu       sync.Mutex // guards deferredCleanups and harnessErr
	progress *progress
}

type readyCluster struct {
	*kindcluster.Cluster
	creationTime time.Duration // how long creating the cluster took; 0 for an existing cluster
}

// newRun returns a Run with one cluster for each Service CIDR, and creates a temporary directory for their files.
func newRun(o Options, serviceCIDRs ...string) (*Run, error) {
	folder, err := kindcluster.NewFolder()
	if err != nil {
		return nil, &BrokenError{err}
	}
	r := &Run{
		Options: o, cidrs: slices.Clone(serviceCIDRs), id: strings.ToLower(rand.Text()[:6]), tempDir: folder, unlockCluster: func() {},
		machine: schedule.Machine{Cores: 1, Clusters: 1}, skipListFiles: map[int]string{}, multiCIDR: len(serviceCIDRs) > 1,
	}
	for _, cidr := range serviceCIDRs {
		if cidr != "" {
			o.Selection.ServiceCIDRs = []string{cidr}
		}
		r.units = append(r.units, schedule.Unit{CarriesTraffic: true, Items: durations.Items(o.Selection)})
	}
	return r, nil
}

// Judge creates, tests and deletes all clusters, and merges their reports. The parameter run holds the report's metadata. The error is set if a
// child process crashed, or if the known deviations could not be read. Only in the latter case is the report nil. If ctx is canceled, Judge returns
// the report first, and leaves the remaining cleanup to Close.
func (r *Run) Judge(ctx context.Context, run report.Run) (*report.Report, error) {
	parts := make([]report.Part, len(r.cidrs))
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	r.progress = newProgress(r.Out, r.Terminal, r.plannedChecks(), time.Now)
	r.Out, r.Err = r.progress.writerAboveProgress(r.Out), r.progress.writerAboveProgress(r.Err)
	var items [][]durations.Item
	for _, u := range r.units {
		items = append(items, u.Items)
	}
	if !r.discoverCIDR { // the per-behavior status lines need the list of checks, which depends on the Service CIDR
		r.progress.milestones = milestones.New(items...)
	}
	fmt.Fprintf(r.Out, "suite %s, seed %d\n", run.SuiteVersion, run.Seed)
	hide := r.progress.show()
	create := func(ctx context.Context, i int) (*readyCluster, error) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		return r.create(ctx, i)
	}
	runClusters(ctx, r.units, r.machine, create, func(ctx context.Context, i int, c *readyCluster, err error, phase *serialPhase) {
		r.progress.markClusterBegun(i)
		merged := r.testCluster(ctx, i, c, err, phase)
		if err := redact.LogFiles(r.logsDir(i)); err != nil {
			r.recordHarnessError(fmt.Errorf("remove credentials from the logs: %w", err))
		}
		r.progress.markClusterEnded(i)
		parts[i].Report = merged
		if r.multiCIDR {
			parts[i].ServiceCIDR = r.cidrs[i]
		}
		if r.FailFast && (merged.Verdict == result.NonConformant || merged.Verdict == report.NewFailure) {
			stop()
		}
	}, func(removing context.Context, c *readyCluster) {
		r.cleanUpNowOrOnClose(ctx, func() { r.deleteOrKeepCluster(removing, c) })
	})
	hide()
	run.Duration = time.Since(run.Started)
	if err := r.loadExpectations(&run, parts); err != nil {
		return nil, err
	}
	if ctx.Err() == nil && !r.Keep && !r.usesExistingCluster {
		run.Residue = r.leftoverClusters()
	}
	if len(parts) > 1 {
		fmt.Fprintf(r.Out, "\nall %d clusters:\n", len(parts))
	}
	return report.Merge(run, parts), r.harnessErr
}

func (r *Run) plannedChecks() []pendingChecks {
	all := make([]pendingChecks, len(r.cidrs))
	for i, cidr := range r.cidrs {
		var items []durations.Item
		if i < len(r.units) {
			items = r.units[i].Items
			if r.onKind && r.Runnable != nil {
				runnable := map[string]bool{}
				for _, d := range r.Runnable(&r.units[i]) {
					runnable[d.Name] = true
				}
				items = slices.DeleteFunc(slices.Clone(items), func(item durations.Item) bool { return !runnable[item.Name] })
			}
		} else { // the cluster has no schedule.Unit, so assume that it runs the whole selection
			s := r.Selection
			s.ServiceCIDRs = []string{cmp.Or(cidr, spec.DefaultServiceCIDRs[:1].String())}
			items = durations.Items(s)
		}
		all[i] = pendingChecks{}
		for _, item := range items {
			all[i][item.Key()] = item.Time
		}
	}
	return all
}

// leftoverClusters returns the run's clusters that still exist, or nil if that cannot be determined.
func (r *Run) leftoverClusters() *environment.Residue {
	names, err := kindcluster.Remaining(r.tempDir.Path)
	if err != nil {
		return nil
	}
	left := &environment.Residue{Looked: []string{"clusters"}}
	for _, name := range names {
		left.Left = append(left.Left, "cluster "+name)
	}
	return left
}

// loadExpectations sets run.Expectations to the known deviations of the implementation that the reports in parts describe.
func (r *Run) loadExpectations(run *report.Run, parts []report.Part) (err error) {
	what := report.Described(parts)
	if what.Implementation != "" { // the name is empty if the run reached no cluster
		run.Expectations, err = r.Expectations(&what)
	}
	return err
}

// RemoveParts removes the reports of the individual clusters, once they have been merged.
func (r *Run) RemoveParts() (err error) {
	for i := range r.cidrs {
		err = errors.Join(err, os.RemoveAll(r.clusterReportDir(i)))
	}
	return err
}

// Close finishes the cleanup of an interrupted run, and removes the temporary directory unless it lists clusters that may still exist.
func (r *Run) Close() {
	var all sync.WaitGroup
	for _, f := range r.deferredCleanups {
		all.Go(f)
	}
	all.Wait()
	r.unlockCluster()
	if r.Keep {
		_ = r.tempDir.Keep()
		return
	}
	names, err := kindcluster.Commands(r.tempDir.Path)
	if len(names) > 0 {
		fmt.Fprintf(r.Err, "conformance: clusters may still exist: %s; `conformance cleanup` retries the teardown command\n", strings.Join(names, ", "))
	}
	if err == nil && len(names) == 0 {
		r.tempDir.Remove()
	}
}

// cleanUpNowOrOnClose calls f, or defers it to Close if ctx is canceled. An interrupted run writes its report first, as it may be killed during cleanup.
func (r *Run) cleanUpNowOrOnClose(ctx context.Context, f func()) {
	if ctx.Err() == nil {
		f()
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.deferredCleanups = append(r.deferredCleanups, f)
}

func (r *Run) recordHarnessError(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.harnessErr = errors.Join(r.harnessErr, err)
}

// deleteOrKeepCluster deletes a cluster that the run created. With Keep, it prints how to reach the cluster instead.
func (r *Run) deleteOrKeepCluster(ctx context.Context, c *readyCluster) {
	switch {
	case r.usesExistingCluster:
	case r.Keep:
		if err := c.AllowEgress(ctx); err != nil {
			r.printCleanupError(err)
		}
		how := ""
		if line := c.ByHand(); line != "" {
			how = fmt.Sprintf("; `%s` removes it", line)
		}
		fmt.Fprintf(r.Out, "cluster %s is kept: kubeconfig %s%s\n", c.Name, c.Kubeconfig, how)
	default:
		if err := c.Delete(ctx); err != nil {
			r.printCleanupError(err)
		}
	}
}

func (r *Run) printCleanupError(err error) { fmt.Fprintln(r.Err, "conformance: cleaning up:", err) }

// clusterName returns the name of the i-th cluster. Its prefix lets users recognize leftover clusters in `kind get clusters`.
func (r *Run) clusterName(i int) string { return fmt.Sprintf("conformance-%s-%d", r.id, i+1) }

// clusterReportDir returns the directory for the i-th cluster's unmerged results. It is inside ReportDir, so that the results survive a crash.
func (r *Run) clusterReportDir(i int) string { return filepath.Join(r.ReportDir, r.clusterName(i)) }

func (r *Run) logsDir(i int) string {
	if r.Bundle != nil || r.runsCommands {
		return filepath.Join(anonymize.PrivateDir(r.ReportDir), r.clusterName(i))
	}
	return filepath.Join(r.ReportDir, "logs", r.clusterName(i))
}
