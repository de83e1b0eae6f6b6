package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/reference"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/selfcheck/differential"
	"github.com/service-conformance/conformance/internal/selfcheck/differential/dns"
	"github.com/service-conformance/conformance/internal/selfcheck/differential/random"
	"github.com/service-conformance/conformance/internal/selfcheck/differential/traffic"
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// randomFlags are the flags of the differential commands that generate random inputs.
type randomFlags struct {
	duration      time.Duration
	maxInputs     int
	seed          uint64
	firstInput    int
	parallel      int
	reportDir     string
	shrinkTimeout time.Duration
}

func (f *randomFlags) register(flags *pflag.FlagSet, parallel int) {
	flags.DurationVar(&f.duration, "for", time.Minute, "how long to keep generating inputs")
	flags.IntVar(&f.maxInputs, "most", 0, "maximum number of inputs (default: limited only by --for)")
	flags.Uint64Var(&f.seed, "seed", 0, "random seed (default: generated and printed)")
	flags.IntVar(&f.firstInput, "from", 0, "index of the first input, to resume a run with the same --seed")
	flags.IntVar(&f.parallel, "parallel", parallel, "number of inputs to compare concurrently")
	flags.StringVar(&f.reportDir, "report-dir", filepath.Join("conformance-report", "differential"), "directory for inputs that reveal a difference")
	flags.DurationVar(&f.shrinkTimeout, "shrink", time.Minute, "time limit for minimizing the input of each class of difference")
}

// validate returns a usage error for invalid flags, and picks a seed if none was given. files are the input files, which replace random inputs.
func (f *randomFlags) validate(files []string) error {
	switch {
	case f.duration <= 0 || f.maxInputs < 0 || f.firstInput < 0 || f.parallel < 1 || f.shrinkTimeout < 0:
		return usage("--for and --parallel must be positive; --most, --from and --shrink must not be negative")
	case len(files) > 0 && (f.seed != 0 || f.firstInput != 0 || f.maxInputs != 0):
		return usage("--seed, --from and --most cannot be used with input files")
	}
	if f.seed == 0 {
		f.seed = rand.Uint64() >> 32
	}
	return nil
}

// withReferenceAndLab starts the reference implementation and a lab, passes both to callback, and stops them when callback returns.
func (f *randomFlags) withReferenceAndLab(ctx context.Context, out io.Writer, o lab.Options, callback func(ref, other candidate.Candidate) error) error {
	if done, err := reexecInNamespaces(ctx, out, o); done || err != nil {
		return err
	}
	ref, err := reference.New(reference.Options{Seed: f.seed, Version: o.Version})
	if err != nil {
		return harnessError("start the reference: %w", err)
	}
	defer func() { _ = ref.Close(context.WithoutCancel(ctx)) }() // an error does not matter, because an in-process server leaves nothing behind
	other, err := openLab(ctx, out, o)
	if err != nil {
		return err
	}
	defer pipeline.Close(other)
	return callback(ref, other)
}

// differentialTest sends inputs of type Input to the reference and to a real component, and reports differences of type D.
type differentialTest[Input any, D random.Difference] struct {
	random.Test[Input, D]
	filePrefix string
	// shrink looks for a smaller input that causes the same difference.
	shrink func(context.Context, Input, D) (Input, D, error)
	// reproCommands returns shell commands that reproduce a difference.
	reproCommands func(Input, D) (string, error)
	// describeWork describes the amount of work done, such as "120 requests".
	describeWork func() string
	// toleratedKinds lists the accepted kinds of difference, each as a name and a reason.
	toleratedKinds [][2]string
}

// readInputs parses the input files, so that a bad file is reported before any server starts.
func readInputs[Input any](files []string, parse func([]byte) (Input, error)) (inputs []Input, err error) {
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		input, err := parse(data)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		inputs = append(inputs, input)
	}
	return inputs, nil
}

func (s *differentialTest[Input, D]) compare(ctx context.Context, out io.Writer, f *randomFlags, other candidate.Candidate, files []string, inputs []Input) error {
	if len(files) > 0 {
		return s.compareFiles(ctx, out, files, inputs)
	}
	printComparisonHeader(out, other, f)
	return s.compareRandom(ctx, out, f)
}

func (s *differentialTest[Input, D]) compareFiles(ctx context.Context, out io.Writer, files []string, inputs []Input) error {
	differing := 0
	for i, input := range inputs {
		differences, err := s.Compare(ctx, i%s.Slots, input)
		if err != nil {
			return incompleteComparisonError(ctx, fmt.Errorf("%s: %w", files[i], err))
		}
		if slices.ContainsFunc(differences, func(d D) bool { return d.Tolerance() == "" }) {
			differing++
		}
		for _, d := range differences {
			what := "differs"
			if d.Tolerance() != "" {
				what = "is tolerated as " + d.Tolerance()
			}
			fmt.Fprintf(out, "%s %s:\n%v\n", files[i], what, d)
		}
	}
	fmt.Fprintf(out, "%d of %d inputs differ\n", differing, len(files))
	if differing > 0 {
		return &exitError{report.ExitNonConformant, nil}
	}
	return nil
}

