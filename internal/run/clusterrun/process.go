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

// FollowsVariable is the environment variable of a process that says that it ends when its standard input does: with the process that has started it.
const FollowsVariable = "CONFORMANCE_FOLLOWS"

// How long a process that judges may take after an interruption. A cluster that goes is still to be deleted. In one that stays, the process cleans up.
const (
	reportsWithin = 3 * time.Second
	cleansWithin  = 20 * time.Second
)

// judged is what is known of the i-th cluster before it exists.
func (r *Run) judged(i int) Judged {
	j := Judged{ServiceCIDR: r.cidrs[i], ReportDir: r.partDir(i), AgentImage: r.AgentImage, Others: r.others[i]}
	if r.onKind && !r.kept {
		j.Cores = r.machine.Share(r.units, i)
	}
	if !r.units[i].CarriesTraffic { // its node lacks the image
		j.AgentImage = ""
	}
	return j
}

// judgeByProcess judges a cluster in a process of its own and returns its report. A process that broke is also kept in r.broken.
func (r *Run) judgeByProcess(ctx context.Context, i int, c *kindcluster.Cluster, outside string, tail *tail) (*report.Report, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	judged := r.judged(i)
	judged.Kubeconfig, judged.Outside = c.Kubeconfig, outside
	if r.onKind {
		judged.OfKind, judged.Kubeconfig = c.Name, c.DirectKubeconfig(ctx)
	}
	arguments := r.Arguments(judged)
	cmd := exec.CommandContext(ctx, self, arguments...)
	var said bytes.Buffer
	stdout := &recordFilter{out: r.outputOf(i), record: func(step record) {
		r.progress.record(i, step)
		tail.finished(step.Result.Key)
	}}
	cmd.Stdout, cmd.Stderr = stdout, io.MultiWriter(r.Err, &said)
	ownGroup(cmd) // or a Ctrl-C would reach it twice
	cmd.Env = append(os.Environ(), FollowsVariable+"=1")
	stdin, err := cmd.StdinPipe() // which closes if this process is killed
	if err != nil {
		return nil, err
	}
	defer stdin.Close()
	cmd.Cancel = func() error { return interrupt(cmd.Process) }
	stays := r.kept || r.Keep
	cmd.WaitDelay = reportsWithin
	if stays {
		cmd.WaitDelay = cleansWithin
	}
	ended := cmd.Run()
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
	why := explained(ended, said.String())
	if code != report.ExitUsage && ctx.Err() == nil {
		r.broke(fmt.Errorf("judging %s: %w", r.cidrs[i], why))
	}
	if err == nil {
		return result, nil
	}
	return nil, why
}

// outputOf returns the writer for what is said about the i-th cluster while it is tested.
func (r *Run) outputOf(i int) aboveProgress {
	out := aboveProgress{p: r.progress, w: r.progress.out}
	if len(r.cidrs) > 1 {
		out.section = fmt.Sprintf("on cluster %d (%s):", i+1, r.cidrs[i])
	}
	return out
}

// explained is why a process ended that could not judge. It is its exit code, the signal that killed it or why it could
// not start, and what it said.
func explained(ended error, said string) error {
	if said = strings.TrimPrefix(strings.TrimSpace(said), "conformance: "); said == "" {
		return ended
	}
	return fmt.Errorf("%w: %s", ended, said)
}
