package fault

import (
	"maps"
	"reflect"
	"slices"
	"sync"
)

// Reach records which checks each fault can affect, during a run against the reference without faults. A fault can affect a
// check only if the check calls a rule that the fault edits, and the edited rule behaves differently. For a pure rule
// (rule.Pure), both versions are called and their results are compared. For any other rule, every call counts.
//
// A Reach is safe for concurrent use.
type Reach struct {
	mu      sync.Mutex
	running string
	reached map[*Fault]map[string]bool
	edits   map[*Fault][]string
	uses    map[editKey][]int
}

// editKey identifies what a fault does to one type of book. A fault can edit several.
type editKey struct {
	fault *Fault
	book  reflect.Type
}

// NewReach returns an empty Reach.
func NewReach() *Reach {
	return &Reach{reached: map[*Fault]map[string]bool{}, edits: map[*Fault][]string{}, uses: map[editKey][]int{}}
}

// Outside is the check name for the time when no check runs. A fault whose rules are called then can affect every check.
const Outside = ""

// Begin attributes later rule calls to the named check, or to no check if the name is Outside.
func (r *Reach) Begin(check string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running = check
}

// Checks returns the sorted names of the checks that a fault can affect. If they include Outside, it can affect every check.
func (r *Reach) Checks(f *Fault) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.reached[f]))
}

// Rules returns the sorted names of the rules that a fault edits. An added rule is reported under the name of its neighbor.
func (r *Reach) Rules(f *Fault) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.edits[f])
}

// markCurrentCheck records that the fault can affect the running check.
func (r *Reach) markCurrentCheck(f *Fault) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.reached[f] == nil {
		r.reached[f] = map[string]bool{}
	}
	r.reached[f][r.running] = true
}

// markAllChecks records that the fault can affect every check.
func (r *Reach) markAllChecks(f *Fault) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reached[f] = map[string]bool{Outside: true}
}

// recordEditedRules records the names of the rules that a fault edits.
func (r *Reach) recordEditedRules(f *Fault, rules []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.edits[f] == nil {
		slices.Sort(rules)
		r.edits[f] = slices.Compact(rules)
	}
}

// cacheEditedPlaces stores the positions that a fault edits, for a fault that edits no pure rule. Its edited rules are
// never called for comparison, so later books can skip applying the edit.
func (r *Reach) cacheEditedPlaces(key editKey, changes []*change) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.uses[key] = make([]int, len(changes))
	for i, c := range changes {
		r.uses[key][i] = c.at
	}
}

// editedPlaces returns the positions that cacheEditedPlaces stored.
func (r *Reach) editedPlaces(key editKey) (places []int, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	places, known = r.uses[key]
	return places, known
}

// RecordedBy returns a copy of the Set that records in r which checks the disabled faults could affect. Checks must not
// share the reference's state, or a rule call could be attributed to the wrong check.
func (s Set) RecordedBy(r *Reach) Set { return Set{s.on, r} }
