package fault

import (
	"reflect"
	"slices"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/service-conformance/conformance/internal/tier/reference/rule"
)

// ruleChange describes how a fault modifies one rule.
type ruleChange struct {
	fault      *Fault
	ruleIndex  int        // index of the affected rule among the correct rules
	faultyRule rule.Place // the rule that replaces the affected rule, or is added next to it
	kind       ruleChangeKind
	isRecorded atomic.Bool // the current check is already marked as affected by this change
}

// ruleChangeKind is the way in which a fault edits a rule.
type ruleChangeKind int

const (
	ruleReplaced       ruleChangeKind = iota
	ruleAddedBefore                   // the fault inserts a rule before this one
	ruleAddedAfter                    // the fault appends a rule after this one, at the end of the list
	ruleMovedOrRemoved                // the fault moves or removes this rule, so it may affect every call
)

// instrumentRules wraps the rules in book that the edits of disabled faults would change. Each call then records in r the faults that could alter it.
func instrumentRules[B any](r *Reach, book *B, edits []Edit[B]) {
	right := rule.Places(book)
	answers, changing := pureRuleTypes(book)
	changes := make([][]*ruleChange, len(right))
	index := make(map[string]int, len(right))
	for i := range right {
		index[right[i].Name] = i
	}
	for _, e := range edits {
		key := faultRuleSetKey{e.Fault, reflect.TypeFor[B]()}
		if indexes, known := r.cachedRuleIndexes(key); known {
			for _, i := range indexes {
				changes[i] = append(changes[i], &ruleChange{fault: e.Fault, ruleIndex: i, kind: ruleMovedOrRemoved})
			}
			continue
		}
		faulty := rule.Copy(book)
		e.Do(faulty)
		ruleChanges, everywhere := diffRuleSets(e.Fault, right, rule.Places(faulty), index)
		if everywhere {
			r.markAllChecksAffected(e.Fault)
		}
		editsPureRule := false
		var rules []string
		for _, c := range ruleChanges {
			changes[c.ruleIndex] = append(changes[c.ruleIndex], c)
			kind := right[c.ruleIndex].Kind()
			editsPureRule = editsPureRule || answers[kind] || changing[kind]
			rules = append(rules, right[c.ruleIndex].Name)
		}
		r.recordEditedRules(e.Fault, rules)
		if !editsPureRule {
			r.cacheRuleIndexes(key, ruleChanges)
		}
	}
	for i, ruleChanges := range changes {
		if len(ruleChanges) == 0 {
			continue
		}
		switch kind := right[i].Kind(); {
		case answers[kind]:
			right[i].Watch(func(right reflectedFunc, arguments []reflect.Value) []reflect.Value {
				results := right(arguments)
				r.compareReadOnlyRule(ruleChanges, arguments, results)
				return results
			})
		case changing[kind]:
			right[i].Watch(func(right reflectedFunc, arguments []reflect.Value) []reflect.Value {
				return r.compareMutatingRule(ruleChanges, right, arguments)
			})
		default:
			right[i].Watch(func(right reflectedFunc, arguments []reflect.Value) []reflect.Value {
				for _, c := range ruleChanges {
					r.markCurrentCheckAffectedIf(c, true)
				}
				return right(arguments)
			})
		}
	}
}

type reflectedFunc = func([]reflect.Value) []reflect.Value

// pureRuleTypes returns the function types that a set of rules declares in rule.Pure: the read-only ones, and those that modify their arguments.
func pureRuleTypes(book any) (answers, changing map[reflect.Type]bool) {
	answers, changing = map[reflect.Type]bool{}, map[reflect.Type]bool{}
	kinds := rule.Kinds(book)
	for _, t := range kinds.Answers {
		answers[t] = true
	}
	for _, t := range kinds.Changes {
		changing[t] = true
	}
	return answers, changing
}

