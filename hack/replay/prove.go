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

type scriptVerifier struct {
	conformance, dir string
	seed             uint64
	dry              bool
}

type outcome string

const (
	proven        outcome = "proven"
	noScript      outcome = "no script"
	missedFault   outcome = "misses the fault"
	falsePositive outcome = "fails on a correct server"
	harnessError  outcome = "error"
)

const timeoutPerFault = 5 * time.Minute

func (p *scriptVerifier) verifyScript(ctx context.Context, f *fault.Fault) (result outcome, detail string) {
	ctx, cancel := context.WithTimeout(ctx, timeoutPerFault)
	defer cancel()
	dir := filepath.Join(p.dir, f.Name)
	script, reason, err := p.generateScript(ctx, f, dir)
	switch {
	case err != nil:
		return harnessError, err.Error()
	case script == nil:
		return noScript, reason
	}
	if err := os.WriteFile(filepath.Join(dir, "reproduce.sh"), script, 0o644); err != nil {
		return harnessError, err.Error()
	}
	if p.dry {
		return proven, ""
	}
	for _, try := range []struct {
		flags     []string
		want      int
		otherwise outcome
	}{{nil, 0, falsePositive}, {[]string{"--fault", f.Name}, 1, missedFault}} {
		code, output, err := p.runScript(ctx, dir, slices.Concat(serveFlagsFor(script), try.flags))
		if err != nil {
			return harnessError, err.Error()
		}
		if code != try.want {
			return try.otherwise, fmt.Sprintf("exit %d: %s", code, output)
		}
	}
	return proven, ""
}

// generateScript runs the checks of the requirements that f breaks, and returns the reproducer script of the first requirement that has one. If none
// has, it returns the reason.
func (p *scriptVerifier) generateScript(ctx context.Context, f *fault.Fault, dir string) (script []byte, reason string, err error) {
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
	serviceCIDRLine = regexp.MustCompile(`(?m)^# On .*, with the Service CIDR (\S+):$`)
	nodePortsLine   = regexp.MustCompile(`(?m)^ +need_node_ports (\S+)$`)
)

// serveFlagsFor returns the `conformance serve` flags for the Service CIDR and node port range that the script needs.
func serveFlagsFor(script []byte) (flags []string) {
	for flag, pattern := range map[string]*regexp.Regexp{"--service-cidr": serviceCIDRLine, "--node-port-range": nodePortsLine} {
		if m := pattern.FindSubmatch(script); m != nil {
			flags = append(flags, flag, string(m[1]))
		}
	}
	return flags
}

// runScript runs dir/reproduce.sh against a new `conformance serve` with the given flags, and returns its exit code and output.
func (p *scriptVerifier) runScript(ctx context.Context, dir string, flags []string) (code int, output string, err error) {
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
		_ = server.Process.Kill() // the server has nothing to clean up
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
