package bug

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
)

// Pattern describes the cases in which a bug shows, by their Facts. An empty field matches any value.
type Pattern struct {
	When     Settings `json:"when,omitempty"`
	From     Set      `json:"from,omitempty"`
	To       Set      `json:"to,omitempty"`
	Request  Set      `json:"request,omitempty"`
	Field    Set      `json:"field,omitempty"`
	Value    Set      `json:"value,omitempty"`
	Observed Set      `json:"observed,omitempty"`
	// Also lists further requirements that the matching cases fail.
	Also Set `json:"also,omitempty"`
}

// Bug is a requirement and the cases in which it is broken.
type Bug struct {
	Requirement spec.ID `json:"requirement"`
	Pattern
}

// Typed reports whether the pattern has any condition.
func (p Pattern) Typed() bool { return p != Pattern{Also: p.Also} }

// Matches reports whether a case fits the pattern, whatever its requirement.
func (p Pattern) Matches(f Facts) bool {
	return p.Observed.isEmptyOrHas(f.Observed) && p.From.isEmptyOrHas(f.From) && p.To.isEmptyOrHas(f.To) && p.Request.isEmptyOrHas(f.Request) &&
		p.Field.isEmptyOrHas(f.Field) && p.Value.isEmptyOrHas(f.Value) && p.When.areSatisfiedBy(f.When)
}

// Names reports whether the bug lists a requirement as broken.
func (b Bug) Names(id spec.ID) bool { return id != "" && id == b.Requirement || b.Also.Has(string(id)) }

// Covers reports whether case f, which failed requirement id, shows the bug. If the Service that used to own an address still answers, b need not list id: each
// way of moving an address has its own requirement, but the bug is the same.
func (b Bug) Covers(id spec.ID, f Facts) bool {
	coversFeature := f.Observed == NoAnswer && b.NamesFeatureOf(id) && (id == spec.ProxyDualStackAddresses || f.From == "external")
	return (b.Names(id) || b.Names(f.Breaks) || b.Names(f.Evident()) || coversFeature ||
		f.Observed == PreviousService && b.Observed.Has(PreviousService)) && b.Matches(f) && b.Reaches(cmp.Or(f.Breaks, id))
}

// Reaches reports whether b lists a requirement whose level is at least that of requirement id. This keeps an entry for a SHOULD from excusing a MUST.
func (b Bug) Reaches(id spec.ID) bool {
	return Level(b.Requirement) >= Level(id) || slices.ContainsFunc(b.Also.List(), func(also string) bool { return Level(spec.ID(also)) >= Level(id) })
}

// NamesFeatureOf reports whether id requires that a feature, such as external IPs, is reachable at all, and p is about that feature. A check reports unanswered
// traffic under id if a plain Service with the feature fails too, and otherwise under the check's requirement, so one bug can appear under either.
func (p Pattern) NamesFeatureOf(id spec.ID) bool {
	return id == spec.ProxyDualStackAddresses && p.When.Get("dualStack") == "true" ||
		id == spec.ProxyExternalIPReachable && p.To.Has("externalIP") || id == spec.ProxyLoadBalancerReachable && p.To.Has("loadBalancerIP")
}

// Describe returns the pattern in one line, in the terms of an expectations file.
func (p Pattern) Describe() string {
	text := strings.Join(p.Observed.List(), " or ")
	for i, s := range []Set{p.Request, p.Field, p.Value, p.From, p.To, Set(strings.ReplaceAll(string(p.When), "=", ": "))} {
		if s != "" {
			text += []string{" on ", " at ", " = ", " from ", " to ", " when "}[i] + strings.Join(s.List(), ", ")
		}
	}
	return text
}

// Pattern returns the narrowest pattern that matches the facts.
func (f Facts) Pattern() Pattern {
	return Pattern{When: f.When, From: Set(f.From), To: Set(f.To), Request: Set(f.Request), Field: Set(f.Field), Value: Set(f.Value), Observed: Set(f.Observed)}
}

// Unlike describes case f, which p does not match, as a pattern. The result has f's settings, and f's value of each setting that p disagrees with.
func (p Pattern) Unlike(f Facts) Pattern {
	q := f.Pattern()
	for name, value := range p.When.all {
		if f.When.Get(name) != value {
			q.When.insert(name + "=" + f.When.Get(name))
		}
	}
	return q
}

var statusResultPattern = regexp.MustCompile(`^http-\d{1,3}$`)

// Problems returns what is wrong with a pattern that a user wrote.
func (p Pattern) Problems() (problems []error) {
	oneOf := func(what string, valid []string, given ...string) {
		for _, word := range given {
			if !slices.Contains(valid, word) {
				problems = append(problems, fmt.Errorf("%s: %q is not one of %s", what, word, strings.Join(valid, ", ")))
			}
		}
	}
	for name, value := range p.When.all {
		if s, ok := settingDefinitions[name]; ok {
			oneOf("when: "+name, s.Values, value)
		} else {
			problems = append(problems, fmt.Errorf("when: unknown setting %q; docs/reference/known-deviations.md lists them", name))
		}
	}
	oneOf("from", validClients, p.From.List()...)
	oneOf("to", validDestinations, p.To.List()...)
	oneOf("request", validRequests, p.Request.List()...)
	oneOf("observed", append(slices.Clip(validResults), "or a status code such as http-500"), slices.DeleteFunc(p.Observed.List(), statusResultPattern.MatchString)...)
	for _, id := range p.Also.List() {
		if spec.Default().Get(spec.ID(id)) == nil {
			problems = append(problems, fmt.Errorf("unknown requirement %q; `conformance list` shows them", id))
		}
	}
	return problems
}
