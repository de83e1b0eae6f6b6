//go:build linux

// Command mutations measures how many mechanical faults in kube-proxy the proxy suite catches; see docs/contributing/mutations.md.
//
//	go run ./hack/mutations --list
//	go run ./hack/mutations --rules
//	go run ./hack/mutations --quick --draw 100 --seed 1
//	go run ./hack/mutations --journal mutations.jsonl --mutation 'freeze Service *' -- --max-wait 5s
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"

	"github.com/spf13/pflag"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/selfcheck/mutation"
	"github.com/service-conformance/conformance/internal/selfcheck/mutation/quickscore"
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
)

type options struct {
	conformance, binDir, proxyMode, journal string
	mutations, focus, skip, runFlags        []string
	focusOnly, confirm, list, rules         bool
	quick, write, isolated                  bool
	sample, draw, tries, labs               int
	seed                                    uint64
}

func main() {
	switch filepath.Base(os.Args[0]) {
	case string(programs.KubeProxy):
		os.Exit(wrapProxy(filepath.Dir(os.Args[0]), os.Args[1:]))
	case dryRunName:
		os.Exit(dryRunMain(os.Args[1], os.Args[2]))
	}
	var o options
	flags := pflag.NewFlagSet("mutations", pflag.ContinueOnError)
	flags.StringVar(&o.conformance, "conformance", "bin/conformance", "path of the conformance binary whose checks are scored")
	flags.StringVar(&o.binDir, "kubernetes-bin-dir", "", "directory with etcd and the Kubernetes binaries (default: the lab's cache)")
	flags.StringVar(&o.proxyMode, "proxy-mode", candidate.DefaultProxyMode, "mode of kube-proxy")
	flags.StringVar(&o.journal, "journal", "", "file that keeps the result of every check; results that it already has are reused")
	flags.StringSliceVar(&o.mutations, "mutation", nil, "score only these mutations; globs are allowed")
	flags.IntVar(&o.sample, "sample", 0, "score a random sample of this many mutations")
	flags.IntVar(&o.draw, "draw", 0, "score a random sample of this many mutations that have an effect")
	flags.BoolVar(&o.quick, "quick", false, "score the traffic checks of run --quick on the ignore mutations, and count only failures of a MUST")
	flags.BoolVar(&o.write, "write", false, "save the score of --quick --draw in the repository, and update docs/reference/evidence.md")
	flags.Uint64Var(&o.seed, "seed", 1, "seed of the sample and of the checks")
	flags.StringSliceVar(&o.focus, "focus", nil, "try these requirement IDs or check names first; globs are allowed")
	flags.BoolVar(&o.focusOnly, "focus-only", false, "try no other checks than those of --focus")
	flags.StringSliceVar(&o.skip, "skip", nil, "never use these requirement IDs or check names; globs are allowed")
	flags.IntVar(&o.tries, "tries", 0, "most checks to try for each mutation, in each group of checks (default: all that it reaches)")
	flags.IntVar(&o.labs, "labs", 2*runtime.NumCPU(), "number of labs that try mutations side by side; --quick doubles the default")
	flags.BoolVar(&o.confirm, "confirm", false, "count a catch only if the check fails twice")
	flags.BoolVar(&o.list, "list", false, "print the selected mutations and exit")
	flags.BoolVar(&o.rules, "rules", false, "print the effect of the selected mutations on kube-proxy's rules and exit")
	flags.Usage = func() {
		fmt.Fprintf(os.Stderr, "usage: mutations [FLAG...] [-- FLAGS OF conformance run]\n%s", flags.FlagUsages())
	}
	err := flags.Parse(os.Args[1:])
	if errors.Is(err, pflag.ErrHelp) {
		return
	}
	if o.runFlags = flags.Args(); err == nil && flags.NArg() > 0 && flags.ArgsLenAtDash() != 0 {
		err = fmt.Errorf("unexpected argument %q; name mutations with --mutation, and put flags of conformance run after --", flags.Arg(0))
	}
	if o.quick && !flags.Changed("labs") {
		o.labs *= 2
	}
	code := report.ExitUsage
	if err == nil {
		code, err = o.run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutations:", err)
	}
	os.Exit(code)
}

func (o *options) validate() error {
	switch {
	case o.labs < 1:
		return errors.New("--labs must be positive")
	case o.sample < 0 || o.draw < 0 || o.tries < 0:
		return errors.New("--sample, --draw and --tries must not be negative")
	case o.draw > 0 && o.sample > 0:
		return errors.New("specify either --draw or --sample")
	case o.draw > 0 && o.list:
		return errors.New("--list does not compare rules; use --rules to print a draw")
	case o.quick && len(o.focus) > 0 && !o.focusOnly:
		return errors.New("--quick orders the checks itself; omit --focus, or add --focus-only")
	case !o.write:
		return nil
	case !o.quick || o.draw == 0 || o.rules || o.tries+len(o.mutations)+len(o.focus)+len(o.skip) > 0:
		return errors.New("--write requires --quick and --draw, without --mutation, --focus, --skip, --tries or --rules")
	}
	return quickscore.CanWrite(".")
}

