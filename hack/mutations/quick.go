//go:build linux

package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/selfcheck/mutation"
	"github.com/service-conformance/conformance/internal/selfcheck/mutation/quickscore"
)

// breaksMust reports whether a check failed a MUST, other than as a known deviation. It takes the levels from the report,
// because the binary under test may have another catalogue.
func breaksMust(r *report.Report, c *report.CheckVerdict) bool {
	return c.KnownDeviation == nil && slices.ContainsFunc(c.Recorded(), func(o verdict.Outcome) bool {
		_, excused := c.Excused[o.Requirement]
		return o.State == verdict.Violated && !excused &&
			slices.ContainsFunc(r.Requirements, func(v report.RequirementVerdict) bool { return v.ID == o.Requirement && v.Level == spec.Must })
	})
}

// quickJournalKey identifies what the results of --quick depend on besides the proxy, so that a score never mixes two builds.
func (o *options) quickJournalKey() (string, error) {
	path, err := exec.LookPath(o.conformance)
	if err != nil {
		return "", err
	}
	content, err := os.ReadFile(path)
	return fmt.Sprintf(", --quick of %.6x, seed %d, flags %q", sha256.Sum256(content), o.seed, o.runFlags), err
}

// quickScore prints the fate of each mutation and the score. It fails if a check has failed without a mutation.
func (s *search) quickScore() (*quickscore.Score, error) {
	checks := slices.Concat(s.stages...)
	score := &quickscore.Score{Checks: len(checks)}
	var errs []error
	controls := 0
	for _, m := range mutation.All() {
		if !slices.Contains(s.mutations, m) {
			continue
		}
		if f, _ := s.printFate(m, checks, false); f != noEffect {
			group := string(m.Kind)
			if m.Kind == mutation.Ignore {
				group += " " + m.Field.Name()
			}
			score.Mutations = append(score.Mutations, quickscore.Mutation{Name: m.Name, Group: group, Unobservable: m.Unobservable(), CaughtBy: s.catcher(m)})
		}
		for _, name := range checks {
			switch control := s.control(m, name); {
			case control == passed:
				controls++
			case control == failed && !m.Splits():
				errs = append(errs, fmt.Errorf("%q failed a control, so other catches may be false; use a new journal, and fewer --labs or a longer --max-wait", name))
			case control != "":
				fmt.Fprintf(s.out, "%snot counted, because its control did not pass: %s\n", indent, name)
			}
		}
	}
	for _, name := range checks {
		switch b := s.baselines[name]; b.Outcome {
		case passed:
			score.Usable++
		case failed:
			errs = append(errs, fmt.Errorf("%q fails without a mutation: %s", name, b.Detail))
		default:
			fmt.Fprintf(s.out, "%-12s %s\n%s%s\n", "unused check", name, indent, b.Detail)
		}
	}
	fmt.Fprintf(s.out, "\nused %d of %d traffic checks of --quick; %d controls passed\n\n%s", score.Usable, score.Checks, controls, score.Table())
	return score, errors.Join(errs...)
}

// writeScore saves a score with what is needed to repeat it.
func (o *options) writeScore(ctx context.Context, score *quickscore.Score, proxy string) error {
	out, err := command(ctx, o.conformance, "version")
	if err != nil {
		return err
	}
	if _, err := fmt.Sscanf(string(out), "conformance %s", &score.Suite); err != nil {
		return fmt.Errorf("read the version of %s: %w", o.conformance, err)
	}
	score.Proxy = proxy
	score.Command = fmt.Sprintf("go run ./hack/mutations --quick --draw %d --seed %d --proxy-mode %s", o.draw, o.seed, o.proxyMode)
	if o.confirm {
		score.Command += " --confirm"
	}
	if len(o.runFlags) > 0 {
		score.Command += " -- " + strings.Join(o.runFlags, " ")
	}
	return score.Write(".")
}
