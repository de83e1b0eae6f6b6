package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
	"github.com/service-conformance/conformance/internal/tier/lab/standing"
	"github.com/service-conformance/conformance/internal/util/redact"
)

func newLab() *cobra.Command {
	return newGroup("lab", "manage a local lab of real Kubernetes components",
		newLabBuild(), newLabFetch(), newLabUp(), newLabList(), newLabShell(), newLabRestartProxy(), newLabDown())
}

func newLabBuild() *cobra.Command {
	version := programs.DefaultVersion
	cmd := &cobra.Command{
		Use:   "build",
		Short: "build the lab's binaries from Go modules and cache them",
		Args:  rejectArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			progress := newLabProgress(cmd.OutOrStdout())
			b, err := programs.Build(cmd.Context(), programs.BuildOptions{Version: version, Components: (&lab.Options{DataPlane: true}).Components(), Progress: progress.showBuild, Say: progress.printLine})
			progress.clearLine()
			if err != nil {
				return labErrorWithExitCode(cmd.Context(), err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "Kubernetes %s, etcd %s: %s\n", b.Version, b.EtcdVersion, b.Dir)
			return nil
		},
	}
	cmd.Flags().StringVar(&version, "kubernetes-version", version, "Kubernetes version")
	return cmd
}

func newLabDown() *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use:   "down",
		Short: "stop a lab and remove its files",
		Args:  rejectArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			running, err := standing.Down(cmd.Context(), "", name)
			if err != nil {
				return labErrorWithExitCode(cmd.Context(), err)
			}
			if running == nil {
				fmt.Fprintf(cmd.OutOrStdout(), "%v\n", standing.NotUp("", name))
				return nil
			}
			fmt.Fprintf(cmd.OutOrStdout(), "stopped lab %q (Kubernetes %s at %s)\n", running.Name, running.Version, running.URL)
			return nil
		},
	}
	addLabNameFlag(cmd, &name)
	return cmd
}

func newLabList() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "list running labs and any components that have exited",
		Args:  rejectArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			up, err := standing.List("")
			if err != nil {
				return usage("%w", err)
			}
			out := cmd.OutOrStdout()
			if len(up) == 0 {
				fmt.Fprintln(out, "no lab is running")
				return nil
			}
			table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
			fmt.Fprintln(table, "NAME\tKUBERNETES\tNODES\tPROXY\tSERVICE CIDR\tKUBECONFIG")
			for _, r := range up {
				proxy := cmp.Or(r.Proxy, "-")
				fmt.Fprintf(table, "%s\t%s\t%d\t%s\t%s\t%s\n", r.Name, r.Version, len(r.Nodes), proxy, strings.Join(r.ServiceCIDRs, ","), r.Kubeconfig)
			}
			if err := table.Flush(); err != nil {
				return harnessError("%w", err)
			}
			for _, r := range up {
				if died := r.Died(); died != "" {
					fmt.Fprintf(out, "in %s: %s\n", r.Name, died)
				}
			}
			return nil
		},
	}
}

func addLabNameFlag(cmd *cobra.Command, name *string) {
	cmd.Flags().StringVar(name, "name", standing.DefaultName, "lab name; labs with different names can run at the same time")
}

// cannotTestTrafficError returns the usage error for traffic checks that this machine cannot run. Skipping them would give a misleading pass.
func cannotTestTrafficError(reason error) error {
	return usage("cannot test traffic on this machine: %w; to test only the API server, use --suite allocation,apischema", reason)
}

// openLab starts Kubernetes components as local processes. To have nodes, this process must be in its own Linux namespaces; see reexecInNamespaces.
func openLab(ctx context.Context, out io.Writer, o lab.Options) (candidate.Candidate, error) {
	progress, err := enableDownloads(out, &o)
	if err != nil {
		return nil, err
	}
	l, err := lab.New(ctx, o)
	progress.clearLine()
	if err != nil {
		return nil, labErrorWithExitCode(ctx, err)
	}
	if reason := l.WithoutDataPlane(); o.DataPlane && reason != nil {
		_ = l.Close(ctx) // an error does not matter, because no component has started
		return nil, cannotTestTrafficError(reason)
	}
	return l, nil
}

