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
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/kindcluster"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/milestones"
	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

// Options configure a Run.
type Options struct {
	// Keep keeps the clusters, and prints how to reach them.
	Keep bool
	// Selection selects the checks.
	Selection runner.Selection
	// Runnable, if set, predicts which selected checks a kind cluster can run, to show progress before the cluster is ready.
	Runnable func(*schedule.Unit) check.Plan
	// Traffic means that some selected checks send traffic.
	Traffic bool
	// AgentImage is the image of the test pods. If it is empty, an image is built for kind clusters.
	AgentImage string
	// Outside names the file of the user's external client, with the placeholders of Command. It may be empty.
	Outside string
	// Arguments returns the command line of the child process that tests a cluster.
	Arguments func(Judged) []string
	// ReportDir is the directory for the reports and the cluster logs.
	ReportDir string
	// Expectations returns the failures that are expected of an implementation.
	Expectations func(*candidate.Description) (report.Expectations, error)
	// FailFast skips the remaining clusters once a MUST requirement has failed.
	FailFast bool
	// Out receives progress messages. Err receives cleanup failures and the error output of child processes. Both are written to from
	// several goroutines.
	Out, Err io.Writer
	// Terminal says that Out is a terminal, on which the progress is one line that is redrawn.
	Terminal bool
}

// Judged describes a cluster to the child process that tests it.
type Judged struct {
	Kubeconfig string
	// ServiceCIDR is the Service CIDR, or two joined by a comma.
	ServiceCIDR string
	// ReportDir is the folder for the report of this cluster.
	ReportDir string
	// Others is a JSON file with the checks that other clusters and shards run (runner.Selection.Done), or empty.
	Others string
	// OfKind is the name of the cluster, if it is a kind cluster.
	OfKind string
	// Cores is the share of the machine that the plan gives the cluster, or 0 without a plan.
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
	// Leaves describes what the run would leave behind on an immediate exit, or is empty.
	Leaves string

	id           string   // random part of the cluster names
	cidrs        []string // Service CIDRs, one entry for each cluster
	discoverCIDR bool     // discover the Service CIDR of the only cluster
	folder       *scratch.Folder
	machine      schedule.Machine
	units        []schedule.Unit
	others       map[int]string // see Judged.Others
	matrix       bool           // results name the Service CIDR of their cluster
	create       func(ctx context.Context, i int) (*provisioned, error)
	kept         bool     // the run did not create the clusters, so it deletes none
	onKind       bool     // the clusters are kind clusters
	agent        agent    // for kind clusters
	end          func()   // releases the lock on an existing cluster
	later        []func() // cleanup that an interrupted run does after reporting
	broken       error    // failures of the harness, such as a crashed child

	mu       sync.Mutex // guards later and broken
	progress *progress
}

// provisioned is a cluster that is ready to be tested.
type provisioned struct {
	*kindcluster.Cluster
	took time.Duration // creation time; 0 for an existing cluster
}

// open returns a Run with a temporary directory for the files of its clusters.
func open(o Options, serviceCIDRs ...string) (*Run, error) {
	folder, err := kindcluster.NewFolder()
	if err != nil {
		return nil, &BrokenError{err}
	}
	r := &Run{
		Options: o, cidrs: slices.Clone(serviceCIDRs), id: strings.ToLower(rand.Text()[:6]), folder: folder, end: func() {},
		machine: schedule.Machine{Cores: 1, Clusters: 1}, others: map[int]string{}, matrix: len(serviceCIDRs) > 1,
	}
	for _, cidr := range serviceCIDRs {
		if cidr != "" {
			o.Selection.ServiceCIDRs = []string{cidr}
		}
		r.units = append(r.units, schedule.Unit{CarriesTraffic: true, Items: durations.Items(o.Selection)})
	}
	return r, nil
}

// Judge creates, tests and deletes all clusters, and merges their reports. run supplies the metadata that the clusters cannot know. The
// report is nil only if the known deviations could not be read. The error reports that, or crashed child processes. An interrupted run
// reports first, and leaves the remaining cleanup to Close.
func (r *Run) Judge(ctx context.Context, run report.Run) (*report.Report, error) {
	parts := make([]report.Part, len(r.cidrs))
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	r.progress = newProgress(r.Out, r.Terminal, r.work(), time.Now)
	r.Out, r.Err = r.progress.above(r.Out), r.progress.above(r.Err)
	var items [][]durations.Item
	for _, u := range r.units {
		items = append(items, u.Items)
	}
	if !r.discoverCIDR { // otherwise the checks depend on a Service CIDR that is not known yet
		r.progress.milestones = milestones.New(items...)
	}
	fmt.Fprintf(r.Out, "suite %s, seed %d\n", run.SuiteVersion, run.Seed)
	hide := r.progress.show()
	create := func(ctx context.Context, i int) (*provisioned, error) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		return r.create(ctx, i)
	}
	inTurn(ctx, r.units, r.machine, create, func(ctx context.Context, i int, c *provisioned, err error, tail *tail) {
		r.progress.begin(i)
		result := r.testCluster(ctx, i, c, err, tail)
		r.progress.end(i)
		parts[i].Report = result
		if r.matrix {
			parts[i].ServiceCIDR = r.cidrs[i]
		}
		if r.FailFast && result.Verdict == check.NonConformant {
			stop()
		}
	}, func(removing context.Context, c *provisioned) {
		r.cleanUp(ctx, func() { r.remove(removing, c) })
	})
	hide()
	run.Duration = time.Since(run.Started)
	if err := r.loadExpectations(&run, parts); err != nil {
		return nil, err
	}
	if ctx.Err() == nil && !r.Keep && !r.kept {
		run.Residue = r.residue()
	}
	if len(parts) > 1 {
		fmt.Fprintf(r.Out, "\nall %d clusters:\n", len(parts))
	}
	return report.Merge(run, parts), r.broken
}

