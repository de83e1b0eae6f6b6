package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/run/reproducer"
	"github.com/service-conformance/conformance/internal/util/owned"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

func newReportDefect() *cobra.Command {
	var write string
	var script bool
	cmd := &cobra.Command{
		Use:   "defect REPORT REQUIREMENT",
		Short: "draft a bug report or write a reproducer for a failed requirement",
		Long: `Draft a bug report in Markdown: what the documentation says, what happened, and a reproducer. Review it before you send it.

With --script, print only the reproducer. It needs bash and kubectl. It exits 1 if the bug shows, 0 if not, and 2 if the cluster does not fit.
If no script can show the failure reliably, the command says why, prints the command that repeats the check, and exits 2.
` + reportArgumentHelp,
		Example: `  conformance report defect conformance-report proxy-hairpin
  conformance report defect conformance-report proxy-hairpin --write defect.md
  conformance report defect conformance-report proxy-hairpin --script >reproduce.sh`,
		Args: func(_ *cobra.Command, args []string) error {
			switch {
			case len(args) != 2:
				return usage("specify one report and one requirement, such as conformance-report proxy-hairpin")
			case script && write != "" && write != standardStream:
				return usage("--script and --write cannot be used together; redirect standard output to save the script")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := bundle.OpenReport(args[0])
			if err != nil {
				return usage("%w", err)
			}
			// Use the seed of the failed check, because the checks of a merged report may have run with different seeds.
			if failed, _ := r.SimplestChecks(spec.ID(args[1])); len(failed) > 0 && failed[0].Seed != 0 {
				r.Seed = failed[0].Seed
			}
			id := spec.ID(args[1])
			if _, err := r.FailedChecks(id); err != nil {
				return usage("%w", err)
			}
			f := flagsFromReport(r)
			text, err := f.reproducer(cmd.Context(), r, id)
			switch _, none := errors.AsType[*reproducer.NoScriptError](err); {
			case err != nil && !none:
				return harnessError("%w", err)
			case script && none:
				return &exitError{report.ExitUnknown, fmt.Errorf("%s: %w\nrerun: %s", id, err, f.rerunCommand(r.RerunArguments(id)))}
			case !script:
				text, err = r.Defect(id, text)
			}
			if err != nil {
				return usage("%w", err)
			}
			if write != "" && write != standardStream {
				text = owned.Stamp(text)
			}
			return writeFileOrPrint(cmd.OutOrStdout(), owned.Defect, write, text)
		},
	}
	cmd.Flags().StringVar(&write, "write", "", "write to this file instead of standard output")
	cmd.Flags().BoolVar(&script, "script", false, "print a bash script that reproduces the failure with kubectl")
	allowStdout(cmd, "write")
	return cmd
}

func (f *runFlags) reproducer(ctx context.Context, r *report.Report, id spec.ID) ([]byte, error) {
	policy, err := f.reproducerPolicy()
	if err != nil {
		return nil, err
	}
	return reproducer.Script(ctx, r, id, policy)
}

// flagsFromReport parses the command line that is recorded in r. It ignores flags that this release does not know.
func flagsFromReport(r *report.Report) *runFlags {
	f := newRunFlags(&cobra.Command{})
	f.flagSet.ParseErrorsAllowlist.UnknownFlags = true // the command may be `conformance certify`, which has flags that `conformance run` lacks
	command := []string{"run", "--tier", r.Candidate.Tier}
	if s := r.Selection; s != nil && len(s.Arguments) > 0 && (s.Arguments[0] == "run" || s.Arguments[0] == "certify") {
		command = s.Arguments
	}
	_ = f.flagSet.Parse(command[1:]) // ignore an error, because the flags before the malformed flag are still set
	f.optionTable.TrimLists()
	f.setFlag("seed", r.Seed)
	if command[0] == "certify" {
		f.setFlag("slow", true)
	}
	return f
}

// reproducerPolicy returns the labels, tolerations and other settings that a reproducer script needs on the cluster that the run tested.
func (f *runFlags) reproducerPolicy() (reproducer.Policy, error) {
	flags := &f.cluster.policy
	if err := flags.parse(); err != nil {
		return reproducer.Policy{}, &reproducer.NoScriptError{Reason: "the command line in the report is malformed: " + plaintext.Line(err.Error())}
	}
	p := reproducer.Policy{Metadata: flags.metadata, Resources: *flags.podOptions.Resources, NodeSelector: flags.nodeSelector, Tolerations: flags.tolerations}
	if f.Tier != tierCluster { // on kind, the control plane node serves as the third node, so tolerate its taint
		p.Tolerations = []string{"node-role.kubernetes.io/control-plane:NoSchedule"}
	}
	if len(flags.pullSecrets) > 0 {
		p.PullSecret = flags.pullSecrets[0]
	}
	return p, nil
}
