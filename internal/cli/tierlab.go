package cli

import (
	"cmp"
	"context"
	"path/filepath"
	"reflect"
	"strings"

	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
	"github.com/service-conformance/conformance/internal/tier/lab/network"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
	"github.com/service-conformance/conformance/internal/tier/lab/standing"
)

// labTier tests a lab that the run starts, or the running one that --attach names.
type labTier struct {
	around        string // value of --surroundings
	attach        string // name of a running lab
	proxy         dataplane.ProxyOptions
	configuration string // the content of the file that proxy.Configuration names
	servers       programs.ServerOptions
}

func (t *labTier) validate(f *runFlags) error {
	if err := standing.CheckName(t.attach); err != nil {
		return usage("--attach: %w", err)
	}
	if _, err := network.ParseSurroundings(t.around); err != nil {
		return usage("--surroundings: %w", err)
	}
	o := t.options(f, false)
	if t.attach != "" && (t.around != "" || f.binDir != "" || f.version != programs.DefaultVersion || o.Proxy != (dataplane.ProxyOptions{}) || !reflect.ValueOf(t.servers).IsZero()) {
		return usage("--attach tests a lab as it was started; pass the flags that configure its components to conformance lab up")
	}
	err := cmp.Or(validateServers(t.servers), validateProxy(&o.Proxy))
	t.configuration = o.Proxy.Configuration
	return err
}

// options returns the options for starting a lab, with or without nodes.
func (t *labTier) options(f *runFlags, nodes bool) lab.Options {
	o := lab.Options{Version: f.version, BinDir: f.binDir, DataPlane: nodes, Proxy: t.proxy, Servers: t.servers, Surroundings: t.around}
	o.Proxy.Mode, o.Proxy.Configuration = f.proxyMode, cmp.Or(t.configuration, t.proxy.Configuration)
	if (f.binDir != "" || t.servers.APIServerCommand != "") && f.version == programs.DefaultVersion {
		o.Version = "" // accept the version of the user's binaries
	}
	return o
}

// enter runs this program again inside the network of the lab, if the run needs that. It reports whether it did; the
// error then carries the exit code of that process.
func (t *labTier) enter(ctx context.Context, f *runFlags, p *pipeline.Plan) (done bool, err error) {
	switch {
	case t.attach != "":
		return enterLab(ctx, t.attach)
	case f.Tier == onLab && p.Traffic:
		return isolate(ctx, p.Out, t.options(f, true))
	}
	return false, nil
}

func (t *labTier) diagnose(ctx context.Context, f *runFlags, p *pipeline.Plan) ([]preflight.Finding, error) {
	findings := []preflight.Finding{checksFinding(p, nil)}
	if t.attach != "" {
		up, err := standing.List("")
		if err == nil {
			err = standing.NotUp("", t.attach)
		}
		for _, running := range up {
			if running.Name == t.attach {
				err = nil
			}
		}
		return append(findings, finding("lab", t.attach+" is running", err)), nil
	}
	o := t.options(f, p.Traffic)
	findings = append(findings, finding("creates", "local processes and a temporary directory, all removed at the end", nil))
	if p.Traffic {
		findings = append(findings, finding("nodes", "network namespaces and the packet filter are available", dataplane.NodesWork(o.Proxy)))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var warnings []string
	o.Compiling, o.Progress = cancel, func(string, int, int) { cancel() } // doctor builds nothing
	o.Say = func(line string) { warnings = append(warnings, strings.TrimPrefix(line, "warning: ")) }
	_, _, err := lab.ProgramsOf(ctx, o)
	binaries := finding("binaries", "all present", err)
	switch {
	case ctx.Err() != nil:
		binaries.Severity, binaries.Detail, binaries.Fix = preflight.Warning, "the first run downloads or compiles those that are missing", "to do that now, run conformance lab fetch, then conformance lab build"
	case len(warnings) > 0:
		binaries.Severity, binaries.Detail = preflight.Warning, strings.Join(warnings, "; ")
	}
	return append(findings, binaries), nil
}

func (t *labTier) provision(ctx context.Context, f *runFlags, p *pipeline.Plan) (_ *pipeline.Target, err error) {
	target := &pipeline.Target{Workers: apiWorkers, Shared: t.attach != "", ProbeAdmission: true, ProbeNetwork: t.around != ""}
	if t.attach != "" {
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
		target.Monitors = []pipeline.Monitor{{Name: "the lab's storage", Watch: func(ctx context.Context) error { return storageExit(ctx, components) }}}
		target.Annotate = func(run *report.Run) {
			run.Ended = append(keepLogs(p.Out, components, filepath.Join(p.ReportDir, report.LogsFolder)), run.Ended...)
			run.Programs = programCPUTimes(target.Candidate)
		}
	}
	return target, nil
}

// storageExit waits until ctx ends or the lab's etcd exits, without which no check can run.
func storageExit(ctx context.Context, components programRunner) error {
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
