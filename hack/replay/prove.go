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

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

type scriptVerifier struct {
	binaryPath, dir    string
	report, kubeconfig string
	seed               uint64
	dryRun             bool
}

// outcome is the result of testing the reproducer script of one fault. "proven" means that the script fails with the fault and passes without it.
type outcome string

const (
	outcomeReproducesFault outcome = "proven"
	outcomeNoScript        outcome = "no script"
	outcomeMissedFault     outcome = "misses the fault"
	outcomeFalsePositive   outcome = "fails on a correct server"
	outcomeHarnessError    outcome = "error"
)

const timeoutPerFault = 5 * time.Minute

func (v *scriptVerifier) verifyScript(ctx context.Context, f *fault.Fault) (result outcome, detail string) {
	ctx, cancel := context.WithTimeout(ctx, timeoutPerFault)
	defer cancel()
	dir := filepath.Join(v.dir, f.Name)
	script, reason, err := v.generateScript(ctx, f, dir)
	switch {
	case err != nil:
		return outcomeHarnessError, err.Error()
	case script == nil:
		return outcomeNoScript, reason
	}
	if err := os.WriteFile(filepath.Join(dir, "reproduce.sh"), script, 0o644); err != nil {
		return outcomeHarnessError, err.Error()
	}
	if v.dryRun {
		return outcomeReproducesFault, ""
	}
	for _, try := range []struct {
		flags     []string
		want      int
		otherwise outcome
	}{{nil, 0, outcomeFalsePositive}, {[]string{"--fault", f.Name}, 1, outcomeMissedFault}} {
		code, output, err := v.runScript(ctx, dir, slices.Concat(serveFlagsFor(script), try.flags))
		if err != nil {
			return outcomeHarnessError, err.Error()
		}
		if code != try.want {
			return try.otherwise, fmt.Sprintf("exit %d: %s", code, output)
		}
	}
	return outcomeReproducesFault, ""
}

// generateScript runs the checks of the requirements that f breaks, and returns the reproducer script of the first requirement that has one. If none
// has a script, it returns the reason.
func (v *scriptVerifier) generateScript(ctx context.Context, f *fault.Fault, dir string) (script []byte, reason string, err error) {
	var ids []string
	for _, id := range f.Breaks {
		ids = append(ids, string(id))
	}
	if _, err := os.Stat(filepath.Join(dir, report.JSONFile)); err != nil {
		run := exec.CommandContext(ctx, v.binaryPath, "run", "--fault", f.Name, "--focus", strings.Join(ids, ","), fmt.Sprint("--slow=", f.Slow), fmt.Sprint("--seed=", v.seed), "--report-dir", dir)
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
		script, why, err := v.scriptOf(ctx, dir, id)
		if why == "" {
			return script, "", err
		}
		reason = cmp.Or(reason, why)
	}
	return nil, cmp.Or(reason, "no check failed"), nil
}

// scriptOf returns the script of a failed requirement, or the reason why it has none.
func (v *scriptVerifier) scriptOf(ctx context.Context, path string, id spec.ID) (script []byte, reason string, err error) {
	script, err = exec.CommandContext(ctx, v.binaryPath, "report", "defect", path, string(id), "--script").Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == report.ExitUnknown {
		output, _, _ := strings.Cut(string(exit.Stderr), "\n")
		return nil, strings.TrimPrefix(output, "conformance: "), nil
	}
	return script, "", err
}

var (
	serviceCIDRLinePattern = regexp.MustCompile(`(?m)^# On .*, with the Service CIDR (\S+):$`)
	nodePortsLinePattern   = regexp.MustCompile(`(?m)^ +need_node_ports (\S+)$`)
)

// serveFlagsFor returns the `conformance serve` flags for the Service CIDR and node port range that the script needs.
func serveFlagsFor(script []byte) (flags []string) {
	for flag, pattern := range map[string]*regexp.Regexp{"--service-cidr": serviceCIDRLinePattern, "--node-port-range": nodePortsLinePattern} {
		if m := pattern.FindSubmatch(script); m != nil {
			flags = append(flags, flag, string(m[1]))
		}
	}
	return flags
}

// runScript runs dir/reproduce.sh against a new `conformance serve` with the given flags, and returns its exit code and output.
func (v *scriptVerifier) runScript(ctx context.Context, dir string, flags []string) (code int, output string, err error) {
	kubeconfig := filepath.Join(dir, "kubeconfig")
	server := exec.CommandContext(ctx, v.binaryPath, append([]string{"serve", "--kubeconfig", kubeconfig}, flags...)...)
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
	script.Cancel = func() error { return script.Process.Signal(os.Interrupt) }                 // so that it stops its kubectl proxy
	script.WaitDelay = time.Minute
	verdict, err := script.Output()
	if ctx.Err() != nil {
		return 0, "", fmt.Errorf("the script did not finish: %w", ctx.Err())
	}
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		return 0, "", err
	}
	return script.ProcessState.ExitCode(), strings.Join(strings.Fields(string(verdict)), " "), nil
}
