package explain

import (
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// This file has the rules by which two symptoms belong to one bug.

// drawsIn reports whether other belongs to the bug that s is part of, and that lead names. Only the leading requirement draws in other kinds
// of wrong result, or a chain of weak links would join unrelated bugs.
func (s *symptom) drawsIn(other, lead *symptom) bool {
	switch {
	case s.ID == lead.ID:
		return s.recursIn(other) || s.leadsTo(other)
	case s.traffic && s.result != lead.result:
		return false
	}
	return s.recursIn(other)
}

// recursIn reports whether other is the symptom s seen again: in the same assertion, or as the same wrong result in a related place.
func (s *symptom) recursIn(other *symptom) bool {
	switch {
	case s.sharesAssertion(other):
		return true
	case s.ID == other.ID: // traffic can go wrong in unrelated ways, so some failure must show both results
		return !s.traffic || !other.traffic || slices.ContainsFunc(other.cases, func(c bug.Facts) bool { return s.shows(resultOf(c)) })
	case !s.shows(other.result):
		return false
	case s.undermines(other):
		return true
	case s.traffic || other.traffic:
		return s.isTriggeredIn(other) && (s.trigger != "" || overlap(s.checks, other.checks))
	}
	errorStatus := strings.HasPrefix(other.result.observed, "http-")
	sameVerb := overlap(s.pattern.Request.List(), other.pattern.Request.List())
	return other.result.field != "" || sameVerb && (errorStatus || overlap(s.checks, other.checks))
}

// leadsTo reports whether the bug behind s probably causes the other symptom too, although that has another wrong result.
func (s *symptom) leadsTo(other *symptom) bool {
	switch {
	case s.undermines(other):
		return true
	case s.traffic || other.traffic || s.Area != other.Area || s.isOtherValidation(other):
		return false
	}
	// Once a Service is stored wrongly, the later requests of the same check go wrong in any way.
	aftermath := !other.declared && other.result.observed != bug.Accepted &&
		!slices.ContainsFunc(other.requirement.checks, func(c int) bool { return !slices.Contains(s.requirement.checks, c) })
	return aftermath || overlap(s.Sources, other.Sources)
}

// undermines reports whether other fails because it builds on the requirement of s, and used what is broken there.
func (s *symptom) undermines(other *symptom) bool {
	switch {
	case !slices.Contains(other.foundations, s.ID) || !s.isTriggeredIn(other) || s.worksOnRangesOf(other):
		return false
	case s.result == other.result:
		return true
	case s.isOtherValidation(other), other.result.observed == bug.AffinityKept: // a broken foundation makes no session last longer
		return false
	}
	// Another kind of wrong result needs a foundation that is close, and that fails for a known reason or most of the time.
	direct := slices.ContainsFunc(other.BuildsOn, func(f spec.Foundation) bool { return f.ID == s.ID })
	similar := s.result.observed == other.result.observed && (s.result.field == "" || other.result.field == "")
	return (direct || similar) && s.declared && (s.trigger != "" || len(s.requirement.checks) >= len(s.passes))
}

// isTriggeredIn reports whether the cases of other have what makes s fail: its settings and, for traffic, its kind of address.
func (s *symptom) isTriggeredIn(other *symptom) bool {
	sameAddress := func(c bug.Facts) bool { return bug.Pattern{To: s.pattern.To}.Matches(c) }
	if s.traffic && other.traffic && (s.worksSometimes() || len(s.held) > 0) && !slices.ContainsFunc(other.cases, sameAddress) {
		return false
	}
	needed := []bug.Settings{s.trigger}
	if s.traffic && s.trigger == "" && s.worksSometimes() { // its cases share no trigger, so any one of theirs will do
		needed = s.triggers
	}
	return !slices.ContainsFunc(other.triggers, func(has bug.Settings) bool {
		return !slices.ContainsFunc(needed, func(n bug.Settings) bool { return bug.Pattern{When: n}.Matches(bug.Facts{When: has}) })
	})
}

// worksOnRangesOf reports whether the requirement of s passed, and did not fail, on each Service CIDR where other failed.
func (s *symptom) worksOnRangesOf(other *symptom) bool {
	return !slices.ContainsFunc(other.failures, func(f Failure) bool {
		failedThere := func(g Failure) bool { return g.ServiceCIDR == f.ServiceCIDR }
		return !slices.Contains(s.passes, f.ServiceCIDR) || slices.ContainsFunc(s.failures, failedThere)
	})
}

// isOtherValidation reports whether the API server accepts invalid values of two different fields. Each field has its own validation.
func (s *symptom) isOtherValidation(other *symptom) bool {
	return s.result.observed == bug.Accepted && other.result.observed == bug.Accepted && s.result.field != other.result.field
}

func (s *symptom) shows(result wrongResult) bool {
	return slices.ContainsFunc(s.cases, func(c bug.Facts) bool { return resultOf(c) == result })
}

func (s *symptom) sharesAssertion(other *symptom) bool {
	return slices.ContainsFunc(s.failures, func(f Failure) bool {
		return slices.ContainsFunc(other.failures, func(g Failure) bool { return f.Check == g.Check && slices.Equal(f.Cases, g.Cases) })
	})
}

func overlap[T comparable](a, b []T) bool {
	return slices.ContainsFunc(a, func(x T) bool { return slices.Contains(b, x) })
}
