// Package clusterrun is a run on clusters that are made for it. It makes each, has a process of this program judge it, removes it, and merges the reports: checks run once
// per process.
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

// Options say what is judged on which clusters.
type Options struct {
	// Keep leaves the clusters, and says where they are.
	Keep bool
	// Selection selects the checks.
	Selection runner.Selection
	// Runnable, if set, predicts which of them a kind cluster can run, for the progress until that cluster is ready.
	Runnable func(*schedule.Unit) check.Plan
	// Traffic says that some of them send traffic.
	Traffic bool
	// AgentImage is the image of the pods of such checks. Where it is empty, clusters of kind get one that is made of this program.
	AgentImage string
	// Outside names the file of the user's external client, with the placeholders of Command. It may be empty.
	Outside string
	// Arguments are those of a process of this program that judges a cluster.
	Arguments func(Judged) []string
	// ReportDir is the folder of the reports, which has the logs of clusters too.
	ReportDir string
	// Expectations returns the failures that are expected of an implementation.
	Expectations func(*candidate.Description) (report.Expectations, error)
	// FailFast skips the remaining clusters once a MUST requirement has failed.
	FailFast bool
	// Out is told what happens. Err is told what could not be removed, and what processes that judge say of errors. Both are written to from several goroutines.
	Out, Err io.Writer
	// Terminal says that Out is a terminal, on which the progress is one line that is redrawn.
	Terminal bool
}

// Judged is a cluster as the process that judges it is told of it.
type Judged struct {
	Kubeconfig string
	// ServiceCIDR is the Service range, or two joined by a comma.
	ServiceCIDR string
	// ReportDir is the folder for the report of this cluster.
	ReportDir string
	// Others is a JSON file with the checks that other clusters and shards run (runner.Selection.Done), or empty.
	Others string
	// OfKind is the name of the cluster if it is one of kind.
	OfKind string
	// Cores is the share of the machine that the plan gives the cluster, or 0 without a plan.
	Cores int
	// AgentImage and Outside, a file (cluster.ReadOutside), are empty if no traffic is sent, or none from there.
	AgentImage, Outside string
}

// BrokenError says that the harness could not do its part. It is neither wrong configuration nor a finding.
type BrokenError struct{ err error }

func (e *BrokenError) Error() string { return e.err.Error() }

// Unwrap returns what is broken.
func (e *BrokenError) Unwrap() error { return e.err }

// Run is a run on clusters, as Kind, Existing or Command opens it. Its methods are called by one goroutine.
type Run struct {
	Options
	// Leaves is what the run leaves if it ends at once; empty if that is nothing.
	Leaves string

	id      string   // in names of clusters
	cidrs   []string // Service ranges, one for each cluster
	ask     bool     // the only cluster has a range of its own, which is asked for
	folder  *scratch.Folder
	machine schedule.Machine
	units   []schedule.Unit
	others  map[int]string // see Judged
	matrix  bool           // results name the Service CIDR of their cluster
	create  func(ctx context.Context, i int) (*made, error)
	kept    bool     // nothing is removed: the clusters are not the run's
	onKind  bool     // nodes are containers of kind
	agent   agent    // of clusters of kind
	end     func()   // the turn on an existing cluster
	later   []func() // what an interrupted run does once it has reported
	broken  error    // of processes that judged

	mu       sync.Mutex // guards later and broken
	progress *progress
}

// made is a cluster that there is.
type made struct {
	*kindcluster.Cluster
	took time.Duration // to make it; 0 if it was there
}

// open begins a run with a folder for the files of its clusters.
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

// Judge makes, judges and removes all clusters, and merges their reports. Of run it takes what the clusters cannot know. There is a report unless its known deviations could
// not be read; the error tells of that, and of processes that broke. What an interrupted run has not removed is removed by Close: a report is wanted first.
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
	if !r.ask { // otherwise the checks depend on a Service CIDR that is not known yet
		r.progress.milestones = milestones.New(items...)
	}
	fmt.Fprintf(r.Out, "suite %s, seed %d\n", run.SuiteVersion, run.Seed)
	hide := r.progress.show()
	create := func(ctx context.Context, i int) (*made, error) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		return r.create(ctx, i)
	}
	inTurn(ctx, r.units, r.machine, create, func(ctx context.Context, i int, c *made, err error, tail *tail) {
		r.progress.begin(i)
		result := r.judge(ctx, i, c, err, tail)
		r.progress.end(i)
		if parts[i].Report = result; r.matrix {
			parts[i].ServiceCIDR = r.cidrs[i]
		}
		if r.FailFast && result.Verdict == check.NonConformant {
			stop()
		}
	}, func(removing context.Context, c *made) {
		r.atEnd(ctx, func() { r.remove(removing, c) })
	})
	hide()
	run.Duration = time.Since(run.Started)
	if err := r.expect(&run, parts); err != nil {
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

// work returns what is planned for each cluster.
func (r *Run) work() []work {
	all := make([]work, len(r.cidrs))
	for i, cidr := range r.cidrs {
		var items []durations.Item
		if i < len(r.units) {
			if items = r.units[i].Items; r.onKind && r.Runnable != nil {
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

// residue is which clusters are left, and nil where nobody can tell.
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

// expect decides on the known deviations of what the parts judged.
func (r *Run) expect(run *report.Run, parts []report.Part) (err error) {
	what := report.Described(parts)
	if what.Implementation != "" { // otherwise no cluster was reached
		run.Expectations, err = r.Expectations(&what)
	}
	return err
}

// RemoveParts removes the reports of the clusters, which are merged.
func (r *Run) RemoveParts() (err error) {
	for i := range r.cidrs {
		err = errors.Join(err, os.RemoveAll(r.partDir(i)))
	}
	return err
}

// Close removes what is left to remove: clusters of an interrupted run, and files. A folder that tells of clusters which are still there stays.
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

// atEnd does what ends with the judging of a cluster. An interrupted run reports first, for its time may be over before all is removed.
func (r *Run) atEnd(ctx context.Context, f func()) {
	if ctx.Err() == nil {
		f()
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.later = append(r.later, f)
}

// broke notes a failure of the harness.
func (r *Run) broke(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.broken = errors.Join(r.broken, err)
}

// remove deletes a cluster, or says where a kept one is reached.
func (r *Run) remove(ctx context.Context, c *made) {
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

// clusterName is that of the i-th cluster. `kind get clusters` shows by it what a killed run left.
func (r *Run) clusterName(i int) string { return fmt.Sprintf("conformance-%s-%d", r.id, i+1) }

// partDir is where the i-th cluster's results are until they are merged: beside the report, so that a crash loses none.
func (r *Run) partDir(i int) string { return filepath.Join(r.ReportDir, r.clusterName(i)) }

func (r *Run) logsDir(i int) string { return filepath.Join(r.ReportDir, "logs", r.clusterName(i)) }