func (s *differentialTest[Input, D]) compareRandom(ctx context.Context, out io.Writer, f *randomFlags) error {
	began, terminal := time.Now(), isTerminal(out)
	clear := func() {
		if terminal {
			fmt.Fprint(out, "\r\x1b[K")
		}
	}
	var found []random.Found[Input, D]
	rate := func(t random.Tally) float64 { return float64(t.Inputs) / time.Since(began).Seconds() }
	tally, err := s.Run(ctx, random.Options[Input, D]{
		Seed: f.seed, From: f.firstInput, Most: f.maxInputs, Workers: f.parallel, Until: began.Add(f.duration),
		First: func(one random.Found[Input, D]) {
			clear()
			fmt.Fprintf(out, "input %d: %s\n", one.Number, one.Difference.Class())
			found = append(found, one)
		},
		Progress: func(t random.Tally) {
			if terminal {
				fmt.Fprintf(out, "\r\x1b[K%d compared, %d classes of differences, %.1f per second", t.Inputs, len(t.Classes), rate(t))
			}
		},
	})
	clear()
	took, each := time.Since(began), rate(tally)
	var broken error
	for i := range found {
		if err == nil && ctx.Err() == nil {
			broken = errors.Join(broken, s.shrinkAndSave(ctx, out, f, &found[i]))
		}
	}
	var classes []string
	for class := range tally.Classes {
		classes = append(classes, class)
	}
	slices.SortFunc(classes, func(a, b string) int { return tally.Classes[b] - tally.Classes[a] })
	for _, class := range classes {
		fmt.Fprintf(out, "%6d  %s\n", tally.Classes[class], class)
	}
	for _, t := range s.toleratedKinds {
		if n := tally.Tolerated[t[0]]; n > 0 {
			fmt.Fprintf(out, "%6d  tolerated, %s: %s\n", n, t[0], t[1])
		}
	}
	fmt.Fprintf(out, "%d compared (%s) in %.0f s, %.1f per second; %d classes of differences; %d not reproducible\n", tally.Inputs, s.describeWork(), took.Seconds(), each, len(classes), tally.Unsteady)
	fmt.Fprintf(out, "to resume: --seed %d --from %d\n", f.seed, tally.Next)
	switch {
	case broken != nil:
		return harnessError("%w", broken)
	case err != nil:
		return incompleteComparisonError(ctx, err)
	case ctx.Err() != nil:
		return errorIfInterrupted(ctx, context.Cause(ctx))
	case len(classes) > 0:
		return &exitError{report.ExitNonConformant, nil}
	}
	return nil
}

func (s *differentialTest[Input, D]) shrinkAndSave(ctx context.Context, out io.Writer, f *randomFlags, found *random.Found[Input, D]) error {
	shrinking, cancel := context.WithTimeout(ctx, f.shrinkTimeout)
	defer cancel()
	input, d, err := s.shrink(shrinking, found.Input, found.Difference)
	if err != nil {
		return err
	}
	data, err := json.MarshalIndent(input, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(f.reportDir, 0o755); err != nil {
		return err
	}
	path := ""
	for n := 1; ; n++ { // find an unused file name, because one input can cause several differences
		path = filepath.Join(f.reportDir, fmt.Sprintf("%s-%d-%d-%d.json", s.filePrefix, f.seed, found.Number, n))
		if _, err := os.Lstat(path); err != nil {
			break
		}
	}
	if err := wholefile.Write(path, append(data, '\n'), 0o644); err != nil {
		return err
	}
	commands, err := s.reproCommands(input, d)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "%s\n%s%v\n\n", path, commands, d)
	return nil
}

// incompleteComparisonError returns the exit error for a comparison that ended early, because a component failed or a signal arrived.
func incompleteComparisonError(ctx context.Context, err error) error {
	if e := errorIfInterrupted(ctx, err); e != nil {
		return e
	}
	return &exitError{report.ExitUnknown, err}
}

func toleratedDifferences() (all []differential.PassedOver) {
	for _, t := range differential.Tolerances {
		source := ""
		if t.Case != "" {
			source = "case " + t.Case
		}
		all = append(all, differential.PassedOver{Suite: "api", Name: t.Name, Why: t.Why, Source: source})
	}
	for _, t := range traffic.Tolerances {
		all = append(all, differential.PassedOver{Suite: "traffic", Name: t.Name, Why: t.Why, Source: t.Source})
	}
	for _, t := range dns.Tolerances {
		all = append(all, differential.PassedOver{Suite: "dns", Name: t.Name, Why: t.Why, Source: t.Source})
	}
	return all
}
