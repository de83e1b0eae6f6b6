package report

import (
	"cmp"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file words the part of a scope that must stand beside every verdict, so that a small claim cannot pass for a whole one.

var suiteNameKeys = map[spec.Area]string{spec.Allocation: "suite-allocation", spec.APISchema: "suite-apischema", spec.Proxy: "suite-proxy"}

// withScope adds the limits of the scope to a verdict, as in "conformant (API schema only)".
func (r *Report) withScope(v words.Phrase) words.Phrase {
	if limits := r.scopeLimits(); limits != nil {
		return words.Say("aside", v, joinPhrases(limits))
	}
	return v
}

// ScopedResult words the verdict of some profiles. A pass states the scope if the claim covers only a part of one of them.
func (r *Report) ScopedResult(v result.Verdict, profiles ...spec.Profile) words.Phrase {
	if v == result.Conformant && slices.ContainsFunc(profiles, func(p spec.Profile) bool { return !r.Selection.covers(r.catalogue(), p) }) {
		return r.withScope(qualifiedResult(v))
	}
	return qualifiedResult(v)
}

// scopeLimits says what the verdict leaves out of the suites, and of the profiles that every distribution must pass.
func (r *Report) scopeLimits() (limits []words.Phrase) {
	s := cmp.Or(r.Selection, &Selection{})
	suites := r.suitesInScope()
	if n := len(suites); n > 0 && n < len(suiteNameKeys) {
		names := words.Say(suiteNameKeys[suites[0]])
		for _, suite := range suites[1:] {
			names = words.Say("both", names, words.Say(suiteNameKeys[suite]))
		}
		limits = append(limits, words.Say("scope-only", names))
	}
	claim, required := verdict.Claim{Profiles: s.Profiles, Features: s.Features}, spec.ProfileDistribution.Parts()
	var omitted []string
	requirements := r.catalogue().Requirements
	for i := range requirements {
		q := &requirements[i]
		switch {
		case q.Level != spec.Must || !slices.Contains(suites, q.Area) || !slices.Contains(required, q.Profile) || claim.Includes(q):
		case len(s.Features) > 0 && !slices.Contains(s.Features, q.Feature):
			omitted = append(omitted, q.Feature)
		default:
			omitted = append(omitted, string(q.Profile))
		}
	}
	named := slices.Clone(s.Features)
	if len(named) == 0 {
		for _, p := range s.Profiles {
			named = append(named, string(p))
		}
	}
	switch {
	case len(omitted) == 0:
		return limits
	case len(named) > maxShortScopeProfiles:
		return append(limits, words.Say("scope-without", verbatim(shortList(union(omitted), maxShortScopeProfiles))))
	case len(limits) > 0:
		return append(limits, words.Say("scope-and-only", verbatim(shortList(named, maxShortScopeProfiles))))
	}
	return append(limits, words.Say("scope-only", verbatim(shortList(named, maxShortScopeProfiles))))
}

// suitesInScope returns the claimed suites. A full pass says nothing about a suite that decided no requirement.
func (r *Report) suitesInScope() []spec.Area {
	return slices.DeleteFunc([]spec.Area{spec.Allocation, spec.APISchema, spec.Proxy}, func(suite spec.Area) bool {
		if s := r.Selection; s != nil && len(s.ClaimedSuites) > 0 && !slices.Contains(s.ClaimedSuites, string(suite)) {
			return true
		}
		return r.Selection != nil && r.Verdict == result.Conformant &&
			!slices.ContainsFunc(r.Checks, func(c CheckVerdict) bool { return c.Suite == string(suite) && c.passedOrFailed() })
	})
}
