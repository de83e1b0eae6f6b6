package clusterrun

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

// Kind prepares a run that creates a kind cluster for each unit (a cluster's options and checks). Set matrix if the whole run, including other
// shards, uses several Service CIDRs. Each result is then labeled with its Service CIDR. An error is a usage error or a *BrokenError.
func Kind(ctx context.Context, o Options, units []schedule.Unit, m schedule.Machine, matrix bool) (*Run, error) {
	if err := kindcluster.Available(); err != nil {
		return nil, err
	}
	var serviceCIDRs []string
	for _, u := range units {
		serviceCIDRs = append(serviceCIDRs, u.ServiceCIDR())
	}
	o.Selection.Shard = environment.Shard{} // the units are already limited to the shard
	r, err := newRun(o, serviceCIDRs...)
	if err != nil {
		return nil, err
	}
	for i, u := range units {
		if err := r.assignUnit(i, u); err != nil {
			r.Close()
			return nil, &BrokenError{err}
		}
		r.runsCommands = r.runsCommands || u.Options().SetUp != ""
	}
	r.onKind, r.machine, r.multiCIDR = true, m, matrix
	r.create = func(ctx context.Context, i int) (*readyCluster, error) {
		c := units[i].Options()
		c.Name, c.Isolated = r.clusterName(i), true
		return r.createKind(ctx, i, c)
	}
	if !o.Keep {
		r.Leaves = fmt.Sprintf("clusters conformance-%s-N: `kind get clusters` shows them, `kind delete cluster --name` removes one", r.id)
	}
	if err := r.agent.prepare(ctx, r); err != nil {
		r.Close()
		return nil, &BrokenError{err}
	}
	return r, nil
}

// assignUnit limits the i-th cluster to the checks of u. It lists the other selected checks in a file, so that the child process skips them.
func (r *Run) assignUnit(i int, u schedule.Unit) error {
	others := map[string]bool{}
	for _, item := range r.units[i].Items {
		others[item.Key()] = true
	}
	for _, item := range u.Items {
		delete(others, item.Key())
	}
	r.units[i], r.skipListFiles[i] = u, filepath.Join(r.tempDir.Path, r.clusterName(i)+".others.json")
	text, err := json.Marshal(others)
	if err != nil {
		return err
	}
	return os.WriteFile(r.skipListFiles[i], text, 0o600)
}

// createKind creates the i-th cluster, and loads the agent image if the cluster carries traffic.
func (r *Run) createKind(ctx context.Context, i int, o kindcluster.Options) (*readyCluster, error) {
	start := time.Now()
	fmt.Fprintf(r.Out, "creating cluster %s with Service CIDR %s\n", o.Name, r.cidrs[i])
	c, err := kindcluster.Create(ctx, o, r.tempDir.Path, r.logsDir(i))
	if err != nil {
		return nil, err
	}
	if !r.units[i].CarriesTraffic {
		return &readyCluster{c, time.Since(start)}, nil
	}
	if err := r.agent.loadImage(ctx, c, r.AgentImage); err != nil {
		return nil, errors.Join(r.exportLogsForError(ctx, i, c, err), c.Delete(context.WithoutCancel(ctx)))
	}
	return &readyCluster{c, time.Since(start)}, nil
}
