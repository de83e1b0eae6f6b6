package fault

import (
	"reflect"
	"slices"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/service-conformance/conformance/framework/reference/rule"
)

// change is a fault's edit of one rule in a book.
type change struct {
	fault *Fault
	at    int        // index of the rule in the unedited book
	wrong rule.Place // the rule that replaces it, or is added next to it
	how   changeKind
	seen  atomic.Bool
}

// changeKind is the way in which a fault edits a rule.
type changeKind int

const (
	replaced changeKind = iota
	before              // a rule is added before it
	after               // a rule is added after it, at the end of its list
	moved               // the rule is moved or removed, so every call counts
)

// watch instruments the rules of a book, so that each call records which of the edits could change its result.
func watch[B any](r *Reach, book *B, edits []Edit[B]) {
	right := rule.Places(book)
	answers, changing := pureRuleTypes(book)
	changes := make([][]*change, len(right))
	index := make(map[string]int, len(right))
	for i := range right {
		index[right[i].Name] = i
	}
	for _, e := range edits {
		key := editKey{e.Fault, reflect.TypeFor[B]()}
		if at, known := r.editedPlaces(key); known {
			for _, i := range at {
				changes[i] = append(changes[i], &change{fault: e.Fault, at: i, how: moved})
			}
			continue
		}
		wrong := rule.Copy(book)
		e.Do(wrong)
		ruleChanges, everywhere := compare(e.Fault, right, rule.Places(wrong), index)
		if everywhere {
			r.markAllChecks(e.Fault)
		}
		editsPureRule := false
		var rules []string
		for _, c := range ruleChanges {
			changes[c.at] = append(changes[c.at], c)
			kind := right[c.at].Kind()
			editsPureRule = editsPureRule || answers[kind] || changing[kind]
			rules = append(rules, right[c.at].Name)
		}
		r.recordEditedRules(e.Fault, rules)
		if !editsPureRule {
			r.cacheEditedPlaces(key, ruleChanges)
		}
	}
	for i, ruleChanges := range changes {
		if len(ruleChanges) == 0 {
			continue
		}
		switch kind := right[i].Kind(); {
		case answers[kind]:
			right[i].Watch(func(right call, arguments []reflect.Value) []reflect.Value {
				results := right(arguments)
				r.compareAnswers(ruleChanges, arguments, results)
				return results
			})
		case changing[kind]:
			right[i].Watch(func(right call, arguments []reflect.Value) []reflect.Value {
				return r.compareChanges(ruleChanges, right, arguments)
			})
		default:
			right[i].Watch(func(right call, arguments []reflect.Value) []reflect.Value {
				for _, c := range ruleChanges {
					r.markIf(c, true)
				}
				return right(arguments)
			})
		}
	}
}

type call = func([]reflect.Value) []reflect.Value

// pureRuleTypes returns the function types that a book declares as pure (see rule.Pure).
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

// compare returns the differences between the unedited and the edited book. at maps a rule's name to its index in right. everywhere is true
// if the fault adds a rule to an empty list, where there is no existing rule whose calls could be observed.
func compare(f *Fault, right, wrong []rule.Place, at map[string]int) (changes []*change, everywhere bool) {
	known := func(p *rule.Place) bool { _, ok := at[p.Name]; return ok }
	seen, last := make([]bool, len(right)), -1
	for i := range wrong {
		p := &wrong[i]
		if !known(p) {
			beside := func(q rule.Place) bool { return q.List == p.List && known(&q) }
			if j := slices.IndexFunc(wrong[i:], beside); j >= 0 && p.List > 0 {
				changes = append(changes, &change{fault: f, at: at[wrong[i+j].Name], wrong: *p, how: before})
			} else if j := slices.IndexFunc(wrong, beside); j >= 0 && p.List > 0 {
				for j+1 < i && beside(wrong[j+1]) {
					j++
				}
				changes = append(changes, &change{fault: f, at: at[wrong[j].Name], wrong: *p, how: after})
			} else {
				everywhere = true
			}
			continue
		}
		j := at[p.Name]
		seen[j] = true
		switch {
		case j < last:
			changes = append(changes, &change{fault: f, at: j, how: moved}, &change{fault: f, at: last, how: moved})
		case p.Identity() != right[j].Identity():
			changes = append(changes, &change{fault: f, at: j, wrong: *p, how: replaced})
		}
		last = max(last, j)
	}
	for j, ok := range seen {
		if !ok {
			changes = append(changes, &change{fault: f, at: j, how: moved})
		}
	}
	return changes, everywhere
}

// markIf records that a change affects the running check, if matters is true. Each check has its own book, so a change
// needs to be recorded only once.
func (r *Reach) markIf(c *change, matters bool) {
	if matters && !c.seen.Swap(true) {
		r.markCurrentCheck(c.fault)
	}
}

// compareAnswers records the changes that would make a read-only rule return different results.
func (r *Reach) compareAnswers(ruleChanges []*change, arguments, results []reflect.Value) {
	var own []reflect.Value
	for _, c := range ruleChanges {
		if c.seen.Load() {
			continue
		}
		if own == nil {
			own = copyArguments(arguments)
		}
		r.markIf(c, c.how == moved || func() (differs bool) {
			defer func() { differs = differs || recover() != nil }()
			got := c.wrong.Call(own)
			if !equal(own, arguments) {
				own = nil
				return true
			}
			if c.how == replaced {
				return !equal(got, results)
			}
			return !allZero(got)
		}())
	}
}

// compareChanges calls a mutating rule, and records the changes that would leave different objects or results.
func (r *Reach) compareChanges(ruleChanges []*change, right call, arguments []reflect.Value) []reflect.Value {
	given := map[*change][]reflect.Value{}
	for _, c := range ruleChanges {
		if !c.seen.Load() && c.how != after {
			given[c] = copyArguments(arguments)
		}
	}
	untouched := copyArguments(arguments)
	results := right(arguments)
	for _, c := range ruleChanges {
		if c.seen.Load() {
			continue
		}
		r.markIf(c, c.how == moved || func() (differs bool) {
			defer func() { differs = differs || recover() != nil }()
			switch c.how {
			case replaced:
				got := c.wrong.Call(given[c])
				return !equal(got, results) || !equal(given[c], arguments)
			case before:
				got := c.wrong.Call(given[c])
				return !allZero(got) || !equal(given[c], untouched)
			default:
				later := copyArguments(arguments)
				got := c.wrong.Call(later)
				return !allZero(got) || !equal(later, arguments)
			}
		}())
	}
	return results
}

// copyArguments returns the arguments with a deep copy of each API object.
func copyArguments(arguments []reflect.Value) []reflect.Value {
	out := slices.Clone(arguments)
	for i, v := range out {
		if o, ok := reflect.TypeAssert[runtime.Object](v); ok && !reflect.ValueOf(o).IsNil() {
			out[i] = reflect.ValueOf(o.DeepCopyObject())
		}
	}
	return out
}

func equal(a, b []reflect.Value) bool {
	for i := range a {
		if !reflect.DeepEqual(a[i].Interface(), b[i].Interface()) {
			return false
		}
	}
	return true
}

func allZero(vs []reflect.Value) bool {
	for _, v := range vs {
		if !v.IsZero() && !(v.Kind() == reflect.Slice && v.Len() == 0) {
			return false
		}
	}
	return true
}
