package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/reference/absent"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/selfcheck/selftest"
	"github.com/service-conformance/conformance/internal/util/owned"
)

type selftestFlags struct {
	lacking   []string
	faults    []string
	without   []string
	declared  []string
	reportDir string
	write     string
	list      bool
	quick     bool
	complete  bool
	resume    bool
	parallel  int
}

func newSelftest() *cobra.Command {
	f := &selftestFlags{}
	cmd := &cobra.Command{
		Use:   "selftest",
		Short: "verify that the checks detect injected faults, and print a scorecard",
		Long: `Inject each fault (a deliberate bug) into the reference implementation and show which requirements fail. A requirement that depends on a
failed one counts as blocked. Then disable each optional feature in turn, which must not cause unrelated failures.
Finally, declare each value of each declaration in turn, and list the faults that it hides.

A fault modifies rules of the reference implementation. By default, only the checks that used those rules in a fault-free run are repeated.
--complete runs every check for every fault and reports any that the default would have missed. --fault also runs every check.

The self-test fails if:
  - a fault is not detected by a check of a requirement that it targets;
  - the reference implementation is not conformant without faults;
  - no fault makes some check fail;
  - a fault in an optional feature costs a core requirement, or a fault in creation is blamed on an update or deletion;
  - a declared value hides every fault of its behavior, or cannot be met; or
  - faults cause too many failures in requirements that they do not target.`,
		Example: `  conformance selftest
  conformance selftest --complete
  conformance selftest --fault lower-band-first,no-affinity
  conformance selftest --declaration udp-flows
  conformance selftest --write scorecard.md`,
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd.Context(), cmd.OutOrStdout()) },
	}
	cmd.Flags().StringSliceVar(&f.faults, "fault", nil, "faults to inject (default all)")
	cmd.Flags().StringSliceVar(&f.without, "without", nil, "optional features to disable (default all, or none with --fault)")
	cmd.Flags().StringSliceVar(&f.lacking, "lacking", nil, lackingHelp)
	cmd.Flags().StringSliceVar(&f.declared, "declaration", nil, "declarations whose values to try (default all, or none with --fault, --without or --quick)")
	cmd.Flags().BoolVar(&f.quick, "quick", false, "run only the checks of the requirements that each fault targets, and the generated pairs if those pass")
	cmd.Flags().BoolVar(&f.complete, "complete", false, "run every check for every fault, and report checks that the default selection would miss")
	cmd.Flags().BoolVar(&f.resume, "resume", false, "keep the flawless results that this binary wrote to the selftest.json of --report-dir, and repeat only the rest")
	cmd.Flags().StringVar(&f.write, "write", "", "also write the scorecard to this Markdown file")
	cmd.Flags().StringVar(&f.reportDir, "report-dir", "conformance-report", "directory for selftest.json")
	cmd.Flags().BoolVar(&f.list, "list", false, "list the faults with the requirements that they break, and exit")
	cmd.Flags().IntVar(&f.parallel, "parallel", 4*runtime.NumCPU(), "number of faults to test concurrently; can exceed the CPU count because many checks wait for a timeout")
	cmd.AddCommand(newEscapes(), newBaselines(), newVariants(), newDisturbances(), &cobra.Command{
		Use:    "worker",
		Short:  "run self-test jobs from standard input (internal)",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			collectSeldom()
			if err := selftest.Work(cmd.Context(), cmd.InOrStdin(), cmd.OutOrStdout()); err != nil {
				return harness("%w", err)
			}
			return nil
		},
	})
	return cmd
}

