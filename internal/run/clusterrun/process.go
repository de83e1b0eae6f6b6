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

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

// FollowsVariable is the environment variable that makes a child process stop when its standard input closes, which happens when its
// parent exits.
const FollowsVariable = "CONFORMANCE_FOLLOWS"

// These limit how long a child process may take to exit after an interruption. If its cluster will be deleted, it only has to write its report.
// Otherwise it also has to delete its test objects.
const (
	reportTimeout  = 3 * time.Second
	cleanupTimeout = 20 * time.Second
)

// childSettings returns those settings of the i-th cluster's child process that are known before the cluster is created.
func (r *Run) childSettings(i int) Judged {
	j := Judged{ServiceCIDR: r.cidrs[i], ReportDir: r.clusterReportDir(i), AgentImage: r.AgentImage, Others: r.skipListFiles[i]}
	if r.onKind && !r.usesExistingCluster {
		j.Cores = r.machine.Share(r.units, i)
	}
	if !r.units[i].CarriesTraffic { // the agent image is loaded only into clusters that carry traffic
		j.AgentImage = ""
	}
	return j
}

// testInChild tests the i-th cluster in a child process and returns its report. A crash of the child is also recorded in r.harnessErr.
func (r *Run) testInChild(ctx context.Context, i int, c *kindcluster.Cluster, outside string, phase *serialPhase) (*report.Report, error) {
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
	stdout := &recordFilter{out: r.clusterOutput(i), onRecord: func(step progressRecord) {
		if step.Output != nil {
			_, _ = r.Err.Write(step.Output)
			return
		}
		r.progress.applyRecord(i, step)
		phase.markFinished(step.Result.Key)
	}}
	cmd.Stdout, cmd.Stderr = stdout, io.MultiWriter(r.Err, &stderr)
	setProcessGroup(cmd) // otherwise the child would get Ctrl-C twice: from the terminal and from cmd.Cancel
	cmd.Env = append(os.Environ(), FollowsVariable+"=1")
	stdin, err := cmd.StdinPipe() // if this process is killed, the pipe closes and the child stops
	if err != nil {
		return nil, err
	}
	defer stdin.Close()
	cmd.Cancel = func() error { return interrupt(cmd.Process) }
	stays := r.usesExistingCluster || r.Keep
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
	result, err := report.Open(r.clusterReportDir(i))
	switch code {
	case report.ExitConformant, report.ExitNonConformant, report.ExitUnknown:
		return result, err
	}
	why := errorWithStderr(exitErr, stderr.String())
	if code != report.ExitUsage && ctx.Err() == nil {
		r.recordHarnessError(fmt.Errorf("judging %s: %w", r.cidrs[i], why))
	}
	if err == nil {
		return result, nil
	}
	return nil, why
}

func (r *Run) clusterOutput(i int) aboveProgressWriter {
	out := aboveProgressWriter{p: r.progress, w: r.progress.out}
	if len(r.cidrs) > 1 {
		out.section = fmt.Sprintf("on cluster %d (%s):", i+1, r.cidrs[i])
	}
	return out
}

func errorWithStderr(exitErr error, stderr string) error {
	stderr = strings.TrimPrefix(strings.TrimSpace(stderr), "conformance: ")
	if stderr == "" {
		return exitErr
	}
	return fmt.Errorf("%w: %s", exitErr, stderr)
}
