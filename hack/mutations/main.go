//go:build linux

// Command mutations measures how many mechanical faults in kube-proxy the proxy suite catches; see docs/mutations.md.
//
//	go run ./hack/mutations --list
//	go run ./hack/mutations --rules
//	go run ./hack/mutations --journal mutations.jsonl --mutation 'freeze Service *' -- --max-wait 5s
package main

import (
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
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
)

type options struct {
	conformance, binDir, proxyMode, journal string
	mutations, focus, skip, runFlags        []string
	focusOnly, confirm, list, rules         bool
	sample, tries, labs                     int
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
	flags.Uint64Var(&o.seed, "seed", 1, "seed of the sample and of the checks")
	flags.StringSliceVar(&o.focus, "focus", nil, "try these requirement IDs or check names first; globs are allowed")
	flags.BoolVar(&o.focusOnly, "focus-only", false, "try no other checks than those of --focus")
	flags.StringSliceVar(&o.skip, "skip", nil, "never use these requirement IDs or check names; globs are allowed")
	flags.IntVar(&o.tries, "tries", 0, "most checks to try for each mutation, in each group of checks (default: all that it reaches)")
	flags.IntVar(&o.labs, "labs", 2*runtime.NumCPU(), "number of labs that try mutations side by side")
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
	code := report.ExitUsage
	if err == nil {
		code, err = o.run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutations:", err)
	}
	os.Exit(code)
}

func (o *options) run() (code int, err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	defer stop()
	if o.labs < 1 {
		return report.ExitUsage, errors.New("--labs must be positive")
	}
	mutations, err := o.selectMutations()
	if err != nil {
		return report.ExitUsage, err
	}
	if o.list {
		for _, m := range mutations {
			fmt.Println(m.Name)
		}
		return report.ExitConformant, nil
	}
	known, err := parseSurvivors(survivorsFile)
	if err != nil {
		return report.ExitUsage, err
	}
	s := &search{out: os.Stdout, mutations: mutations, tries: o.tries, confirm: o.confirm}
	if !o.rules {
		checks, err := listChecks(ctx, o.conformance)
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
	if s.journal, err = openJournal(o.journal, binaries.Version+" "+o.proxyMode); err != nil {
		return report.ExitUsage, err
	}
	fmt.Printf("comparing the rules of kube-proxy %s with and without %d mutations\n", binaries.Version, len(mutations))
	if s.effects, err = compareRules(ctx, dryRunner(binaries.Path(programs.KubeProxy)), mutations); err != nil {
		return report.ExitHarness, err
	}
	if o.rules {
		printEffects(os.Stdout, mutations, s.effects)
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
	if err := s.score(known); err != nil {
		return report.ExitNonConformant, err
	}
	return report.ExitConformant, nil
}

func (o *options) selectMutations() ([]*mutation.Mutation, error) {
	if o.sample < 0 || o.tries < 0 {
		return nil, errors.New("--sample and --tries must not be negative")
	}
	selected := mutation.All()
	if len(o.mutations) > 0 {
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
