package cli

import (
	"cmp"
	"context"
	"encoding/json"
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

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/catches"
	"github.com/service-conformance/conformance/internal/selfcheck/selftest"
	"github.com/service-conformance/conformance/internal/tier/reference/absent"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/util/owned"
)

type selftestFlags struct {
	lackingCapabilities []string
	faults              []string
	disabledFeatures    []string
	declarations        []string
	profiles            []string
	reportDir           string
	scorecardFile       string
	listFaults          bool
	quick               bool
	findFaultPerCheck   bool
	resume              bool
	parallel            int
	cheapestChecksFile  string
	shard               string
	faultSampleSize     int
	seed                uint64
}

func newSelftest() *cobra.Command {
	f := &selftestFlags{}
	cmd := &cobra.Command{
		Use:   "selftest",
		Short: "verify that the checks detect injected faults, and print a scorecard",
		Long: `Inject faults (deliberate bugs) into the reference implementation, and check seven laws:

  1. A fault that breaks a MUST exits 1, also with the capabilities of real clusters, unless it is known to escape there.
  2. A fault that breaks none exits 0.
  3. Under the baseline of one fault, a second one exits 1, unless it adds no failed case to those of the first.
  4. A fault fails the rows of the behaviors that it breaks or needs, and no other. This must hold for 95% of them.
  5. No check panics.
  6. A proxy fault also exits 1 in a proxy that is not kube-proxy and declares nothing, unless a document allows that behavior.
  7. A profile passes when it is claimed alone, and each of its MUSTs then catches faults or is reported as not tested.

Laws 1 and 6 cover every fault. They start with the check that is stored for each, and search only if that misses.
The other laws run on a sample, or whole with --shard. A shard also disables optional features, which must cause no unrelated
failure, and lists the faults that each declared value hides.

--complete also names every check that no fault makes fail. With --quick it does only that, and --shard divides the checks.`,
		Example: `  conformance selftest
  conformance selftest --fault lower-band-first,no-affinity
  conformance selftest --shard 1/8
  conformance selftest --complete --quick --shard 1/8
  conformance selftest --declaration udp-flows`,
		Args: rejectArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd.Context(), cmd.OutOrStdout()) },
	}
	cmd.Flags().StringSliceVar(&f.faults, "fault", nil, "faults to inject (default all)")
	cmd.Flags().StringSliceVar(&f.disabledFeatures, "without", nil, "optional features to disable")
	cmd.Flags().StringSliceVar(&f.lackingCapabilities, "lacking", nil, lackingFlagHelp)
	cmd.Flags().StringSliceVar(&f.declarations, "declaration", nil, "declarations whose values to try")
	cmd.Flags().StringSliceVar(&f.profiles, "profile", nil, "profiles to claim alone, one at a time")
	cmd.Flags().BoolVar(&f.quick, "quick", false, "check only law 1, and only with all capabilities; with --complete, only that every check can fail")
	cmd.Flags().BoolVar(&f.findFaultPerCheck, "complete", false, "also find a fault that makes each check fail, and name the checks that have none")
	cmd.Flags().BoolVar(&f.resume, "resume", false, "keep the catches and the results of --complete that this binary wrote to the selftest.json of --report-dir")
	cmd.Flags().StringVar(&f.scorecardFile, "write", "", "also write the scorecard to this Markdown file")
	cmd.Flags().StringVar(&f.reportDir, "report-dir", "conformance-report", "directory for selftest.json")
	cmd.Flags().StringVar(&f.cheapestChecksFile, "write-table", "", "search for the cheapest check of each fault, and write the table to this `file`")
	cmd.Flags().IntVar(&f.faultSampleSize, "sample", 5, "number of faults for law 2, for laws 3 and 4, for law 5 and for --complete, and of profiles for law 7")
	cmd.Flags().Uint64Var(&f.seed, "seed", 1, "seed of the sample and of the second faults")
	cmd.Flags().StringVar(&f.shard, "shard", "", "check all laws on part `i/n` of the faults, features and declarations")
	cmd.Flags().BoolVar(&f.listFaults, "list", false, "list the faults with the requirements that they break, and exit")
	cmd.Flags().IntVar(&f.parallel, "parallel", 4*runtime.NumCPU(), "number of faults to test concurrently; can exceed the CPU count because many checks wait for a timeout")
	cmd.AddCommand(newSelftestEscapes(), newSelftestAnotherProxy(), newSelftestBaselines(), newSelftestVariants(), newSelftestDisturbances(), &cobra.Command{
		Use:    "worker",
		Short:  "run self-test jobs from standard input (internal)",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			reduceGCFrequency()
			if err := selftest.Work(cmd.Context(), cmd.InOrStdin(), cmd.OutOrStdout()); err != nil {
				return harnessError("%w", err)
			}
			return nil
		},
	})
	return cmd
}

