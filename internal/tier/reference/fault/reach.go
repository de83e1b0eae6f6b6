package fault

import (
	"maps"
	"reflect"
	"slices"
	"sync"
)

// Reach records which checks each fault (deliberate bug) can affect, during a run against the fault-free reference implementation. A fault
// can affect a check only if the check calls a rule that the fault edits. For a pure rule (rule.Pure), Reach calls both versions, and
// counts the call only if their results differ. For any other rule, every call counts.
//
// A Reach is safe for concurrent use.
type Reach struct {
	mu                sync.Mutex
	currentCheck      string
	affectedChecks    map[*Fault]map[string]bool
	editedRules       map[*Fault][]string
	editedRuleIndexes map[faultRuleSetKey][]int
}

// faultRuleSetKey identifies a fault's edit of one book (set of rules). It includes the book's type, because a fault can edit several books.
type faultRuleSetKey struct {
	fault *Fault
	book  reflect.Type
}

// NewReach returns an empty Reach.
func NewReach() *Reach {
	return &Reach{affectedChecks: map[*Fault]map[string]bool{}, editedRules: map[*Fault][]string{}, editedRuleIndexes: map[faultRuleSetKey][]int{}}
}

// Outside stands in for the check name while no check is running. A fault in a rule that is called between checks can affect every check.
const Outside = ""

// Begin attributes later rule calls to the named check, or to no check if the name is Outside.
func (r *Reach) Begin(check string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.currentCheck = check
}

// Checks returns the sorted names of the checks that a fault can affect. If they include Outside, it can affect every check.
func (r *Reach) Checks(f *Fault) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.affectedChecks[f]))
}

// Rules returns the sorted names of the rules that f edits. If f adds a rule to a list, the result names the existing rule next to it.
func (r *Reach) Rules(f *Fault) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.editedRules[f])
}

func (r *Reach) markCurrentCheckAffected(f *Fault) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.affectedChecks[f] == nil {
		r.affectedChecks[f] = map[string]bool{}
	}
	r.affectedChecks[f][r.currentCheck] = true
}

func (r *Reach) markAllChecksAffected(f *Fault) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.affectedChecks[f] = map[string]bool{Outside: true}
}

func (r *Reach) recordEditedRules(f *Fault, rules []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.editedRules[f] == nil {
		slices.Sort(rules)
		r.editedRules[f] = slices.Compact(rules)
	}
}

// cacheRuleIndexes remembers the indexes of the rules that a fault edits, so that the edit need not be applied again to find them.
// Do not use it for a fault that edits a pure rule: that edit must be reapplied, to compare the faulty rule with the correct one.
func (r *Reach) cacheRuleIndexes(key faultRuleSetKey, changes []*ruleChange) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.editedRuleIndexes[key] = make([]int, len(changes))
	for i, c := range changes {
		r.editedRuleIndexes[key][i] = c.ruleIndex
	}
}

// cachedRuleIndexes returns the indexes of the rules that a fault edits, if cacheRuleIndexes has stored them.
func (r *Reach) cachedRuleIndexes(key faultRuleSetKey) (places []int, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	places, known = r.editedRuleIndexes[key]
	return places, known
}

// RecordedBy returns a copy of s that makes Apply record in r which checks the disabled faults could affect. The caller must build a new set of
// rules for each check, because a set records each fault's effect on a rule only once, for the check that is running then.
func (s Set) RecordedBy(r *Reach) Set { return Set{s.on, r} }
