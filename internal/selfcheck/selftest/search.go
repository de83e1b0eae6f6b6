package selftest

import (
	"cmp"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/catches"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// checksByCost returns the checks of a selection, starting with those that take the least time on a cluster.
func checksByCost(selection runner.Selection) []durations.Item {
	return slices.SortedStableFunc(slices.Values(durations.Items(selection)), func(a, b durations.Item) int { return cmp.Compare(a.Cost(), b.Cost()) })
}

func filter[T any](all []T, keep func(T) bool) (kept []T) {
	for _, item := range all {
		if keep(item) {
			kept = append(kept, item)
		}
	}
	return kept
}

// itemKeys returns the keys of the items. It never returns nil, which in job.Only means all checks.
func itemKeys(items []durations.Item) []string {
	names := make([]string, len(items))
	for i, item := range items {
		names[i] = item.Key()
	}
	return names
}

func breaksAny(f *fault.Fault, ids []spec.ID) bool {
	return slices.ContainsFunc(ids, func(id spec.ID) bool { return slices.Contains(f.Breaks, id) })
}

func (s *session) jobForFault(f *fault.Fault) job {
	return job{Faults: []string{f.Name}, Lacks: s.Lacks, Slow: f.Slow}
}

// findCatchingCheck runs checks until one meets j.Until, and returns its ID or "". It tries the check named by likelyID first, then the checks of
// the requirements that f breaks and, if thorough is set, all others that f can affect.
func (s *session) findCatchingCheck(j job, f *fault.Fault, checks []durations.Item, likelyID string, thorough bool) (id string, all *jobOutcome) {
	all = &jobOutcome{}
	try := func(some []durations.Item) bool {
		if len(some) == 0 {
			return false
		}
		j.Only = itemKeys(some)
		o := s.run(j)
		all.Run, all.Results = o.Run, append(all.Results, o.Results...)
		if o.Caught {
			id = some[slices.Index(j.Only, resultKey(&o.Results[len(o.Results)-1]))].ID()
		}
		return o.Caught
	}
	about := func(i durations.Item) bool { return breaksAny(f, i.Requirements) }
	if !try(filter(checks, func(i durations.Item) bool { return likelyID != "" && i.ID() == likelyID })) && !try(filter(checks, about)) && thorough {
		rest := s.affectedChecks(f, filter(checks, func(i durations.Item) bool { return !about(i) }))
		mayFail := func(i durations.Item) bool { return breaksAny(f, i.CanFail()) }
		try(append(filter(rest, mayFail), slices.DeleteFunc(rest, mayFail)...))
	}
	return id, all
}

// Reference is the name of the setup in which the reference has all its capabilities.
const Reference = "reference"

// catchingCheckID returns the ID of the check that catches f on the plain reference, or "" if none is known.
func (s *session) catchingCheckID(f *fault.Fault) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := catches.Key{Fault: f.Name, Setup: Reference}
	if e, tried := s.card.Table[key]; tried || s.Search {
		return e.Check
	}
	return catches.Stored()[key].Check
}