func (o *options) run() (code int, err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	defer stop()
	if err := o.validate(); err != nil {
		return report.ExitUsage, err
	}
	mutations, err := o.selectMutations()
	if err != nil {
		return report.ExitUsage, err
	}
	if o.list {
		for _, m := range mutations {
			fmt.Println(labelled(m))
		}
		return report.ExitConformant, nil
	}
	known, err := parseSurvivors(survivorsFile)
	if err != nil {
		return report.ExitUsage, err
	}
	o.isolated = o.quick || slices.ContainsFunc(mutations, func(m *mutation.Mutation) bool { return m.Kind == mutation.Ignore })
	s := &search{out: os.Stdout, mutations: mutations, tries: o.tries, confirm: o.confirm, isolated: o.isolated}
	journalKey := ""
	if !o.rules {
		checks, err := o.listChecks(ctx)
		if err == nil && o.quick {
			journalKey, err = o.quickJournalKey()
		}
		if err != nil {
			return report.ExitUsage, err
		}
		if s.stages, err = o.selectChecks(checks); err != nil {
			return report.ExitUsage, err
		}
	}
	_, binaries, err := lab.ProgramsOf(ctx, lab.Options{BinDir: o.binDir, DataPlane: true})
	if err != nil {
		return report.ExitHarness, err
	}
	proxy := binaries.Version + " " + o.proxyMode
	if s.journal, err = openJournal(o.journal, proxy+journalKey); err != nil {
		return report.ExitUsage, err
	}
	fmt.Printf("comparing the rules of kube-proxy %s with and without %d mutations\n", binaries.Version, cmp.Or(o.draw, len(mutations)))
	if write := dryRunner(binaries.Path(programs.KubeProxy)); o.draw > 0 {
		s.mutations, s.effects, err = draw(ctx, write, mutations, o.draw, o.seed)
	} else {
		s.effects, err = compareRules(ctx, write, mutations)
	}
	if err != nil {
		return report.ExitHarness, err
	}
	if o.rules {
		printEffects(os.Stdout, s.mutations, s.effects)
		return report.ExitConformant, nil
	}
	for i := range o.labs {
		l, err := newLab(o, binaries, i)
		if err != nil {
			return report.ExitHarness, err
		}
		defer l.close()
		s.labs = append(s.labs, l.run)
	}
	if err := s.complete(ctx); err != nil {
		return report.ExitHarness, err
	}
	var score *quickscore.Score
	if o.quick {
		score, err = s.quickScore()
	} else {
		err = s.score(known)
	}
	if err != nil {
		return report.ExitNonConformant, err
	}
	if o.write {
		if err := o.writeScore(ctx, score, proxy); err != nil {
			return report.ExitHarness, err
		}
	}
	return report.ExitConformant, nil
}

func (o *options) selectMutations() ([]*mutation.Mutation, error) {
	selected := mutation.All()
	if len(o.mutations) == 0 {
		selected = slices.DeleteFunc(selected, func(m *mutation.Mutation) bool { return (m.Kind == mutation.Ignore) != o.quick })
	} else {
		var err error
		if selected, _, err = partition(selected, o.mutations, mutationNames); err != nil {
			return nil, fmt.Errorf("--mutation %w; --list prints the names", err)
		}
	}
	if o.sample > 0 && o.sample < len(selected) {
		var sample []*mutation.Mutation
		for _, i := range slices.Sorted(slices.Values(rand.New(rand.NewPCG(o.seed, 0)).Perm(len(selected))[:o.sample])) {
			sample = append(sample, selected[i])
		}
		return sample, nil
	}
	return selected, nil
}

func mutationNames(m *mutation.Mutation) []string { return []string{m.Name} }

// selectChecks returns the names of the checks to use, in stages: those of --focus, then the rest, each by origin.
// It takes the requirement IDs of each check by its name.
func (o *options) selectChecks(checks map[string][]string) ([][]string, error) {
	if o.focusOnly && len(o.focus) == 0 {
		return nil, errors.New("--focus-only requires --focus")
	}
	names := func(check string) []string { return append([]string{check}, checks[check]...) }
	every := slices.Sorted(maps.Keys(checks))
	first, rest, err := partition(every, o.focus, names)
	if err != nil {
		return nil, fmt.Errorf("--focus %w; conformance list -o json prints the checks", err)
	}
	skipped, _, err := partition(every, o.skip, names)
	if err != nil {
		return nil, fmt.Errorf("--skip %w; conformance list -o json prints the checks", err)
	}
	if o.focusOnly {
		rest = nil
	}
	var stages [][]string
	for _, checks := range [][]string{first, rest} {
		for from := range origins {
			stage := slices.DeleteFunc(slices.Clone(checks), func(check string) bool { return originOf(check) != from || slices.Contains(skipped, check) })
			if len(stage) > 0 {
				stages = append(stages, stage)
			}
		}
	}
	if o.quick { // its score is not divided by origin
		stages = [][]string{slices.Concat(stages...)}
	}
	return stages, nil
}

// partition splits items into those with a name that matches a pattern, and the rest. Every pattern must match something.
func partition[T any](items []T, patterns []string, names func(T) []string) (matched, rest []T, err error) {
	matches := make([]bool, len(items))
	for _, pattern := range patterns {
		glob, found := spec.Glob(pattern), false
		for i, item := range items {
			if slices.ContainsFunc(names(item), glob) {
				matches[i], found = true, true
			}
		}
		if !found {
			return nil, nil, fmt.Errorf("%q matches nothing", pattern)
		}
	}
	for i, item := range items {
		if matches[i] {
			matched = append(matched, item)
		} else {
			rest = append(rest, item)
		}
	}
	return matched, rest, nil
}