// diffRuleSets returns the differences between the correct rules and the rules as edited by f. indexByName maps a name to the correct rule's index.
// The bool is true if f adds a rule to an empty list. Calls to an empty list cannot be observed, so f may then affect every check.
func diffRuleSets(f *Fault, right, faulty []rule.Place, indexByName map[string]int) (changes []*ruleChange, everywhere bool) {
	known := func(p *rule.Place) bool { _, ok := indexByName[p.Name]; return ok }
	seen, last := make([]bool, len(right)), -1
	for i := range faulty {
		p := &faulty[i]
		if !known(p) {
			beside := func(q rule.Place) bool { return q.List == p.List && known(&q) }
			if j := slices.IndexFunc(faulty[i:], beside); j >= 0 && p.List > 0 {
				changes = append(changes, &ruleChange{fault: f, ruleIndex: indexByName[faulty[i+j].Name], faultyRule: *p, kind: ruleAddedBefore})
			} else if j := slices.IndexFunc(faulty, beside); j >= 0 && p.List > 0 {
				for j+1 < i && beside(faulty[j+1]) {
					j++
				}
				changes = append(changes, &ruleChange{fault: f, ruleIndex: indexByName[faulty[j].Name], faultyRule: *p, kind: ruleAddedAfter})
			} else {
				everywhere = true
			}
			continue
		}
		j := indexByName[p.Name]
		seen[j] = true
		switch {
		case j < last:
			changes = append(changes, &ruleChange{fault: f, ruleIndex: j, kind: ruleMovedOrRemoved}, &ruleChange{fault: f, ruleIndex: last, kind: ruleMovedOrRemoved})
		case p.Identity() != right[j].Identity():
			changes = append(changes, &ruleChange{fault: f, ruleIndex: j, faultyRule: *p, kind: ruleReplaced})
		}
		last = max(last, j)
	}
	for j, ok := range seen {
		if !ok {
			changes = append(changes, &ruleChange{fault: f, ruleIndex: j, kind: ruleMovedOrRemoved})
		}
	}
	return changes, everywhere
}

// markCurrentCheckAffectedIf records that c's fault affects the running check, if isAffected is true. It skips a change that is already
// recorded. That loses nothing, because the rules and their ruleChange values are rebuilt for each check.
func (r *Reach) markCurrentCheckAffectedIf(c *ruleChange, isAffected bool) {
	first := isAffected && !c.isRecorded.Swap(true)
	if first {
		r.markCurrentCheckAffected(c.fault)
	}
}

// compareReadOnlyRule calls the faulty versions of a read-only rule, and records each fault that would give different results.
func (r *Reach) compareReadOnlyRule(ruleChanges []*ruleChange, arguments, results []reflect.Value) {
	var own []reflect.Value
	for _, c := range ruleChanges {
		if c.isRecorded.Load() {
			continue
		}
		if own == nil {
			own = copyArguments(arguments)
		}
		r.markCurrentCheckAffectedIf(c, c.kind == ruleMovedOrRemoved || func() (differs bool) {
			defer func() { differs = differs || recover() != nil }()
			got := c.faultyRule.Call(own)
			if !allDeepEqual(own, arguments) {
				own = nil
				return true
			}
			if c.kind == ruleReplaced {
				return !allDeepEqual(got, results)
			}
			return !areAllZero(got)
		}())
	}
}

// compareMutatingRule calls a rule that modifies its arguments, and records each fault that would give different objects or results.
func (r *Reach) compareMutatingRule(ruleChanges []*ruleChange, right reflectedFunc, arguments []reflect.Value) []reflect.Value {
	given := map[*ruleChange][]reflect.Value{}
	for _, c := range ruleChanges {
		if !c.isRecorded.Load() && c.kind != ruleAddedAfter {
			given[c] = copyArguments(arguments)
		}
	}
	untouched := copyArguments(arguments)
	results := right(arguments)
	for _, c := range ruleChanges {
		if c.isRecorded.Load() {
			continue
		}
		r.markCurrentCheckAffectedIf(c, c.kind == ruleMovedOrRemoved || func() (differs bool) {
			defer func() { differs = differs || recover() != nil }()
			switch c.kind {
			case ruleReplaced:
				got := c.faultyRule.Call(given[c])
				return !allDeepEqual(got, results) || !allDeepEqual(given[c], arguments)
			case ruleAddedBefore:
				got := c.faultyRule.Call(given[c])
				return !areAllZero(got) || !allDeepEqual(given[c], untouched)
			default:
				later := copyArguments(arguments)
				got := c.faultyRule.Call(later)
				return !areAllZero(got) || !allDeepEqual(later, arguments)
			}
		}())
	}
	return results
}

func copyArguments(arguments []reflect.Value) []reflect.Value {
	out := slices.Clone(arguments)
	for i, v := range out {
		if o, ok := reflect.TypeAssert[runtime.Object](v); ok && !reflect.ValueOf(o).IsNil() {
			out[i] = reflect.ValueOf(o.DeepCopyObject())
		}
	}
	return out
}

func allDeepEqual(a, b []reflect.Value) bool {
	for i := range a {
		if !reflect.DeepEqual(a[i].Interface(), b[i].Interface()) {
			return false
		}
	}
	return true
}

func areAllZero(vs []reflect.Value) bool {
	for _, v := range vs {
		if !v.IsZero() && !(v.Kind() == reflect.Slice && v.Len() == 0) {
			return false
		}
	}
	return true
}
