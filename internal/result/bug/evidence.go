package bug

import (
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
)

// Evidence holds the requirements and the kinds of case that passed in a run. A kind of case is a combination of client, destination and settings.
type Evidence struct {
	// passedRequirements is the set of requirements that passed in some check.
	passedRequirements map[spec.ID]bool
	passedKinds        []passedCaseKind
}

type passedCaseKind struct {
	kind                            caseBitSet
	rulesOut                        Set
	fewEndpointChoices, unconfirmed bool
	// alsoFailed is set if another case of the same kind failed.
	alsoFailed bool
}

// NewEvidence builds the evidence from the passed requirements, passed cases and failed cases of one run.
func NewEvidence(passed map[spec.ID]bool, passes []Pass, failed []Facts) *Evidence {
	e, failedKinds, seen := &Evidence{passedRequirements: passed}, map[caseBitSet]bool{}, map[Pass]bool{}
	for _, f := range failed {
		failedKinds[f.caseBits()] = true
	}
	for _, p := range passes {
		if !seen[p] {
			kind := Facts{When: p.When, From: p.From, To: p.To}.caseBits()
			// Even if no answer was expected, it is luck whether a session led to the endpoint that a bug still uses.
			fewChoices := p.Sampled || p.When.Get("sessionAffinity") == "ClientIP"
			seen[p], e.passedKinds = true, append(e.passedKinds, passedCaseKind{kind, p.RulesOut, fewChoices, p.Unconfirmed, failedKinds[kind]})
		}
	}
	return e
}

// endpointChoiceResults lists the results that depend on which endpoint the proxy happens to choose.
var endpointChoiceResults = []string{NonEndpoint, RemoteEndpoint, UnreadyEndpoint, TerminatingEndpoint, WrongEndpoint, Unbalanced}

// passedCasesRulingOut returns the kinds of case that could have shown the given wrong result, but passed. Those that may have passed by chance are
// returned separately, as doubtful.
func (e *Evidence) passedCasesRulingOut(result string, chance Chance) (certain, doubtful []caseBitSet) {
	for _, p := range e.passedKinds {
		switch {
		case p.alsoFailed || !p.rulesOut.Has(result):
		case p.unconfirmed, chance == AtTimes, p.fewEndpointChoices && (chance == ForSomeProbes || slices.Contains(endpointChoiceResults, result)):
			doubtful = append(doubtful, p.kind)
		default:
			certain = append(certain, p.kind)
		}
	}
	return certain, doubtful
}

// Passing returns how many kinds of case match p but passed. Cases that may have passed by chance are not counted.
func (e *Evidence) Passing(p Pattern) int {
	kinds, excluded := map[caseBitSet]bool{}, p.excludedBits()
	for _, result := range p.Observed.List() {
		certain, _ := e.passedCasesRulingOut(result, Always)
		for _, kind := range excluded.filter(certain) {
			kinds[kind] = true
		}
	}
	return len(kinds)
}

// caseBitSet has one bit for each possible value of each setting, client kind and destination kind. For a case, the bits of its values are
// set. For a condition, the bits of the values that the condition excludes are set.
type caseBitSet [5]uint64

func (t caseBitSet) with(other caseBitSet) caseBitSet {
	for i := range t {
		t[i] |= other[i]
	}
	return t
}

func (t caseBitSet) without(other caseBitSet) caseBitSet {
	for i := range t {
		t[i] &^= other[i]
	}
	return t
}

func (t caseBitSet) overlaps(other caseBitSet) bool { return t.without(other) != t }

// filter treats t as a set of excluded values, and returns the kinds of case that have none of them.
func (t caseBitSet) filter(kinds []caseBitSet) (left []caseBitSet) {
	for _, kind := range kinds {
		if !t.overlaps(kind) {
			left = append(left, kind)
		}
	}
	return left
}

func (t caseBitSet) countNotExcluded(kinds []caseBitSet) (n int) {
	for _, kind := range kinds {
		if !t.overlaps(kind) {
			n++
		}
	}
	return n
}

// SettingNames lists, in sorted order, the setting names that the `when` field of an expectations entry accepts.
var SettingNames = slices.Sorted(maps.Keys(settingDefinitions))

// bitByValue holds the bit of each setting's value, keyed by name and value. bitsByName holds all the bits of each setting. defaultBits holds
// the bits of the default values.
var bitByValue, bitsByName, defaultBits = func() (one map[[2]string]caseBitSet, all map[string]caseBitSet, defaultBits caseBitSet) {
	one, all = map[[2]string]caseBitSet{}, map[string]caseBitSet{}
	add := func(name string, values []string) {
		for _, value := range values {
			var t caseBitSet
			t[len(one)/64] = 1 << (len(one) % 64)
			one[[2]string{name, value}], all[name] = t, all[name].with(t)
		}
	}
	add("from", validClients)
	add("to", validDestinations)
	for _, name := range SettingNames {
		add(name, settingDefinitions[name].values)
		defaultBits = defaultBits.with(one[[2]string{name, settingDefinitions[name].values[0]}])
	}
	return one, all, defaultBits
}()

func bitOf(name, value string) caseBitSet { return bitByValue[[2]string{name, value}] }

// bitsOtherThan returns the bits of all values of the named setting except the given values. It returns no bits if no values are given.
func bitsOtherThan(name string, values ...string) (t caseBitSet) {
	if len(values) > 0 {
		t = bitsByName[name]
	}
	for _, value := range values {
		t = t.without(bitOf(name, value))
	}
	return t
}

func (f Facts) caseBits() caseBitSet {
	t := defaultBits.with(bitOf("from", f.From)).with(bitOf("to", f.To))
	for name, value := range f.When.all {
		t = t.without(bitsByName[name]).with(bitOf(name, value))
	}
	return t
}

func (p Pattern) excludedBits() caseBitSet {
	t := bitsOtherThan("from", p.From.List()...).with(bitsOtherThan("to", p.To.List()...))
	for name, value := range p.When.all {
		t = t.with(bitsOtherThan(name, value))
	}
	return t
}
