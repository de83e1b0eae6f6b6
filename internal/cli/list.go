package cli

import (
	"fmt"
	"io"
	"os"
	"slices"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/run/runner"
)

func newList() *cobra.Command {
	format := "text"
	f := newRunFlags(&cobra.Command{})
	cmd := &cobra.Command{
		Use:   "list",
		Short: "list the requirements, or the checks that a selection runs",
		Long: `List the requirements and count their checks; the formats json and md name them.

With a flag that selects checks, list the checks that run selects with the same flags. A run skips some of them if the
implementation lacks what they need, and the slow ones on a real server unless it has --slow.`,
		Example: `  conformance list --focus 'proxy-affinity-*'
  conformance list --suite apischema --feature=-SCTP`,
		Args: rejectArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if slices.ContainsFunc(selectionFlags, f.flagSet.Changed) {
				return f.listSelectedChecks(cmd.OutOrStdout(), format)
			}
			out, catalogue, checks := cmd.OutOrStdout(), spec.Default(), runner.ChecksByRequirement()
			switch format {
			case "text":
				w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
				fmt.Fprintln(w, "REQUIREMENT\tLEVEL\tBASIS\tPROFILE\tFEATURE\tCHECKS")
				withChecks := 0
				for _, r := range catalogue.Requirements {
					n := "none: " + r.Unchecked
					if r.Unchecked == "" {
						n = fmt.Sprint(len(checks[r.ID]))
						withChecks++
					}
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", r.ID, r.Level, r.Basis, r.Profile, r.Feature, n)
				}
				if err := w.Flush(); err != nil {
					return err
				}
				fmt.Fprintf(out, "%d requirements, %d of them tested by %d checks\n", len(catalogue.Requirements), withChecks, len(harness.All()))
			case "json":
				type row struct {
					spec.Requirement
					Checks []harness.Declaration `json:"checks"`
				}
				rows := []row{}
				for _, r := range catalogue.Requirements {
					rows = append(rows, row{r, checks[r.ID]})
				}
				return printJSON(out, rows)
			case "md":
				fmt.Fprint(out, runner.Specification())
			default:
				return usage("unknown format %q; use text, json or md", format)
			}
			return nil
		},
	}
	addFormatFlag(cmd, &format, "text, json or md")
	for _, name := range selectionFlags {
		cmd.Flags().AddFlag(f.flagSet.Lookup(name))
	}
	return cmd
}

// selectionFlags are the flags of `conformance run` that `conformance list` also accepts.
var selectionFlags = []string{"suite", "focus", "skip", "smoke", "quick", "shard", "service-cidr", "implementation", "feature", "profile"}

// listSelectedChecks prints the checks that a run with these flags selects, except those for features or profiles that are not claimed.
func (f *runFlags) listSelectedChecks(out io.Writer, format string) error {
	if format != "text" && format != "json" {
		return usage("a selection has no format %q; use text or json", format)
	}
	f.ReportDir = os.TempDir() // list writes no report, so it must not require a writable working directory
	p, err := f.plan(out)
	if err != nil {
		return err
	}
	claimed := p.Claimed(p.Declarations)
	checks := slices.DeleteFunc(p.Declarations.Selected(), func(d harness.Declaration) bool {
		usable := len(p.Features) == 0 || slices.Contains(p.Features, spec.Default().Get(d.Requirements[0]).Feature)
		return !usable || !slices.ContainsFunc(d.Requirements, func(id spec.ID) bool { return claimed[id] })
	})
	if format == "json" {
		return printJSON(out, checks)
	}
	w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	fmt.Fprintln(w, "CHECK\tRUNS\tTITLE")
	for _, d := range checks {
		if d.Slow {
			d.Title += " (slow)"
		}
		fmt.Fprintf(w, "%s\t%d\t%s\n", checkid.Of(d.Name), d.Runs, d.Title)
	}
	fmt.Fprintf(w, "%d of %d checks\n", len(checks), len(p.Declarations))
	return w.Flush()
}
