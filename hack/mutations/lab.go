//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
	"github.com/service-conformance/conformance/internal/tier/lab/standing"
	"github.com/service-conformance/conformance/internal/util/scratch"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// filteredLab is a background lab whose proxies run behind filters. It starts with the first run.
type filteredLab struct {
	*options
	name    string
	dir     *scratch.Folder
	running *standing.Running
}

func newLab(o *options, binaries *programs.Binaries, number int) (*filteredLab, error) {
	self, selfErr := os.Executable()
	entries, listErr := os.ReadDir(binaries.Dir)
	if err := errors.Join(selfErr, listErr); err != nil {
		return nil, err
	}
	dir, err := scratch.New("mutations")
	if err != nil {
		return nil, err
	}
	l := &filteredLab{options: o, name: fmt.Sprintf("mutations-%d-%d", os.Getpid(), number), dir: dir}
	links := map[string]string{}
	for _, e := range entries {
		links[e.Name()] = filepath.Join(binaries.Dir, e.Name())
	}
	links[realProxy], links[string(programs.KubeProxy)] = binaries.Path(programs.KubeProxy), self
	for name, target := range links {
		if err := os.Symlink(target, l.file(name)); err != nil {
			dir.Remove()
			return nil, err
		}
	}
	return l, nil
}

func (l *filteredLab) file(name string) string { return filepath.Join(l.dir.Path, name) }

// command runs conformance and returns its standard output.
func command(ctx context.Context, conformance string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, conformance, args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // so that it cleans up
	var stderr bytes.Buffer
	cmd.Stderr, cmd.WaitDelay = &stderr, time.Minute
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s", conformance, args[0], err, bytes.TrimSpace(stderr.Bytes()))
	}
	return out, err
}

// listChecks returns the requirement IDs of each check that sends traffic, in the proxy suite or in a quick run.
func (o *options) listChecks(ctx context.Context) (map[string][]string, error) {
	var requirements []struct{ Checks []check.Declaration }
	var declarations []check.Declaration
	args, into := []string{"list", "-o", "json"}, any(&requirements)
	if o.quick {
		args, into = append(args, "--quick"), &declarations
	}
	out, err := command(ctx, o.conformance, args...)
	if err == nil {
		err = json.Unmarshal(out, into)
	}
	if err != nil {
		return nil, fmt.Errorf("list the checks (run make build, or set --conformance): %w", err)
	}
	for _, r := range requirements {
		declarations = append(declarations, r.Checks...)
	}
	checks := map[string][]string{}
	for _, d := range declarations {
		if (o.quick || d.Suite == "proxy") && d.Traffic && checks[d.Name] == nil {
			for _, id := range d.Requirements {
				checks[d.Name] = append(checks[d.Name], string(id))
			}
		}
	}
	return checks, nil
}

// starting lets one lab start at a time, because that takes a whole core from the checks in the others.
var starting sync.Mutex

func (l *filteredLab) up(ctx context.Context) (err error) {
	starting.Lock()
	defer starting.Unlock()
	if _, err := command(ctx, l.conformance, "lab", "up", "--name", l.name, "--kubernetes-bin-dir", l.dir.Path, "--proxy-mode", l.proxyMode); err != nil {
		return err
	}
	if l.running, err = standing.Status("", l.name); err == nil && l.running == nil {
		return errors.New("the lab stopped right after it started")
	}
	return err
}

func (l *filteredLab) down() {
	if _, err := command(context.Background(), l.conformance, "lab", "down", "--name", l.name); err != nil {
		fmt.Fprintln(os.Stderr, "mutations:", err)
	}
	l.running = nil
}

func (l *filteredLab) close() {
	if l.running != nil {
		l.down()
	}
	l.dir.Remove()
}

// cleanupTimeout is how long a lab may take to remove the Services of a run before it is replaced.
const cleanupTimeout = 30 * time.Second

// awaitCleanup waits until earlier runs have no Services left, which a run that stops at a failure can leave to the lab.
func (l *filteredLab) awaitCleanup(ctx context.Context) error {
	config, err := clientcmd.BuildConfigFromFlags("", l.running.Kubeconfig)
	if err != nil {
		return err
	}
	config.QPS = -1
	api, err := apiclient.New(config)
	if err != nil {
		return err
	}
	return wait.PollUntilContextTimeout(ctx, time.Second/2, cleanupTimeout, true, func(ctx context.Context) (bool, error) {
		namespaces, err := api.CoreV1().Namespaces().List(ctx, metav1.ListOptions{LabelSelector: candidate.RunLabel})
		if err != nil {
			return false, err
		}
		for _, ns := range namespaces.Items {
			if left, err := api.CoreV1().Services(ns.Name).List(ctx, metav1.ListOptions{Limit: 1}); err != nil || len(left.Items) > 0 {
				return false, err
			}
		}
		return true, nil
	})
}

