// Package cli implements the commands of the conformance program. Start at newRoot for the list of commands, at run.go for a run, and
// at tier.go for how each --tier plugs into the pipeline.
package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"k8s.io/klog/v2"

	"github.com/service-conformance/conformance/internal/cli/options"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
	"github.com/service-conformance/conformance/internal/tier/lab/standing"
	"github.com/service-conformance/conformance/internal/util/plaintext"
	"github.com/service-conformance/conformance/internal/util/redact"
	_ "github.com/service-conformance/conformance/suites/allocation" // each suite declares its checks when it is imported
	_ "github.com/service-conformance/conformance/suites/apischema"
	_ "github.com/service-conformance/conformance/suites/proxy"
)

// Main runs the program and returns its exit code.
func Main() int {
	// Client libraries also log the errors that they return. Checks break connections on purpose, so those logs would only be noise.
	klog.SetLogger(logr.Discard())
	isolation.GuestMain()
	if runner.IsReplicaWorker() {
		return runner.WorkOnReplica(referenceConfig.build)
	}
	if runner.IsWorker() {
		return runner.Work()
	}
	if err := isolation.Prepare(standing.Stay); err != nil {
		fmt.Fprintln(os.Stderr, "conformance:", err)
		return report.ExitHarness
	}
	terminateOnHangup()
	ctx, i := startSignalHandler()
	signalHandler = i
	root, out := newRoot(), &checkedStdout{}
	for cmd, _, _ := root.Find(os.Args[1:]); cmd != nil; cmd = cmd.Parent() {
		if cmd.GroupID == readingCommands {
			root.SetOut(out)
		}
	}
	err := root.ExecuteContext(ctx)
	if out.err != nil {
		err = harnessError("%w", out.err)
	}
	code := report.ExitConformant
	if err != nil {
		code = report.ExitUsage // errors from cobra are usage errors
		if e := (*exitError)(nil); errors.As(err, &e) {
			code = e.code
		}
		text := redact.Credentials(err.Error())
		if code == report.ExitUsage {
			text = truncateUsageError(text)
		}
		if text != "" {
			fmt.Fprintln(os.Stderr, "conformance:", plaintext.Lines(text))
		}
	}
	return code
}

// truncateUsageError keeps the first 50 lines of a usage error, which can have one line for each mistake in an input file.
func truncateUsageError(text string) string {
	const shown = 50
	lines := strings.SplitN(text, "\n", shown+1)
	if len(lines) > shown {
		lines[shown] = fmt.Sprintf("and %d more", strings.Count(lines[shown], "\n")+1)
	}
	return strings.Join(lines, "\n")
}

// terminateOnHangup turns SIGHUP, which a closing terminal sends, into SIGTERM, so that every SIGTERM handler cleans up,
// including Ginkgo's. It does nothing under nohup.
func terminateOnHangup() {
	if signal.Ignored(syscall.SIGHUP) {
		return
	}
	gone := make(chan os.Signal, 1)
	signal.Notify(gone, syscall.SIGHUP)
	go func() {
		for range gone {
			if self, err := os.FindProcess(os.Getpid()); err == nil {
				_ = self.Signal(syscall.SIGTERM)
			}
		}
	}()
}

// readingCommands is the group of the commands whose result is what they print. They fail if that is lost.
const readingCommands = "Commands to read requirements and results:"

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:           "conformance",
		Short:         "verify that Kubernetes Services are implemented as documented",
		Long:          "conformance tests an implementation of Kubernetes Services against requirements drawn from the Kubernetes documentation.",
		Example:       "  conformance run --tier kind\n  conformance run --context staging --smoke\n  conformance explain externalTrafficPolicy",
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          rejectArguments,
	}
	// Cobra's built-in --version flag needs the version string up front, which would make every command load the catalogue.
	version := root.Flags().Bool("version", false, "same as the version command")
	root.RunE = func(cmd *cobra.Command, _ []string) error {
		if !*version {
			return cmd.Help()
		}
		printVersion(cmd.OutOrStdout())
		return nil
	}
	addGroup(root, "Commands to test an implementation:", newRun(), newDoctor(), newInit(), newCertify(), newCleanup())
	addGroup(root, readingCommands, newList(), newExplain(), newReport())
	addGroup(root, "Commands to prepare an environment:", newOutside(), newImage(), newLab())
	addGroup(root, "Commands for maintainers of this suite:", newSelftest(), newDifferential(), newServe())
	root.AddCommand(newVersion(), newAgent())
	root.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		return cmp.Or(rejectStdout(cmd), trimListFlags(cmd, args))
	}
	root.SuggestionsMinimumDistance = 2
	printUsage := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		options.ShowBooleansPlainly(cmd.Flags())
		return printUsage(cmd)
	})
	return root
}

func addGroup(parent *cobra.Command, title string, commands ...*cobra.Command) {
	parent.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
		parent.AddCommand(cmd)
	}
}

// exitError makes the program exit with code. If err is nil, no message is printed.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string {
	if e.err == nil {
		return ""
	}
	return e.err.Error()
}

func (e *exitError) Unwrap() error { return e.err }

func usage(format string, args ...any) error {
	return &exitError{report.ExitUsage, fmt.Errorf(format, args...)}
}

// harnessError returns an error that makes the program exit with the code for an internal error of the test harness.
func harnessError(format string, args ...any) error {
	return &exitError{report.ExitHarness, fmt.Errorf(format, args...)}
}
