package clusterrun

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/kindcluster"
	"github.com/service-conformance/conformance/framework/report"
)

// FollowsVariable is the environment variable that makes a child process stop when its standard input closes, which happens when its
// parent exits.
const FollowsVariable = "CONFORMANCE_FOLLOWS"

// Time limits for a child process after an interruption. If its cluster will be deleted, it only has to write its report. Otherwise it
// also has to clean up.
const (
	reportTimeout  = 3 * time.Second
	cleanupTimeout = 20 * time.Second
)

// childSettings returns the settings for the i-th cluster that are known before it is created.
func (r *Run) childSettings(i int) Judged {
	j := Judged{ServiceCIDR: r.cidrs[i], ReportDir: r.partDir(i), AgentImage: r.AgentImage, Others: r.others[i]}
	if r.onKind && !r.kept {
		j.Cores = r.machine.Share(r.units, i)
	}
	if !r.units[i].CarriesTraffic { // its node lacks the image
		j.AgentImage = ""
	}
	return j
}

// testInChild tests a cluster in a child process and returns its report. A crash of the child is also recorded in r.broken.
func (r *Run) testInChild(ctx context.Context, i int, c *kindcluster.Cluster, outside string, tail *tail) (*report.Report, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	settings := r.childSettings(i)
	settings.Kubeconfig, settings.Outside = c.Kubeconfig, outside
	if r.onKind {
		settings.OfKind, settings.Kubeconfig = c.Name, c.DirectKubeconfig(ctx)
	}
	arguments := r.Arguments(settings)
	cmd := exec.CommandContext(ctx, self, arguments...)
	var stderr bytes.Buffer
	stdout := &recordFilter{out: r.outputOf(i), record: func(step record) {
		r.progress.record(i, step)
		tail.finished(step.Result.Key)
	}}
	cmd.Stdout, cmd.Stderr = stdout, io.MultiWriter(r.Err, &stderr)
	ownGroup(cmd) // otherwise Ctrl-C would reach it twice
	cmd.Env = append(os.Environ(), FollowsVariable+"=1")
	stdin, err := cmd.StdinPipe() // the pipe closes if this process is killed
	if err != nil {
		return nil, err
	}
	defer stdin.Close()
	cmd.Cancel = func() error { return interrupt(cmd.Process) }
	stays := r.kept || r.Keep
	cmd.WaitDelay = reportTimeout
	if stays {
		cmd.WaitDelay = cleanupTimeout
	}
	exitErr := cmd.Run()
	stdout.flush()
	code := -1
	if cmd.ProcessState != nil {
		code = cmd.ProcessState.ExitCode()
	}
	if stays && ctx.Err() != nil && code < 0 {
		fmt.Fprintf(r.Err, "conformance: ran out of time cleaning up the cluster with Service CIDR %s; run `conformance cleanup` to remove leftover test resources\n", r.cidrs[i])
	}
	result, err := report.Open(r.partDir(i))
	switch code {
	case report.ExitConformant, report.ExitNonConformant, report.ExitUnknown:
		return result, err
	}
	why := withStderr(exitErr, stderr.String())
	if code != report.ExitUsage && ctx.Err() == nil {
		r.recordHarnessError(fmt.Errorf("judging %s: %w", r.cidrs[i], why))
	}
	if err == nil {
		return result, nil
	}
	return nil, why
}

// outputOf returns the writer for the output of the i-th cluster's tests.
func (r *Run) outputOf(i int) aboveProgress {
	out := aboveProgress{p: r.progress, w: r.progress.out}
	if len(r.cidrs) > 1 {
		out.section = fmt.Sprintf("on cluster %d (%s):", i+1, r.cidrs[i])
	}
	return out
}

// withStderr adds the error output of a child process to the error with which it exited or failed to start.
func withStderr(exitErr error, stderr string) error {
	stderr = strings.TrimPrefix(strings.TrimSpace(stderr), "conformance: ")
	if stderr == "" {
		return exitErr
	}
	return fmt.Errorf("%w: %s", exitErr, stderr)
}