// saveLogs saves the logs of user-supplied programs, and of programs that exited unexpectedly, in dir. It returns the programs that exited.
func saveLogs(out io.Writer, l programRunner, dir string) (ended []report.EndedProgram) {
	staging := filepath.Join(filepath.Dir(dir), ".conformance-logs-"+rand.Text())
	defer os.RemoveAll(staging)
	logs, err := l.KeepLogs(staging)
	for _, one := range logs {
		if one.Died != nil {
			ended = append(ended, report.EndedProgram{Program: one.Program(), How: one.Died.Error(), Log: filepath.ToSlash(filepath.Join(filepath.Base(dir), one.File))})
		}
	}
	if err = errors.Join(err, redact.LogFiles(staging), copyLogs(staging, filepath.Dir(dir), filepath.Base(dir), ended)); err != nil {
		fmt.Fprintln(os.Stderr, "conformance: cannot save the logs:", err)
	}
	for i := 0; i < len(ended) && filepath.Base(dir) != report.LogsFolder; i++ {
		ended[i].Log = "" // it is not in the report directory
	}
	if len(logs) > 0 {
		fmt.Fprintf(out, "logs: %s\n", dir)
	}
	return ended
}

// programCPUTimes returns the CPU time of each of the lab's programs. It returns nil if this run did not start the lab.
func programCPUTimes(c candidate.Candidate) (programs []report.Program) {
	l, own := c.(*lab.Lab)
	if !own {
		return nil
	}
	for _, s := range l.Spent() {
		programs = append(programs, report.Program{Program: s.Program, Processes: s.Processes, ProcessorSeconds: math.Round(100*s.Processor.Seconds()) / 100})
	}
	return programs
}

// reexecInNamespaces re-executes this program in new Linux namespaces, unless it is already isolated. If it ran a child, done is true and err
// carries the child's exit code. It downloads or builds the lab's binaries first, because the namespaces have no network.
func reexecInNamespaces(ctx context.Context, out io.Writer, o lab.Options) (done bool, err error) {
	if isolation.Isolated() {
		return false, nil
	}
	if err := dataplane.NodesWork(o.Proxy); err != nil { // fail before a build that takes minutes
		return false, cannotTestTrafficError(err)
	}
	progress, err := enableDownloads(out, &o)
	if err != nil {
		return false, err
	}
	_, _, err = lab.ProgramsOf(ctx, o)
	progress.clearLine()
	if err != nil {
		return false, labErrorWithExitCode(ctx, err)
	}
	if o.Proxy.NeedsGuest() {
		fmt.Fprintln(out, "this kernel has no IPVS, so the lab will run in user-mode-linux, which is much slower")
		code, err := withForwardedSignals(ctx, isolation.RunInGuest)
		if err != nil {
			return false, labErrorWithExitCode(ctx, err)
		}
		return true, &exitError{code: code}
	}
	code, err := withForwardedSignals(ctx, isolation.Isolate)
	if err != nil {
		return false, cmp.Or(errorIfInterrupted(ctx, err), harnessError("%w", err))
	}
	return true, &exitError{code: code}
}

// withForwardedSignals calls run, which starts a child process, and forwards this process's signals to it.
func withForwardedSignals(ctx context.Context, run func(<-chan os.Signal) (int, error)) (int, error) {
	signals, done, ok := signalHandler.forwardSignals()
	if !ok {
		return 0, context.Cause(ctx)
	}
	defer done()
	return run(signals)
}

// labErrorWithExitCode wraps the error of a lab that could not start as a usage error, or as an interruption if the start was interrupted.
func labErrorWithExitCode(ctx context.Context, err error) error {
	return cmp.Or(errorIfInterrupted(ctx, err), usage("%w", err))
}