func (r *Run) work() []work {
	all := make([]work, len(r.cidrs))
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
		} else { // a cluster that the run has not planned, as with --reuse
			s := r.Selection
			s.ServiceCIDRs = []string{cmp.Or(cidr, spec.DefaultServiceCIDRs[:1].String())}
			items = durations.Items(s)
		}
		all[i] = work{}
		for _, item := range items {
			all[i][item.Key()] = item.Time
		}
	}
	return all
}

// residue returns the clusters that still exist, or nil if that cannot be determined.
func (r *Run) residue() *candidate.Residue {
	names, err := kindcluster.Remaining(r.folder.Path)
	if err != nil {
		return nil
	}
	left := &candidate.Residue{Looked: []string{"clusters"}}
	for _, name := range names {
		left.Left = append(left.Left, "cluster "+name)
	}
	return left
}

// loadExpectations sets the known deviations of the implementation that the clusters ran.
func (r *Run) loadExpectations(run *report.Run, parts []report.Part) (err error) {
	what := report.Described(parts)
	if what.Implementation != "" { // otherwise no cluster was reached
		run.Expectations, err = r.Expectations(&what)
	}
	return err
}

// RemoveParts removes the reports of the individual clusters, once they have been merged.
func (r *Run) RemoveParts() (err error) {
	for i := range r.cidrs {
		err = errors.Join(err, os.RemoveAll(r.partDir(i)))
	}
	return err
}

// Close removes the clusters of an interrupted run, and temporary files. It keeps a directory that records clusters which still exist.
func (r *Run) Close() {
	var all sync.WaitGroup
	for _, f := range r.later {
		all.Go(f)
	}
	all.Wait()
	r.end()
	if r.Keep {
		_ = r.folder.Keep()
		return
	}
	names, err := kindcluster.Commands(r.folder.Path)
	if len(names) > 0 {
		fmt.Fprintf(r.Err, "conformance: clusters may still exist: %s; `conformance cleanup` retries the teardown command\n", strings.Join(names, ", "))
	}
	if err == nil && len(names) == 0 {
		r.folder.Remove()
	}
}

// cleanUp calls f now, or in Close if the run was interrupted: such a run reports first, because it may be killed during cleanup.
func (r *Run) cleanUp(ctx context.Context, f func()) {
	if ctx.Err() == nil {
		f()
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.later = append(r.later, f)
}

// recordHarnessError records a failure of the harness.
func (r *Run) recordHarnessError(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.broken = errors.Join(r.broken, err)
}

// remove deletes a cluster, or prints how to reach a kept one.
func (r *Run) remove(ctx context.Context, c *provisioned) {
	switch {
	case r.kept:
	case r.Keep:
		if err := c.AllowEgress(ctx); err != nil {
			r.notRemoved(err)
		}
		how := ""
		if line := c.ByHand(); line != "" {
			how = fmt.Sprintf("; `%s` removes it", line)
		}
		fmt.Fprintf(r.Out, "cluster %s is kept: kubeconfig %s%s\n", c.Name, c.Kubeconfig, how)
	default:
		if err := c.Delete(ctx); err != nil {
			r.notRemoved(err)
		}
	}
}

func (r *Run) notRemoved(err error) { fmt.Fprintln(r.Err, "conformance: cleaning up:", err) }

// clusterName returns the name of the i-th cluster, by which `kind get clusters` shows what a killed run left.
func (r *Run) clusterName(i int) string { return fmt.Sprintf("conformance-%s-%d", r.id, i+1) }

// partDir holds the i-th cluster's results until they are merged. It is in the report directory, so that a crash loses none.
func (r *Run) partDir(i int) string { return filepath.Join(r.ReportDir, r.clusterName(i)) }

func (r *Run) logsDir(i int) string { return filepath.Join(r.ReportDir, "logs", r.clusterName(i)) }