// run runs the checks of a plan side by side, and returns one result for each.
func (l *filteredLab) run(ctx context.Context, p plan) ([]result, error) {
	if l.isolated && l.running != nil {
		if err := l.awaitCleanup(ctx); err != nil && ctx.Err() == nil {
			fmt.Fprintln(os.Stderr, "mutations: replacing a lab that has not removed the Services of its last run:", err)
			l.down()
		}
	}
	content, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	reportDir := l.file("report")
	err = errors.Join(wholefile.Write(l.file(planFile), content, 0o600), os.RemoveAll(l.file(reachedFile)), os.RemoveAll(reportDir))
	if err == nil && l.running == nil {
		err = l.up(ctx)
	}
	if err != nil {
		return nil, err
	}
	syncFailed, err := l.watchSyncs()
	if err != nil {
		return nil, err
	}
	selection := "--suite=proxy"
	if l.quick {
		selection = "--quick"
	}
	args := []string{"run", "--tier", "lab", "--attach=" + l.name, selection, "--seed", fmt.Sprint(l.seed), "--report-dir", reportDir}
	trials := false
	for name, m := range p {
		args, trials = append(args, "--focus", name), trials || m != ""
	}
	if trials && l.isolated {
		args = append(args, "--fail-fast", "--parallel", fmt.Sprint(isolatedWorkers))
	} else if trials { // the labs share the workers of one run, because checks that time out on an overloaded machine would count as catches
		args = append(args, "--parallel", fmt.Sprint(max(2, lab.TrafficWorkers()/l.labs)))
	}
	_, runErr := command(ctx, l.conformance, append(args, l.runFlags...)...) // it exits 1 if a check fails
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	r, err := report.Open(filepath.Join(reportDir, report.JSONFile))
	if err != nil {
		return nil, cmp.Or(runErr, err)
	}
	reached, err := readLines[reach](l.file(reachedFile))
	if err != nil {
		return nil, err
	}
	broken := len(r.Ended) > 0 || syncFailed()
	// No run can attach to a lab after a proxy has crashed or a check has restarted the API server. The next run starts a new one.
	attachable, err := standing.Status("", l.name)
	if len(r.Ended) > 0 || attachable == nil {
		l.down()
	}
	return l.resultsOf(p, r, reached, broken), err
}

// watchSyncs returns a function that reports whether the proxy of the first node has failed to write its rules since this call.
// One mutated object can cause that, and it stalls the Services of all checks.
func (l *filteredLab) watchSyncs() (failed func() bool, err error) {
	path := filepath.Join(l.running.Dir, "proxy-"+l.running.Nodes[0].Name+".log")
	before, err := os.Stat(path)
	return func() bool {
		log, err := os.Open(path)
		if err != nil {
			return true
		}
		defer log.Close()
		text, err := io.ReadAll(io.NewSectionReader(log, before.Size(), math.MaxInt64))
		return err != nil || bytes.Contains(text, []byte(`"Sync failed"`))
	}, err
}

// resultsOf interprets the report of a run. broken says that a proxy crashed or failed to sync during it.
// Checks that --fail-fast has cut off get no result.
func (o *options) resultsOf(p plan, r *report.Report, reached []reach, broken bool) (results []result) {
	altered := map[string][]string{}
	for _, x := range reached {
		altered[x.Check] = append(altered[x.Check], x.Mutation)
	}
	stopped := o.isolated && slices.ContainsFunc(r.Checks, func(c report.CheckVerdict) bool { return p[c.Check] != "" && breaksMust(r, &c) })
	for _, name := range slices.Sorted(maps.Keys(p)) {
		res := result{Check: name, Mutation: p[name], Outcome: inconclusive}
		i := slices.IndexFunc(r.Checks, func(c report.CheckVerdict) bool { return c.Check == name })
		if stopped && (i < 0 || r.Checks[i].Interrupted() && !breaksMust(r, &r.Checks[i])) {
			continue
		}
		if i >= 0 {
			c := &r.Checks[i]
			res.Seconds, res.Detail = c.Seconds, c.Line()
			// A failed check is blocked if a more basic one failed too, which here was under another mutation.
			fails := (c.Verdict == check.NonConformant || c.Verdict == check.Blocked) && c.KnownDeviation == nil
			if o.quick {
				fails = breaksMust(r, c)
			}
			switch {
			case c.Verdict == check.Conformant, o.quick && !fails && c.Verdict == check.NonConformant:
				res.Outcome = passed
			case fails && (res.Mutation == "" || strings.HasPrefix(res.Mutation, controlPrefix) || slices.Contains(altered[name], res.Mutation)):
				res.Outcome = failed
			}
		}
		switch {
		case res.Mutation == "":
			res.Reached = slices.Compact(slices.Sorted(slices.Values(altered[name])))
		case !broken || res.Outcome == passed:
		case o.isolated:
			res.Outcome, res.Detail = inconclusive, "a component crashed, or kube-proxy failed to sync"
		case len(p) > 1:
			res.Outcome = disturbed
		}
		results = append(results, res)
	}
	return results
}
