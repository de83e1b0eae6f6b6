package report

import (
	"errors"
	"fmt"
	"slices"

	"al.essio.dev/pkg/shellescape"

	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// Experiment holds the selection and seed of a run, which together determine the cases that it tests. A generated expectations file records the Experiment of
// its run, with fields named after the command-line flags.
type Experiment struct {
	Seed         int64   `json:"seed"`
	Smoke        bool    `json:"smoke,omitempty"`
	Quick        bool    `json:"quick,omitempty"`
	Slow         bool    `json:"slow,omitempty"`
	Suites       bug.Set `json:"suite,omitempty"`
	Focus        bug.Set `json:"focus,omitempty"`
	Skip         bug.Set `json:"skip,omitempty"`
	ServiceCIDRs bug.Set `json:"service-cidr,omitempty"`
	Profiles     bug.Set `json:"profile,omitempty"`
	Features     bug.Set `json:"feature,omitempty"`
	// Catalogue is the version of the suite's catalogue of requirements and checks, or 0 if the version is unknown.
	Catalogue int `json:"catalogue,omitempty"`
}

func experimentOf(s *Selection, seed int64) Experiment {
	if s == nil {
		return Experiment{Seed: seed}
	}
	suites := s.Suites
	if len(suites) == 0 {
		suites = s.ClaimedSuites
	} else if len(s.ClaimedSuites) > 0 {
		suites = intersection(suites, s.ClaimedSuites)
	}
	return Experiment{
		Seed: seed, Smoke: s.Smoke, Quick: s.Quick && !s.Smoke, Slow: s.Slow && !s.Quick,
		Suites: bug.SetOf(suites...), Focus: bug.SetOf(s.Focus...), Skip: bug.SetOf(s.Skip...), ServiceCIDRs: bug.SetOf(s.ServiceCIDRs...),
		Profiles: bug.SetOf(s.Profiles...), Features: bug.SetOf(s.Features...),
	}
}

func (r *Report) experiment() Experiment {
	e := experimentOf(r.Selection, r.Seed)
	e.Catalogue = catalogues.Version(r.Catalogue)
	return e
}

// ranWholeSelection reports whether a single run finished every selected check. A merged report combines several runs, so it does not count.
func (r *Report) ranWholeSelection() bool {
	s := r.Selection
	return s != nil && s.Shard == nil && s.MergedRuns == 0 && r.NotRun == 0 && !r.Interrupted
}

// sampleSizeRank ranks the run by how many random cases its checks generate: 0 for --smoke, 1 by default, and 2 for --slow.
func (e Experiment) sampleSizeRank() int {
	switch {
	case e.Smoke:
		return 0
	case e.Slow:
		return 2
	}
	return 1
}

// generatesCasesOf reports whether e generates all the random cases that the other run generates, in the checks that both runs select.
func (e Experiment) generatesCasesOf(other Experiment) bool {
	return e.Seed == other.Seed && e.sampleSizeRank() >= other.sampleSizeRank() && e.ServiceCIDRs == other.ServiceCIDRs
}

// includes reports whether e tests every case that the other experiment tests.
func (e Experiment) includes(other Experiment) bool {
	return e.generatesCasesOf(other) && (!e.Quick || other.Quick || other.Smoke) && e.includesProfilesAndFeatures(other) &&
		selectsAll(e.Suites, other.Suites) && selectsAll(e.Focus, other.Focus) && containsAll(other.Skip, e.Skip)
}

func (e Experiment) includesProfilesAndFeatures(other Experiment) bool {
	return selectsAll(e.Profiles, other.Profiles) && selectsAll(e.Features, other.Features)
}

// selectsAll reports whether the first list selects everything that the second list selects. An empty list selects everything.
func selectsAll(list, other bug.Set) bool {
	return list == "" || other != "" && containsAll(list, other)
}

func containsAll(list, other bug.Set) bool { return bug.SetOf(list, other) == list }

// String returns the flags of the run, without --profile and --feature.
func (e Experiment) String() string {
	var flags []string
	for i, set := range []bool{e.Smoke, e.Quick, e.Slow} {
		if set {
			flags = append(flags, []string{"--smoke", "--quick", "--slow"}[i])
		}
	}
	for i, list := range []bug.Set{e.Suites, e.Focus, e.Skip, e.ServiceCIDRs} {
		for _, value := range list.List() {
			flags = append(flags, []string{"--suite", "--focus", "--skip", "--service-cidr"}[i], value)
		}
	}
	const longest = 100
	return visible(truncateText(shellescape.QuoteCommand(slices.Concat([]string{"--seed", fmt.Sprint(e.Seed)}, flags)), longest))
}

// Limits on the --focus and --skip patterns of a recorded run. Each pattern is matched against every check.
const (
	maxSelectionPatterns = 1000
	maxPatternLength     = 500
)

func (e Experiment) validate() error {
	patterns := slices.Concat(e.Focus.List(), e.Skip.List())
	switch {
	case len(patterns) > maxSelectionPatterns || slices.ContainsFunc(patterns, func(p string) bool { return len(p) > maxPatternLength }):
		return fmt.Errorf("focus and skip may have %d patterns of %d bytes each", maxSelectionPatterns, maxPatternLength)
	case e.Smoke && e.Quick || e.Slow && (e.Smoke || e.Quick):
		return errors.New("only one of smoke, quick and slow may be set")
	}
	return nil
}
