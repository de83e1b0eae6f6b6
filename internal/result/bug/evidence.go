package bug

import (
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
)

// Evidence holds the requirements and the kinds of case that passed in a run.
type Evidence struct {
	// passed is the set of requirements that passed in some check.
	passed map[spec.ID]bool
	passes []passedKind
}

type passedKind struct {
	kind                 terms
	rulesOut             Set
	sampled, unconfirmed bool
	// failedToo is set if another case of the same kind failed.
	failedToo bool
}

// NewEvidence builds the evidence from the passed requirements, passed cases and failed cases of one run.
func NewEvidence(passed map[spec.ID]bool, passes []Pass, failed []Facts) *Evidence {
	e, failedKinds, seen := &Evidence{passed: passed}, map[terms]bool{}, map[Pass]bool{}
	for _, f := range failed {
		failedKinds[f.caseBits()] = true
	}
	for _, p := range passes {
		if !seen[p] {
			kind := Facts{When: p.When, From: p.From, To: p.To}.caseBits()
			seen[p], e.passes = true, append(e.passes, passedKind{kind, p.RulesOut, p.Sampled, p.Unconfirmed, failedKinds[kind]})
		}
	}
	return e
}

// endpointChoiceResults lists the results that depend on which endpoint the proxy happens to choose.
var endpointChoiceResults = []string{NonEndpoint, RemoteEndpoint, UnreadyEndpoint, TerminatingEndpoint, WrongEndpoint, Unbalanced}

// passesRulingOut returns the kinds of case that could have produced the wrong result but never did. The second result lists those that may
// have passed by chance. someEndpoints is set if the bug is known to affect only some endpoints.
func (e *Evidence) passesRulingOut(result string, someEndpoints bool) (certain, doubtful []terms) {
	for _, p := range e.passes {
		switch {
		case p.failedToo || !p.rulesOut.Has(result):
		case p.unconfirmed, p.sampled && (someEndpoints || slices.Contains(endpointChoiceResults, result)):
			doubtful = append(doubtful, p.kind)
		default:
			certain = append(certain, p.kind)
		}
	}
	return certain, doubtful
}

// Passing returns how many kinds of case match p but passed. Cases that may have passed by chance are not counted.
func (e *Evidence) Passing(p Pattern) int {
	kinds, excluded := map[terms]bool{}, p.excludedBits()
	for _, result := range p.Observed.List() {
		certain, _ := e.passesRulingOut(result, false)
		for _, kind := range excluded.filter(certain) {
			kinds[kind] = true
		}
	}
	return len(kinds)
}

// terms is a bit set over the values of all settings, clients and destinations. It represents either a kind of case, with
// one value of each, or a condition, as the values that it excludes.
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

// filter returns the kinds of case that have none of the values in t.
func (t terms) filter(kinds []terms) (left []terms) {
	for _, kind := range kinds {
		if !t.overlaps(kind) {
			left = append(left, kind)
		}
	}
	return left
}

func (t terms) countNotExcluded(kinds []terms) (n int) {
	for _, kind := range kinds {
		if !t.overlaps(kind) {
			n++
		}
	}
	return n
}

// SettingNames lists, in sorted order, the setting names that the `when` field of an expectations entry accepts.
var SettingNames = slices.Sorted(maps.Keys(settingDefinitions))

// bitByValue maps a name and value to its bit, and bitsByName a name to the bits of all its values. defaultBits holds the bits of all defaults.
var bitByValue, bitsByName, defaultBits = func() (one map[[2]string]terms, all map[string]terms, defaultBits terms) {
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
		add(name, settingDefinitions[name].values)
		defaultBits = defaultBits.with(one[[2]string{name, settingDefinitions[name].values[0]}])
	}
	return one, all, defaultBits
}()

func bitOf(name, value string) terms { return bitByValue[[2]string{name, value}] }

// bitsOtherThan returns the bits of all values of the named setting except the given values. Excluding those bits allows only the given values.
func bitsOtherThan(name string, values ...string) (t terms) {
	if len(values) > 0 {
		t = bitsByName[name]
	}
	for _, value := range values {
		t = t.without(bitOf(name, value))
	}
	return t
}

func (f Facts) caseBits() terms {
	t := defaultBits.with(bitOf("from", f.From)).with(bitOf("to", f.To))
	for name, value := range f.When.all {
		t = t.without(bitsByName[name]).with(bitOf(name, value))
	}
	return t
}

func (p Pattern) excludedBits() terms {
	t := bitsOtherThan("from", p.From.List()...).with(bitsOtherThan("to", p.To.List()...))
	for name, value := range p.When.all {
		t = t.with(bitsOtherThan(name, value))
	}
	return t
}
