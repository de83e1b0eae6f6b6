package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
)

// replayReport writes the script of each named requirement, or of each failed MUST, and runs it against the cluster. It prints the exit codes.
func (v *scriptVerifier) replayReport(ctx context.Context, names []string, parallel int) error {
	r, err := bundle.OpenReport(v.report)
	if err = errors.Join(err, os.MkdirAll(v.dir, 0o755)); err != nil {
		return err
	}
	var group errgroup.Group
	group.SetLimit(parallel)
	var exits [3]atomic.Int32
	var failed, without int32
	for _, q := range r.Requirements {
		checks, _ := r.FailedChecks(q.ID) // on error, there are none
		if !slices.ContainsFunc(checks, func(c *report.CheckVerdict) bool { return c.KnownDeviation == nil }) ||
			!slices.Contains(names, string(q.ID)) && (len(names) > 0 || q.Level != spec.Must) {
			continue
		}
		failed++
		script, reason, err := v.scriptOf(ctx, v.report, q.ID)
		file := filepath.Join(v.dir, string(q.ID))
		if script == nil && err == nil {
			without++
			fmt.Println(reason)
			continue
		}
		if err := errors.Join(err, os.WriteFile(file+".sh", script, 0o644)); err != nil || v.dryRun {
			group.Go(func() error { return err })
			continue
		}
		group.Go(func() error {
			run, began := exec.CommandContext(ctx, "bash", file+".sh"), time.Now()
			run.Env = append(os.Environ(), "KUBECONFIG="+v.kubeconfig, "DISPOSABLE=yes")
			run.Cancel = func() error { return run.Process.Signal(os.Interrupt) } // so that it cleans up
			output, _ := run.CombinedOutput()                                     // the exit code says how it ended
			code, lines := run.ProcessState.ExitCode(), strings.Split(strings.TrimSpace(string(output)), "\n")
			exits[min(uint(code), 2)].Add(1)
			fmt.Printf("%s: exit %d after %s: %s\n", q.ID, code, time.Since(began).Round(time.Second), lines[len(lines)-1])
			return os.WriteFile(file+".log", output, 0o644)
		})
	}
	err = group.Wait()
	fmt.Printf("%d failed, %d with a script: %d exit 0, %d exit 1, %d exit 2\n", failed, failed-without, exits[0].Load(), exits[1].Load(), exits[2].Load())
	return errors.Join(err, ctx.Err())
}
