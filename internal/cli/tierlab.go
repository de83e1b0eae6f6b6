package cli

import (
	"cmp"
	"context"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/cli/options"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/anonymize"
	"github.com/service-conformance/conformance/internal/run/observe"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
	"github.com/service-conformance/conformance/internal/tier/lab/network"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
	"github.com/service-conformance/conformance/internal/tier/lab/standing"
)

// labTier tests a lab: real Kubernetes components as local processes. The run starts the lab, unless --attach names one that is running.
type labTier struct {
	surroundings    string // how the lab's upstream network treats unused addresses (--surroundings)
	attachName      string // name of a running lab
	proxy           dataplane.ProxyOptions
	proxyConfigText string // the content of the file that proxy.Configuration names
	servers         programs.ServerOptions
}

func (t *labTier) validate(f *runFlags) error {
	if err := standing.CheckName(t.attachName); err != nil {
		return usage("--attach: %w", err)
	}
	if _, err := network.ParseSurroundings(t.surroundings); err != nil {
		return usage("--surroundings: %w", err)
	}
	o := t.options(f, false)
	if t.attachName != "" && (t.surroundings != "" || f.binDir != "" || f.version != programs.DefaultVersion || o.Proxy != (dataplane.ProxyOptions{}) || !reflect.ValueOf(t.servers).IsZero()) {
		return usage("--attach tests a lab as it was started; pass the flags that configure its components to conformance lab up")
	}
	err := cmp.Or(validateServers(t.servers), validateProxy(&o.Proxy))
	t.proxyConfigText = o.Proxy.Configuration
	return err
}

func (t *labTier) options(f *runFlags, nodes bool) lab.Options {
	o := lab.Options{Version: f.version, BinDir: f.binDir, DataPlane: nodes, Proxy: t.proxy, Servers: t.servers, Surroundings: t.surroundings}
	o.Proxy.Mode, o.Proxy.Configuration = f.proxyMode, cmp.Or(t.proxyConfigText, t.proxy.Configuration)
	if (f.binDir != "" || t.servers.APIServerCommand != "") && f.version == programs.DefaultVersion {
		o.Version = "" // accept the version of the user's binaries
	}
	return o
}

// reexecIfNeeded re-executes this program in the lab's network namespace, if the run needs that. If it ran a child, done is true and
// err carries the child's exit code.
func (t *labTier) reexecIfNeeded(ctx context.Context, f *runFlags, p *pipeline.Plan) (done bool, err error) {
	switch {
	case t.attachName != "":
		return reexecInLab(ctx, t.attachName)
	case f.Tier == tierLab && p.Traffic:
		return reexecInNamespaces(ctx, p.Out, t.options(f, true))
	}
	return false, nil
}

func (t *labTier) diagnose(ctx context.Context, f *runFlags, p *pipeline.Plan) ([]preflight.Finding, error) {
	findings := []preflight.Finding{selectedChecksFinding(p, nil)}
	if t.attachName != "" {
		up, err := standing.List("")
		if err == nil {
			err = standing.NotUp("", t.attachName)
		}
		for _, running := range up {
			if running.Name == t.attachName {
				err = nil
			}
		}
		return append(findings, newFinding("lab", t.attachName+" is running", err)), nil
	}
	o := t.options(f, p.Traffic)
	findings = append(findings, newFinding("creates", "local processes and a temporary directory, all removed at the end", nil))
	if p.Traffic {
		findings = append(findings, newFinding("nodes", "network namespaces and the packet filter are available", dataplane.NodesWork(o.Proxy)))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var warnings []string
	o.Compiling, o.Progress = cancel, func(string, int, int) { cancel() } // cancel as soon as a build starts, because doctor must not build
	o.Say = func(line string) { warnings = append(warnings, strings.TrimPrefix(line, "warning: ")) }
	_, _, err := lab.ProgramsOf(ctx, o)
	binaries := newFinding("binaries", "all present", err)
	switch {
	case ctx.Err() != nil:
		binaries.Severity, binaries.Detail, binaries.Fix = preflight.Warning, "the first run downloads or compiles those that are missing", "to do that now, run conformance lab fetch, then conformance lab build"
	case len(warnings) > 0:
		binaries.Severity, binaries.Detail = preflight.Warning, strings.Join(warnings, "; ")
	}
	return append(findings, binaries), nil
}

func (t *labTier) provision(ctx context.Context, f *runFlags, p *pipeline.Plan) (_ *pipeline.Target, err error) {
	target := &pipeline.Target{Workers: apiWorkerCount, Shared: t.attachName != "", ProbeAdmission: true, ProbeNetwork: observe.Enabled()}
	if t.attachName != "" {
		target.Candidate, err = attachLab(ctx)
	} else {
		target.Candidate, err = openLab(ctx, p.Out, t.options(f, p.Traffic))
	}
	if err != nil {
		return nil, err
	}
	if p.Traffic {
		target.Workers = lab.TrafficWorkers()
		target.Supervisor, _ = target.Candidate.(runner.Supervisor)
	}
	if components, ok := target.Candidate.(programRunner); ok {
		target.Monitors = []pipeline.Monitor{{Name: "the lab's storage", Watch: func(ctx context.Context) error { return waitForEtcdExit(ctx, components) }}}
		target.Annotate = func(run *report.Run) {
			logs := filepath.Join(p.ReportDir, report.LogsFolder)
			if p.Certificate || slices.ContainsFunc(f.optionTable, func(o options.Option) bool {
				return o.Traits&(options.Shell|options.NoRerun) == options.Shell && f.flagSet.Changed(o.Name) // a command of the user writes to them
			}) {
				logs = filepath.Join(anonymize.PrivateDir(p.ReportDir), tierLab)
			}
			run.Ended = append(saveLogs(p.Out, components, logs), run.Ended...)
			run.Programs = programCPUTimes(target.Candidate)
		}
	}
	return target, nil
}

// waitForEtcdExit waits until ctx ends or the lab's etcd exits, and returns the cause. No check can run without etcd.
func waitForEtcdExit(ctx context.Context, components programRunner) error {
	ctx, exited := context.WithCancelCause(ctx)
	defer exited(nil)
	components.OnEnd(func(ended lab.Log) {
		if ended.BearsAll() {
			exited(ended.Died)
		}
	})
	<-ctx.Done()
	return context.Cause(ctx)
}