func (f *selftestFlags) run(ctx context.Context, out io.Writer) error {
	if f.list {
		w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
		for _, x := range fault.All() {
			fmt.Fprintf(w, "%s\t%s (breaks %s)\n", x.Name, x.Description, strings.Trim(fmt.Sprint(x.Breaks), "[]"))
		}
		return w.Flush()
	}
	o, err := f.options()
	if err != nil {
		return err
	}
	o.Out = out
	if err := os.MkdirAll(f.reportDir, 0o755); err != nil {
		return usage("cannot create the report directory: %w; choose another with --report-dir", err)
	}
	path := filepath.Join(f.reportDir, "selftest.json")
	if f.resume {
		data, err := os.ReadFile(path)
		if err == nil {
			o.Earlier, err = selftest.ReadCard(data)
		}
		if err != nil {
			return usage("--resume: cannot use %s: %w; run a full self-test first", path, err)
		}
	} else if err := owned.Selftest.SetAside(path); err != nil { // a resumed run keeps it, in case it fails too
		return usage("--report-dir: %w", err)
	}
	if err := owned.Scorecard.Check(f.write); f.write != "" && err != nil {
		return usage("--write: %w", err)
	}
	program, err := os.Executable()
	if err != nil {
		return harness("%w", err)
	}
	o.Worker = []string{program, "selftest", "worker"}
	digest, err := digestOfProgram()
	if err != nil {
		return harness("%w", err)
	}
	if o.Earlier != nil && o.Earlier.Program != digest {
		fmt.Fprintf(out, "another binary wrote %s, so every fault runs again\n", path)
		o.Earlier = nil
	}
	card, err := selftest.Run(ctx, *o)
	if err != nil {
		if e := interrupted(ctx, err); e != nil {
			return e
		}
		if unsound := (*selftest.UnsoundError)(nil); errors.As(err, &unsound) {
			return &exitError{report.ExitNonConformant, unsound}
		}
		return harness("%w", err)
	}
	card.Program = digest
	data, err := card.JSON()
	if err != nil {
		return harness("%w", err)
	}
	if err := owned.Selftest.Write(path, data); err != nil {
		return usage("--report-dir: %w", err)
	}
	if f.write != "" && len(card.NotTried) == 0 {
		if err := owned.Scorecard.Write(f.write, []byte(card.Markdown())); err != nil {
			return usage("--write: %w", err)
		}
	}
	card.WriteSummary(out, path)
	if len(card.NotTried) > 0 {
		return &exitError{code: report.ExitUnknown}
	}
	if !card.Passed() {
		return &exitError{code: report.ExitNonConformant}
	}
	return nil
}

// options say what the flags ask for: everything, unless they name faults or features.
func (f *selftestFlags) options() (*selftest.Options, error) {
	if err := checkLacking(f.lacking); err != nil {
		return nil, err
	}
	o := &selftest.Options{All: len(f.faults)+len(f.without)+len(f.lacking)+len(f.declared) == 0, Lacks: spec.Lacking(f.lacking), Without: f.without, Quick: f.quick, Complete: f.complete, Parallel: f.parallel}
	o.Selected = o.All && !f.complete // to record takes longer than to try a few faults against everything
	if o.All {
		o.Faults, o.Without = fault.All(), absent.Names()
	}
	declarables := slices.Sorted(maps.Keys(spec.Declarables))
	for _, d := range declarables {
		if o.All && !f.quick || slices.Contains(f.declared, string(d)) {
			o.Declarations = append(o.Declarations, d)
		}
	}
	for _, name := range f.declared {
		if !slices.Contains(declarables, spec.Declarable(name)) {
			return nil, usage("--declaration: unknown declaration %q; must be one of %v", name, declarables)
		}
	}
	set, err := namedFaults(f.faults)
	if err != nil {
		return nil, err
	}
	if len(f.faults) > 0 {
		o.Faults = slices.DeleteFunc(fault.All(), func(x *fault.Fault) bool { return !set.On(x) })
	}
	if _, err := absent.Parse(f.without...); err != nil {
		return nil, usage("--without: %w", err)
	}
	switch {
	case f.complete && f.quick:
		return nil, usage("--complete and --quick cannot be used together")
	case f.complete && len(f.faults) > 0:
		return nil, usage("--complete and --fault cannot be used together; --fault already runs every check")
	case f.complete && len(f.without) > 0:
		return nil, usage("--complete and --without cannot be used together")
	}
	if f.resume && (f.quick || f.complete || !o.All) {
		return nil, usage("--resume continues a default self-test; remove --quick, --complete, --fault, --without, --lacking and --declaration")
	}
	if f.write != "" && (f.quick || !o.All) {
		return nil, usage("--write requires a full self-test; remove --quick, --fault, --without and --declaration")
	}
	if f.parallel < 1 {
		return nil, usage("--parallel %d: must be positive", f.parallel)
	}
	return o, nil
}
