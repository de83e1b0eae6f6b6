package bug

import (
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
)

// Evidence is what a run saw work.
type Evidence struct {
	// passed has the requirements that some check saw hold.
	passed map[spec.ID]bool
	passes []passedKind
}

type passedKind struct {
	kind                 terms
	rulesOut             Set
	sampled, unconfirmed bool
	// failedToo marks a kind of which another case failed.
	failedToo bool
}

// NewEvidence takes the requirements and the cases that passed, and all failed cases of the same run.
func NewEvidence(passed map[spec.ID]bool, passes []Pass, failed []Facts) *Evidence {
	e, failedKinds, seen := &Evidence{passed: passed}, map[terms]bool{}, map[Pass]bool{}
	for _, f := range failed {
		failedKinds[f.kind()] = true
	}
	for _, p := range passes {
		if !seen[p] {
			kind := Facts{When: p.When, From: p.From, To: p.To}.kind()
			seen[p], e.passes = true, append(e.passes, passedKind{kind, p.RulesOut, p.Sampled, p.Unconfirmed, failedKinds[kind]})
		}
	}
	return e
}

// byChoice are the results that depend on which endpoint a request happens to get.
var byChoice = []string{NonEndpoint, RemoteEndpoint, UnreadyEndpoint, TerminatingEndpoint, WrongEndpoint, Unbalanced}

// against returns the kinds of case that could have shown a wrong result and never did. The doubtful ones may have passed by chance.
// someEndpoints says that the bug is known to affect only some endpoints.
func (e *Evidence) against(result string, someEndpoints bool) (certain, doubtful []terms) {
	for _, p := range e.passes {
		switch {
		case p.failedToo || !p.rulesOut.Has(result):
		case p.unconfirmed, p.sampled && (someEndpoints || slices.Contains(byChoice, result)):
			doubtful = append(doubtful, p.kind)
		default:
			certain = append(certain, p.kind)
		}
	}
	return certain, doubtful
}

// Passing counts the kinds of case that passed, not by chance, and whose failure a pattern would accept.
func (e *Evidence) Passing(p Pattern) int {
	kinds, excluded := map[terms]bool{}, p.excluded()
	for _, result := range p.Observed.List() {
		certain, _ := e.against(result, false)
		for _, kind := range excluded.filter(certain) {
			kinds[kind] = true
		}
	}
	return len(kinds)
}

// terms is a set of the values of settings, clients and destinations. A kind of case has one value of each, and a condition is the
// set of the values that it excludes.
type terms [5]uint64

func (t terms) with(other terms) terms {
	for i := range t {
		t[i] |= other[i]
	}
	return t
}

func (t terms) without(other terms) terms {
	for i := range t {
		t[i] &^= other[i]
	}
	return t
}

func (t terms) overlaps(other terms) bool { return t.without(other) != t }

// filter returns the kinds that a condition does not exclude.
func (t terms) filter(kinds []terms) (left []terms) {
	for _, kind := range kinds {
		if !t.overlaps(kind) {
			left = append(left, kind)
		}
	}
	return left
}

func (t terms) count(kinds []terms) (n int) {
	for _, kind := range kinds {
		if !t.overlaps(kind) {
			n++
		}
	}
	return n
}

// SettingNames are the names that `when` accepts, in order.
var SettingNames = slices.Sorted(maps.Keys(vocabulary))

// termOf has the term of each name and value, valuesOf all terms of each name, and defaults the default of each setting.
var termOf, valuesOf, defaults = func() (one map[[2]string]terms, all map[string]terms, defaults terms) {
	one, all = map[[2]string]terms{}, map[string]terms{}
	add := func(name string, values []string) {
		for _, value := range values {
			var t terms
			t[len(one)/64] = 1 << (len(one) % 64)
			one[[2]string{name, value}], all[name] = t, all[name].with(t)
		}
	}
	add("from", clients)
	add("to", destinations)
	for _, name := range SettingNames {
		add(name, vocabulary[name].values)
		defaults = defaults.with(one[[2]string{name, vocabulary[name].values[0]}])
	}
	return one, all, defaults
}()

func term(name, value string) terms { return termOf[[2]string{name, value}] }

// otherThan is the condition that a name has one of some values.
func otherThan(name string, values ...string) (t terms) {
	if len(values) > 0 {
		t = valuesOf[name]
	}
	for _, value := range values {
		t = t.without(term(name, value))
	}
	return t
}

func (f Facts) kind() terms {
	t := defaults.with(term("from", f.From)).with(term("to", f.To))
	for name, value := range f.When.all {
		t = t.without(valuesOf[name]).with(term(name, value))
	}
	return t
}

func (p Pattern) excluded() terms {
	t := otherThan("from", p.From.List()...).with(otherThan("to", p.To.List()...))
	for name, value := range p.When.all {
		t = t.with(otherThan(name, value))
	}
	return t
}
