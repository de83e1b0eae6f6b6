package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/report"
)

type prover struct {
	conformance, dir string
	seed             uint64
	dry              bool
}

type outcome string

const (
	proven        outcome = "proven"
	noScript      outcome = "no script"
	missed        outcome = "misses the fault"
	falsePositive outcome = "fails on a correct server"
	broken        outcome = "error"
)

// timeout limits the work on one fault.
const timeout = 5 * time.Minute

func (p *prover) prove(ctx context.Context, f *fault.Fault) (result outcome, detail string) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	dir := filepath.Join(p.dir, f.Name)
	script, reason, err := p.script(ctx, f, dir)
	switch {
	case err != nil:
		return broken, err.Error()
	case script == nil:
		return noScript, reason
	}
	if err := os.WriteFile(filepath.Join(dir, "reproduce.sh"), script, 0o644); err != nil {
		return broken, err.Error()
	}
	if p.dry {
		return proven, ""
	}
	for _, try := range []struct {
		flags     []string
		want      int
		otherwise outcome
	}{{nil, 0, falsePositive}, {[]string{"--fault", f.Name}, 1, missed}} {
		code, output, err := p.replay(ctx, dir, slices.Concat(rangesOf(script), try.flags))
		if err != nil {
			return broken, err.Error()
		}
		if code != try.want {
			return try.otherwise, fmt.Sprintf("exit %d: %s", code, output)
		}
	}
	return proven, ""
}

// script runs the checks of the requirements that a fault breaks, and returns the first script for one of them. Without
// a script, it returns the reason.
func (p *prover) script(ctx context.Context, f *fault.Fault, dir string) (script []byte, reason string, err error) {
	var ids []string
	for _, id := range f.Breaks {
		ids = append(ids, string(id))
	}
	if _, err := os.Stat(filepath.Join(dir, report.JSONFile)); err != nil {
		run := exec.CommandContext(ctx, p.conformance, "run", "--fault", f.Name, "--focus", strings.Join(ids, ","), fmt.Sprint("--slow=", f.Slow), fmt.Sprint("--seed=", p.seed), "--report-dir", dir)
		if output, err := run.CombinedOutput(); err != nil && run.ProcessState.ExitCode() > report.ExitUnknown {
			return nil, "", fmt.Errorf("%w: %s", err, output)
		}
	}
	r, err := report.Open(dir)
	if err != nil {
		return nil, "", err
	}
	for _, id := range f.Breaks {
		if _, err := r.FailedChecks(id); err != nil {
			continue
		}
		script, err := exec.CommandContext(ctx, p.conformance, "report", "defect", dir, string(id), "--script").Output()
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == report.ExitUnknown {
			output, _, _ := strings.Cut(string(exit.Stderr), "\n")
			reason = cmp.Or(reason, strings.TrimPrefix(output, "conformance: "))
			continue
		}
		return script, "", err
	}
	return nil, cmp.Or(reason, "no check failed"), nil
}

var (
	serviceCIDR = regexp.MustCompile(`(?m)^# On .*, with the Service CIDR (\S+):$`)
	nodePorts   = regexp.MustCompile(`(?m)^ +need_node_ports (\S+)$`)
)

// rangesOf returns the flags of `serve` for the cluster that a script describes.
func rangesOf(script []byte) (flags []string) {
	for flag, pattern := range map[string]*regexp.Regexp{"--service-cidr": serviceCIDR, "--node-port-range": nodePorts} {
		if m := pattern.FindSubmatch(script); m != nil {
			flags = append(flags, flag, string(m[1]))
		}
	}
	return flags
}

// replay runs the script of a directory against a new server, and returns its exit code and verdict.
func (p *prover) replay(ctx context.Context, dir string, flags []string) (code int, output string, err error) {
	kubeconfig := filepath.Join(dir, "kubeconfig")
	server := exec.CommandContext(ctx, p.conformance, append([]string{"serve", "--kubeconfig", kubeconfig}, flags...)...)
	var stderr bytes.Buffer
	server.Stderr = &stderr
	ready, err := server.StdoutPipe()
	if err != nil {
		return 0, "", err
	}
	if err := server.Start(); err != nil {
		return 0, "", err
	}
	if _, err := bufio.NewReader(ready).ReadString('\n'); err != nil {
		return 0, "", fmt.Errorf("serve: %w: %s", server.Wait(), &stderr)
	}
	defer func() {
		_ = server.Process.Kill() // it has nothing to clean up
		_ = server.Wait()
	}()
	script := exec.CommandContext(ctx, "bash", filepath.Join(dir, "reproduce.sh"))
	script.Env = append(os.Environ(), "KUBECONFIG="+kubeconfig, "DISPOSABLE=yes", "MAX_WAIT=1") // the reference applies changes at once
	verdict, err := script.Output()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		return 0, "", err
	}
	return script.ProcessState.ExitCode(), strings.Join(strings.Fields(string(verdict)), " "), nil
}
