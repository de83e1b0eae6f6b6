// Package searching has what all random searches (--explore) share: their rounds, their record, and which failures they report and end at.
package searching

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/invariant"
	"github.com/service-conformance/conformance/internal/check/progress"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/model/novelty"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/search"
)

var validators = map[string]func(history []byte) error{}

// Option marks a check as the search with this name. validate says what is wrong with the history of a finding.
func Option(name string, validate func(history []byte) error) check.Option {
	validators[name] = validate
	return check.Exploring(name)
}

// Validate returns an error unless some search can replay the finding.
func Validate(f *search.Finding) error {
	harness.All() // declares the checks, and so calls Option
	if validate := validators[f.Search]; validate != nil {
		return validate(f.History)
	}
	return fmt.Errorf("unknown search %q", f.Search)
}

// Search is the state of a running search.
type Search struct {
	state.Exploration
	invariants *invariant.Monitor
	Seen       novelty.Seen
	// Diverted says that a failure has changed which histories are drawn, so that the seed alone no longer repeats them.
	Diverted bool

	started, sentCounts time.Time
	// reported holds the kinds of failure recorded so far. suspects are the failures that are being shrunk, the latest first.
	reported map[string]bool
	suspects []check.Finding
}

// Begin starts the search of the running check.
func Begin(cp *check.ControlPlane) *Search {
	return &Search{Exploration: state.Explore(), invariants: cp.Invariants(), started: time.Now(), reported: map[string]bool{}}
}

// Run replays the findings of --replay, and then calls round until the time is up or the search has ended. Both callbacks must delete
// their Services. replay reports whether the cluster and the implementation allowed all of the history; if not, the run cannot pass.
func (s *Search) Run(replay func(history []byte) bool, round func()) {
	ginkgo.GinkgoHelper()
	defer func() { s.Record.Seconds = time.Since(s.started).Seconds() }()
	for _, f := range s.Replay {
		if replay(f.History) {
			s.Record.Replayed = append(s.Record.Replayed, f.Digest())
		}
		s.EndRound()
	}
	if s.Duration == 0 {
		s.End(search.ReplayOnly)
	}
	for s.Record.Ended == search.CutShort {
		round()
		s.EndRound()
		if s.TimeLeft() <= 0 {
			s.End(search.TimeUp)
		}
	}
}

// TimeLeft returns how much longer the search may begin new histories.
func (s *Search) TimeLeft() time.Duration { return s.Duration - time.Since(s.started) }

// End ends the search after the current round, unless it has ended already.
func (s *Search) End(why search.End) {
	if s.Record.Ended == search.CutShort {
		s.Record.Ended = why
	}
}

// countsInterval is how often a search at most tells the run how far it has got.
const countsInterval = time.Second

// Ran counts new histories and their steps.
func (s *Search) Ran(histories, steps int) {
	r := s.Record
	before := r.Combinations
	r.Histories, r.Steps, r.Seconds = r.Histories+histories, r.Steps+steps, time.Since(s.started).Seconds()
	if r.Values, r.Combinations = s.Seen.Count(); r.Combinations > before {
		r.LastNewSeconds = r.Seconds
	}
	if time.Since(s.sentCounts) >= countsInterval {
		s.sentCounts = time.Now()
		s.SendCounts()
	}
	progress.Count(int(r.Seconds), int(s.Duration.Seconds()),
		fmt.Sprintf("s, %d histories, %d combinations, the last new one at %.0f s", r.Histories, r.Combinations, r.LastNewSeconds))
}

// Suspect records a failure that is about to be shrunk, so that an interruption does not lose it. Report and Dismiss end that.
func (s *Search) Suspect(f check.Finding, history any) {
	if !isKnown(&f) {
		s.suspects = slices.Insert(s.suspects, 0, f)
		s.save(f, history)
	}
}

// Dismiss drops the suspected failures if shrinking has explained them. Otherwise they are reported as they are.
func (s *Search) Dismiss(explained bool) {
	suspects, saved := s.suspects, s.Record.Findings
	if s.dropSuspects(0) && !explained {
		for i := range suspects {
			s.Report(suspects[i], saved[i].History)
		}
	}
}

// dropSuspects removes the suspected failures, which follow the given number of newer ones. After an interruption they stay, because
// whatever shrinking has found since then does not count.
func (s *Search) dropSuspects(newer int) (dropped bool) {
	end := newer + len(s.suspects)
	s.suspects = nil
	if end == newer || harness.Ended() {
		return false
	}
	s.Record.Findings = slices.Concat(s.Record.Findings[:newer], s.Record.Findings[end:])
	s.EditFindings(func(all []check.Finding) []check.Finding { return slices.Concat(all[:newer], all[end:]) })
	return true
}

// Report records a failure, unless one of its kind is recorded already. A failed MUST ends the search, unless it is a known deviation.
func (s *Search) Report(f check.Finding, history any) {
	known, facts := isKnown(&f), f.Observations[0].Facts
	ends := !known && spec.Default().Get(f.Requirement).Level == spec.Must
	if ends {
		s.End(search.Failure)
	}
	kind, saved := fmt.Sprint(f.Requirement, facts.Observed, facts.Field, known), 0
	switch {
	case s.reported[kind] && !ends:
	case known:
		s.EditFindings(func(all []check.Finding) []check.Finding { return append(all, f) })
	default:
		s.save(f, history)
		saved = 1
	}
	s.dropSuspects(saved)
	s.reported[kind] = true
}

// save puts f and its history in front of the others, because the report shows the first failure of each requirement.
func (s *Search) save(f check.Finding, history any) {
	saved := search.Finding{Format: search.Format, Search: s.Record.Name, Requirement: f.Requirement}
	saved.History, _ = json.Marshal(history) // histories always encode
	if !s.Diverted {
		saved.Number = s.Record.Histories
	}
	s.Record.Findings = append([]search.Finding{saved}, s.Record.Findings...)
	s.EditFindings(func(all []check.Finding) []check.Finding { return slices.Insert(all, 0, f) })
}

// IsKnown reports whether a known deviation accepts the violation.
func (s *Search) IsKnown(v invariant.Violation) bool {
	f, reported := s.invariants.FindingOf(v)
	return reported && isKnown(&f)
}

func isKnown(f *check.Finding) bool {
	o := result.Outcome{Requirement: f.Requirement, Observations: f.Observations}
	return !slices.ContainsFunc(o.FailedCases("", nil), func(c bug.Case) bool { return !state.KnownBug(f.Requirement, c.Facts) })
}