func (f *selftestFlags) run(ctx context.Context, out io.Writer) error {
	if f.listFaults {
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
	if err := owned.Catches.Check(f.cheapestChecksFile); f.cheapestChecksFile != "" && err != nil {
		return usage("--write-table: %w", err)
	}
	if err := os.MkdirAll(f.reportDir, 0o755); err != nil {
		return usage("cannot create the report directory: %w; choose another with --report-dir", err)
	}
	path := filepath.Join(f.reportDir, "selftest.json")
	var earlier selftest.Card
	if f.resume {
		data, err := os.ReadFile(path)
		if err == nil {
			err = json.Unmarshal(data, &earlier)
		}
		if err != nil {
			return usage("--resume: cannot use %s: %w; run a full self-test first", path, err)
		}
	} else if err := owned.Selftest.SetAside(path); err != nil { // with --resume, the file stays in place in case this run fails too
		return usage("--report-dir: %w", err)
	}
	if err := owned.Scorecard.Check(f.scorecardFile); f.scorecardFile != "" && err != nil {
		return usage("--write: %w", err)
	}
	digest, err := executableDigest()
	if err != nil {
		return harnessError("%w", err)
	}
	o.Hints = earlier.FailsWith
	if earlier.Program == digest {
		o.Earlier = earlier
	} else if f.resume {
		fmt.Fprintf(out, "another binary wrote %s, so every fault runs again\n", path)
	}
	card, ended := selftest.Run(ctx, *o)
	card.Program = digest
	if err := f.save(card, path, ended == nil); err != nil {
		return usage("%w", err)
	}
	if errors.Is(ended, selftest.ErrUnsound) {
		return &exitError{report.ExitNonConformant, ended}
	} else if ended != nil {
		return cmp.Or(errorIfInterrupted(ctx, ended), harnessError("%w", ended))
	}
	summary, passed := card.Summary()
	fmt.Fprintf(out, "report: %s\n%s", path, summary)
	if !passed {
		return &exitError{code: report.ExitNonConformant}
	}
	return nil
}

// save writes the result files of a self-test. If the self-test ended early, save writes only what --resume needs.
func (f *selftestFlags) save(card *selftest.Card, path string, finished bool) error {
	data, err := json.MarshalIndent(card, "", "  ")
	if err == nil && (finished || len(card.Faults)+len(card.FailsWith)+len(card.NeverFailed) > 0) {
		err = owned.Selftest.Write(path, append(data, '\n'))
	}
	if finished && f.scorecardFile != "" {
		err = errors.Join(err, owned.Scorecard.Write(f.scorecardFile, []byte(card.Markdown())))
	}
	if finished && f.cheapestChecksFile != "" {
		if len(f.faults) > 0 { // keep the stored entries of the faults that were not tested
			others := maps.Clone(catches.Stored())
			maps.DeleteFunc(others, func(k catches.Key, _ catches.Entry) bool { return slices.Contains(f.faults, k.Fault) })
			maps.Copy(card.Table, others)
		}
		err = errors.Join(err, owned.Catches.Write(f.cheapestChecksFile, card.Table.Text()))
	}
	return err
}

func itemsOfShard[T any](all []T, s environment.Shard) (part []T) {
	for i := s.Index - 1; i < len(all); i += s.Of {
		part = append(part, all[i])
	}
	return part
}

// selectSetupsAndFaults sets in o the simulated clusters to test on, and the faults (injectable bugs) with which to test
// the invariants that `selftest --help` lists as laws 2 to 4. fullTest is true unless a flag narrowed the self-test.
func (f *selftestFlags) selectSetupsAndFaults(o *selftest.Options, fullTest bool) error {
	switch {
	case f.faultSampleSize < 0:
		return usage("--sample %d: must not be negative", f.faultSampleSize)
	case f.cheapestChecksFile != "" && (f.quick || f.resume || f.shard != "" || len(f.lackingCapabilities) > 0 || len(o.Faults) == 0):
		return usage("--write-table needs every setup; of the flags that select, it accepts only --fault")
	case f.shard != "" && (!fullTest || f.quick && !f.findFaultPerCheck || f.scorecardFile != ""):
		return usage("--shard divides a full self-test; remove --quick, --write, --fault, --without, --lacking, --profile and --declaration")
	case f.shard != "":
		var s environment.Shard
		if _, err := fmt.Sscanf(f.shard+"\n", "%d/%d\n", &s.Index, &s.Of); err != nil || s.Index < 1 || s.Index > s.Of {
			return usage("--shard %q: use the form 1/8", f.shard)
		}
		o.CanFail, o.Profiles = itemsOfShard(o.CanFail, s), itemsOfShard(spec.Default().Profiles(), s)
		o.Faults, o.Without, o.Declarations = itemsOfShard(o.Faults, s), itemsOfShard(absent.Names(), s), itemsOfShard(slices.Sorted(maps.Keys(spec.Declarables)), s)
	case fullTest && !f.quick || f.cheapestChecksFile != "":
		o.Setups = selftest.Setups()
	}
	if f.findFaultPerCheck && fullTest {
		o.Audited = selftest.Shuffled(o.Faults, f.seed)[:min(f.faultSampleSize, len(o.Faults))]
	}
	if f.findFaultPerCheck && f.quick && fullTest {
		o.Faults, o.Without, o.Declarations, o.Profiles = nil, nil, nil, nil
	}
	if f.quick || f.cheapestChecksFile != "" {
		return nil
	}
	o.Lenient, o.Strict = selftest.Shuffled(selftest.Lenient(o.Faults), f.seed), selftest.Shuffled(selftest.Strict(o.Faults), f.seed)
	o.Swept = selftest.Shuffled(o.Faults, f.seed)
	if len(f.lackingCapabilities) == 0 {
		o.OnAnotherProxy = selftest.OfAnyProxy(o.Faults)
	}
	if fullTest && f.shard == "" {
		o.Profiles = selftest.Shuffled(spec.Default().Profiles(), f.seed)[:min(f.faultSampleSize, len(spec.Default().Profiles()))]
		o.Swept = o.Swept[:min(f.faultSampleSize, len(o.Swept))]
		o.Lenient, o.Strict = o.Lenient[:min(f.faultSampleSize, len(o.Lenient))], o.Strict[:min(f.faultSampleSize, len(o.Strict))]
	}
	return nil
}

// options converts the flags to self-test options. Everything is tested unless the flags name faults or features.
func (f *selftestFlags) options() (*selftest.Options, error) {
	if err := validateLackingFlag(f.lackingCapabilities); err != nil {
		return nil, err
	}
	program, err := os.Executable()
	if err != nil {
		return nil, harnessError("%w", err)
	}
	o := &selftest.Options{
		Worker: []string{program, "selftest", "worker"}, Parallel: f.parallel, Seed: f.seed, Sharded: f.shard != "",
		Lacks: spec.Lacking(f.lackingCapabilities), Without: f.disabledFeatures, Complete: f.findFaultPerCheck, Search: f.findFaultPerCheck || f.cheapestChecksFile != "",
	}
	all := len(f.faults)+len(f.disabledFeatures)+len(f.lackingCapabilities)+len(f.declarations)+len(f.profiles) == 0
	if all {
		o.Faults = fault.All()
	}
	if all && f.findFaultPerCheck {
		for _, d := range harness.All() {
			o.CanFail = append(o.CanFail, d.Name)
		}
	}
	declarables := slices.Sorted(maps.Keys(spec.Declarables))
	for _, d := range declarables {
		if slices.Contains(f.declarations, string(d)) {
			o.Declarations = append(o.Declarations, d)
		}
	}
	for _, name := range f.declarations {
		if !slices.Contains(declarables, spec.Declarable(name)) {
			return nil, usage("--declaration: unknown declaration %q; must be one of %v", name, declarables)
		}
	}
	for _, name := range f.profiles {
		if o.Profiles = append(o.Profiles, spec.Profile(name)); !slices.Contains(spec.Default().Profiles(), spec.Profile(name)) {
			return nil, usage("--profile: unknown profile %q; must be one of %v", name, spec.Default().Profiles())
		}
	}
	set, err := parseFaults(f.faults)
	if err != nil {
		return nil, err
	}
	if len(f.faults) > 0 {
		o.Faults = slices.DeleteFunc(fault.All(), func(x *fault.Fault) bool { return !set.On(x) })
	}
	if _, err := absent.Parse(f.disabledFeatures...); err != nil {
		return nil, usage("--without: %w", err)
	}
	switch {
	case f.findFaultPerCheck && len(f.faults) > 0:
		return nil, usage("--complete and --fault cannot be used together")
	case f.findFaultPerCheck && len(f.disabledFeatures) > 0:
		return nil, usage("--complete and --without cannot be used together")
	}
	if f.resume && (f.quick && !f.findFaultPerCheck || !all) {
		return nil, usage("--resume continues a default or --complete self-test; remove --quick, --fault, --without, --lacking, --profile and --declaration")
	}
	if f.scorecardFile != "" && (f.quick || !all) {
		return nil, usage("--write requires a full self-test; remove --quick, --fault, --without, --profile and --declaration")
	}
	if f.parallel < 1 {
		return nil, usage("--parallel %d: must be positive", f.parallel)
	}
	return o, f.selectSetupsAndFaults(o, all)
}
