package cli

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/catalogue/deviation"
	"github.com/service-conformance/conformance/internal/catalogue/realbugs"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/reference"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

func newExplain() *cobra.Command {
	language, requests := "", false
	cmd := &cobra.Command{
		Use:     "explain ID|FIELD|FEATURE|BEHAVIOR|FAULT",
		Short:   "show a requirement with its sources and checks, the requirements of a field, feature or behavior, or what a fault breaks",
		Example: "  conformance explain proxy-affinity-timeout\n  conformance explain externalTrafficPolicy\n  conformance explain EndpointControllers",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 && sixbehaviors.Named(strings.Join(args, " ")) == nil {
				return usage("specify exactly one requirement, such as alloc-upper-band-first; see `conformance list`")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			id, _, _ := strings.Cut(checkid.Resolve(args[0]), ": ")
			r := spec.Default().Get(spec.ID(id))
			if i := slices.IndexFunc(fault.All(), func(f *fault.Fault) bool { return f.Name == args[0] }); r == nil && i >= 0 {
				explainFault(cmd.OutOrStdout(), fault.All()[i])
				return nil
			}
			if language == "" {
				language = localeLanguage(os.Getenv)
			} else if !slices.Contains(spec.Languages, language) {
				return usage("--lang %s: must be one of %s", language, strings.Join(spec.Languages, ", "))
			}
			if b := sixbehaviors.Named(strings.Join(args, " ")); b != nil {
				explainBehavior(cmd.OutOrStdout(), b, language)
				return nil
			}
			if about, kind := requirementsAbout(args[0]); r == nil && about != nil {
				fmt.Fprintf(cmd.OutOrStdout(), "%s (%s)\n\n", args[0], strings.ToLower(words.In(language, kind)))
				listStatements(cmd.OutOrStdout(), about, language)
				return nil
			}
			if r == nil {
				return usage("unknown requirement %q%s; `conformance list` shows them", args[0], suggestRequirements(args[0]))
			}
			explainRequirement(cmd.OutOrStdout(), r, language)
			if requests && r.Unchecked == "" {
				return printManualSteps(cmd.Context(), cmd.OutOrStdout(), r.ID, language)
			}
			if slices.Contains(r.Needs, spec.DataPlane) && r.Unchecked == "" {
				return explainOmittedPaths(cmd.Context(), cmd.OutOrStdout(), r.ID, language)
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&requests, "requests", false, "also print the API requests that the checks send to the reference, as kubectl commands")
	cmd.Flags().StringVar(&language, "lang", "", "output language: "+strings.Join(spec.Languages, ", ")+" (default: from LC_ALL, LC_MESSAGES or LANG)")
	return cmd
}

func explainBehavior(out io.Writer, b *sixbehaviors.Behavior, language string) {
	fmt.Fprintf(out, "%s (%s)\n  %s\n\n", b.Name, words.In(language, "behavior"), words.In(language, "about-"+b.Name))
	for _, r := range spec.Default().Requirements {
		if b.Includes(r.ID) {
			listStatements(out, []*spec.Requirement{&r}, language)
		}
	}
	fmt.Fprintf(out, "\n%s\n", commandLine([]string{"run", "--tier", tierCluster, "--focus", b.Name}))
}

func explainFault(out io.Writer, f *fault.Fault) {
	fmt.Fprintf(out, "%s (fault)\n  %s\n\n", f.Name, f.Description)
	var ids []string
	for _, id := range f.Breaks {
		r := spec.Default().Get(id)
		fmt.Fprintf(out, "%s %s (%s): %s\n", padRight("breaks", labelWidth), id, r.Level, r.Statement)
		ids = append(ids, string(id))
	}
	run := []string{"run", "--fault", f.Name, "--focus", strings.Join(ids, ",")}
	if f.Slow {
		run = append(run, "--slow")
	}
	fmt.Fprintf(out, "%s %s\n", padRight("try it", labelWidth), commandLine(run))
}

// localeLanguage returns the language that the locale variables select (see locale(7)), or English if that language is not in spec.Languages.
func localeLanguage(variable func(string) string) string {
	for _, name := range []string{"LC_ALL", "LC_MESSAGES", "LANG"} {
		if value := variable(name); value != "" {
			language, _, _ := strings.Cut(strings.ToLower(value), "_")
			language, _, _ = strings.Cut(language, ".")
			if slices.Contains(spec.Languages, language) {
				return language
			}
			break
		}
	}
	return spec.Languages[0]
}

func suggestRequirements(name string) string {
	var near []string
	for _, r := range spec.Default().Requirements {
		if strings.Contains(string(r.ID), strings.ToLower(name)) && len(near) < 3 {
			near = append(near, string(r.ID))
		}
	}
	if len(near) == 0 {
		return ""
	}
	return " (did you mean " + strings.Join(near, " or ") + "?)"
}

func explainRequirement(out io.Writer, r *spec.Requirement, language string) {
	field := func(key, value string) {
		if value != "" {
			fmt.Fprintf(out, "%s %s\n", padRight(words.In(language, key), labelWidth), value)
		}
	}
	under := padRight("", labelWidth) + " "
	fmt.Fprintf(out, "%s (%s)\n  %s\n", r.ID, r.Level, r.In(language))
	if language != spec.Languages[0] {
		fmt.Fprintf(out, "  %s\n", r.Statement) // the English statement is normative
	}
	fmt.Fprintln(out)
	for _, source := range spec.Default().References(r) {
		label, section := "explain-source", ""
		if source.Section != "" {
			section = ", " + words.In(language, "explain-section") + " " + source.Section
		}
		if id, place, _ := strings.Cut(r.PromisedBy, "#"); id == source.Document.ID && place == source.Section {
			label = "explain-promised-by"
		}
		field(label, source.Document.Title+section+"\n"+under+source.URL)
	}
	field("explain-inferred", r.InferredFrom)
	field("explain-level", r.LevelReason)
	if r.Basis != "" {
		field("explain-basis", words.In(language, "basis-"+string(r.Basis)))
	}
	field("explain-feature", r.Feature)
	field("explain-profile", string(r.Profile))
	field("explain-versions", r.Versions)
	field("explain-needs", plaintext.List(r.Needs))
	if r.AlsoIfClaimed != "" {
		field("explain-claim", words.In(language, "explain-claim-text")+" "+string(r.AlsoIfClaimed))
	}
	if t := r.FutureConformance; t != nil {
		field("explain-announced", fmt.Sprintf("%s %s (%s)", words.In(language, "explain-announced-text"), t.Release, t.Test))
	}
	for _, d := range runner.ChecksByRequirement()[r.ID] {
		on := ""
		if len(d.ServiceCIDRs) > 0 {
			on = "\n" + under + words.In(language, "explain-on") + " " + strings.Join(d.ServiceCIDRs, ", ")
		}
		field("explain-check", fmt.Sprintf("%s: %s (%s)%s", checkid.Of(d.Name), d.Title, d.Location, on))
	}
	for _, f := range r.BuildsOn {
		field("explain-builds-on", fmt.Sprintf("%s: %s", f.ID, f.Reason))
	}
	field("explain-unchecked", r.Unchecked)
	var rules []string
	for _, e := range reference.Rules() {
		if slices.Contains(e.Cites, r.ID) {
			rules = append(rules, e.Name)
		}
	}
	field("explain-rule", strings.Join(rules, ", "))
	for _, f := range fault.All() {
		if slices.Contains(f.Breaks, r.ID) {
			field("explain-fault", f.Name+": "+f.Description)
		}
	}
	for _, b := range realbugs.RealBugs(r.ID) {
		class := words.In(language, "bug-"+string(b.Class))
		if b.Class == realbugs.BugSameTrigger {
			class += ": " + b.Fault
		}
		lines := []string{b.About, b.URL(), class + " (" + words.In(language, "model-labelled") + ")"}
		if b.Note != "" {
			lines = append(lines, b.Note)
		}
		field("explain-real-bug", strings.Join(lines, "\n"+under))
	}
	field("explain-notes", r.Notes)
	for _, d := range r.Deviations {
		versions := ""
		if d.Versions != "" {
			versions = " " + d.Versions
		}
		text := fmt.Sprintf("%s%s: %s (%s)", d.Implementation, versions, d.Behavior, d.Source)
		if class, ok := deviationClassMessageKeys[d.Class]; ok {
			text += fmt.Sprintf("\n%s%s (%s)", under, words.In(language, class), words.In(language, "model-labelled"))
		}
		field("explain-deviation", text)
	}
}

var deviationClassMessageKeys = map[deviation.Class]string{
	deviation.Bug: "deviation-bug", deviation.Intended: "deviation-intended", deviation.Undocumented: "deviation-undocumented",
}

// labelWidth is the width of the label column, in terminal cells.
const labelWidth = 12

// padRight pads label with spaces to width terminal cells. Chinese and Japanese characters take two cells.
func padRight(label string, width int) string {
	for _, r := range label {
		width--
		if r >= firstWideRune {
			width--
		}
	}
	return label + strings.Repeat(" ", max(0, width))
}

// firstWideRune is the start of the CJK blocks in Unicode.
const firstWideRune = '\u2e80'
