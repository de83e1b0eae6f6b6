package plan

import (
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/internal/model/writes"
)

// maxChangesPerWrite limits the changes in one composed write, because each extra change can hide a bug that shows only if some field is unchanged.
const maxChangesPerWrite = 4

// changePair holds two changes, ordered by their position in Changes so that each pair has only one map key.
type changePair [2]*Change

func pairOf(a, b *Change) changePair {
	if slices.Index(Changes, a) > slices.Index(Changes, b) {
		return changePair{b, a}
	}
	return changePair{a, b}
}

// baseService is a live or terminating Service on which the search tries out combinations of changes. It holds the manifest and the stored form.
type baseService struct {
	kind             *Kind
	terminating      bool
	manifest, stored *corev1.Service
	// pairs maps a pair of changes to true if they can be combined on this Service, and allocate, release or move a cluster IP or node port.
	pairs map[changePair]bool
}

func newBaseService(k *Kind, deleted bool) *baseService {
	s := &baseService{kind: k, terminating: deleted, pairs: map[changePair]bool{}}
	if deleted {
		k = k.terminating()
	}
	e := Placeholders()
	s.manifest = k.Manifest(e)
	s.stored = s.manifest.DeepCopy()
	completeAllocations(s.stored, e)
	for i, a := range Changes {
		for _, b := range Changes[:i] {
			s.pairs[pairOf(a, b)] = s.pairAffectsAllocation(a, b) || s.pairAffectsAllocation(b, a)
		}
	}
	return s
}

// completeAllocations fills in the cluster IPs, node ports and IP families that a server would assign.
func completeAllocations(s *corev1.Service, e *Env) {
	RequestValues(s, e)
	if isExternalName(s) {
		return
	}
	own := []corev1.IPFamily{e.family(s, 0), e.family(s, 1)}
	if !isDualStack(s) {
		own = own[:1]
		setSingleStack(s, e)
	} else if s.Spec.IPFamilyPolicy == nil {
		requireDualStack(s, e)
	}
	s.Spec.IPFamilies = own
	if len(s.Spec.ClusterIPs) == 0 {
		s.Spec.ClusterIPs = []string{s.Spec.ClusterIP}
	}
}

// applyChanges returns the object that a client sends after it has made the changes to the given Service.
func (s *baseService) applyChanges(from *corev1.Service, parts []*Change) *corev1.Service {
	e := PlaceholdersFor(s.stored)
	e.Port = func(purpose string) int32 { // give each change its own node port, the same in every combination, and unused by s.stored
		if purpose == Shared {
			return 31000
		}
		return int32(31001 + slices.IndexFunc(Changes, func(c *Change) bool { return purpose == New+" "+c.Name }))
	}
	request := from.DeepCopy()
	for _, part := range parts {
		part.edit(request, e.envForPart(part))
	}
	return request
}

// areCompatible reports whether the changes make a valid update in this order, and none of them overwrites another or has no effect.
func (s *baseService) areCompatible(parts ...*Change) bool {
	if c := Compose(parts...); len(c.Verbs()) == 0 || !c.AppliesTo(s.manifest) {
		return false
	}
	whole, changed := s.applyChanges(s.stored, parts), map[string]bool{}
	for i := range parts {
		for _, d := range writes.Changed(s.applyChanges(s.stored, parts[:i]), s.applyChanges(s.stored, parts[:i+1]), "") {
			if changed[d.Field] {
				return false
			}
			changed[d.Field] = d.Field != "spec.ports" // several changes may edit the list of ports
		}
		rest := slices.Delete(slices.Clone(parts), i, i+1)
		if Compose(rest...).AppliesTo(s.manifest) && reflect.DeepEqual(whole, s.applyChanges(s.stored, rest)) {
			return false
		}
	}
	return writes.Write{Old: s.stored, Requested: whole}.Valid() && writes.Write{Old: s.stored, Requested: s.applyChanges(s.manifest, parts)}.Valid()
}

// allocatedValuePredicates test whether a Service has a cluster IP, a secondary cluster IP, and a health check node port.
var allocatedValuePredicates = []condition{hasClusterIP, allOf(hasClusterIP, isDualStack), hasHealthCheck}

// keepsAllocationsOf reports whether applying all parts preserves every cluster IP and node port that the lead change alone would give the
// Service. Otherwise the other parts could hide a bug in which the lead change loses an IP or port.
func (s *baseService) keepsAllocationsOf(lead *Change, parts []*Change) bool {
	alone, whole := s.applyChanges(s.stored, []*Change{lead}), s.applyChanges(s.stored, parts)
	if slices.ContainsFunc(allocatedValuePredicates, func(holds condition) bool { return holds(alone) && !holds(whole) }) {
		return false
	}
	return !hasNodePortType(alone) || hasNodePortType(whole) && allocatesNodePorts(whole) == allocatesNodePorts(alone) && len(whole.Spec.Ports) >= len(alone.Spec.Ports) &&
		reflect.DeepEqual(whole.Spec.Ports[:len(alone.Spec.Ports)], alone.Spec.Ports)
}

// pairAffectsAllocation reports whether change a followed by change b is a valid update that allocates or releases a cluster IP or node port, or reassigns a
// node port. The releases that follow the removal of the last finalizer do not count.
func (s *baseService) pairAffectsAllocation(a, b *Change) bool {
	if !s.areCompatible(a, b) {
		return false
	}
	before, after := s.stored, s.applyChanges(s.stored, []*Change{a, b})
	for _, holds := range allocatedValuePredicates {
		if holds(before) != holds(after) {
			return true
		}
	}
	blank := func(p corev1.ServicePort) bool { return p.NodePort == 0 }
	return allocatesNodePorts(after) && slices.ContainsFunc(after.Spec.Ports, blank) || !reflect.DeepEqual(nodePorts(before), nodePorts(after))
}

func nodePorts(s *corev1.Service) map[corev1.ServicePort]bool {
	all := map[corev1.ServicePort]bool{}
	for _, p := range s.Spec.Ports {
		if hasNodePortType(s) && p.NodePort != 0 {
			all[p] = true
		}
	}
	return all
}

type pairSearch struct {
	bases        []*baseService
	missingPairs map[changePair]bool // the pairs of changes that no write in rows covers yet
	rows         []composedRow
}

func newPairSearch() *pairSearch {
	search := &pairSearch{missingPairs: map[changePair]bool{}}
	for _, deleted := range []bool{false, true} {
		for _, k := range Kinds {
			if !k.Terminating {
				search.bases = append(search.bases, newBaseService(k, deleted))
			}
		}
	}
	for _, s := range search.bases {
		for p, affectsAllocation := range s.pairs {
			if affectsAllocation {
				search.missingPairs[p] = true
			}
		}
	}
	return search
}

// newlyCoveredPairs returns the missing pairs that a write covers. A write that removes the last finalizer covers only the pairs with that
// change, because the Service is deleted before the results of the other changes can be seen.
func (search *pairSearch) newlyCoveredPairs(s *baseService, parts []*Change) (pairs []changePair) {
	for i, a := range parts {
		for _, b := range parts[:i] {
			p := pairOf(a, b)
			// A pair that can run on a single-stack cluster counts as covered only by a write that can run there too.
			runsOnEveryCluster := !s.kind.DualStack && !Compose(parts...).DualStack || a.DualStack || b.DualStack || !search.runsOnSingleStack(p)
			if search.missingPairs[p] && s.pairs[p] && runsOnEveryCluster && s.terminating == slices.Contains(p[:], RemoveFinalizer) {
				pairs = append(pairs, p)
			}
		}
	}
	return pairs
}

func (search *pairSearch) runsOnSingleStack(p changePair) bool {
	return slices.ContainsFunc(search.bases, func(s *baseService) bool { return !s.kind.DualStack && s.pairs[p] })
}

// extend greedily adds the change that covers the most missing pairs, as long as the write stays compatible and allowed.
func (search *pairSearch) extend(s *baseService, parts []*Change, allowed func(parts []*Change) bool) []*Change {
	for len(parts) < maxChangesPerWrite {
		best, most := parts, len(search.newlyCoveredPairs(s, parts))
		for _, c := range Changes {
			if slices.Contains(parts, c) {
				continue
			}
			for at := len(parts); at >= 0; at-- {
				longer := slices.Insert(slices.Clone(parts), at, c)
				if n := len(search.newlyCoveredPairs(s, longer)); n > most && s.areCompatible(longer...) && allowed(longer) {
					best, most = longer, n
				}
			}
		}
		if len(best) == len(parts) {
			break
		}
		parts = best
	}
	return parts
}

func (search *pairSearch) add(s *baseService, verb Verb, lead *Change, parts []*Change) {
	for _, p := range search.newlyCoveredPairs(s, parts) {
		delete(search.missingPairs, p)
	}
	search.rows = append(search.rows, composedRow{kind: s.kind, terminating: s.terminating, verb: verb, leadChange: lead, parts: parts})
}

// extendSingleWrites adds more changes to the one-change writes of the plan. It skips those in FirstSlice, so that each change is still tested alone once.
func (search *pairSearch) extendSingleWrites(s *baseService) {
	for _, c := range Cases(s.kind, false) {
		if !c.Persists() || c.Change == Deletion || c.EveryRival || slices.Contains(FirstSlice(), c) {
			continue
		}
		parts := search.extend(s, []*Change{c.Change}, func(parts []*Change) bool {
			whole := Compose(parts...)
			return slices.Contains(whole.Verbs(), c.Verb) && (c.DualStack() || !whole.DualStack) && s.keepsAllocationsOf(c.Change, parts)
		})
		if len(parts) > 1 {
			search.add(s, c.Verb, c.Change, parts)
		}
	}
}

// addWrite adds a write that makes both changes of p. It picks the Service, and any further changes, that cover the most missing pairs.
func (search *pairSearch) addWrite(p changePair) {
	var best []*Change
	var bestBase *baseService
	for _, s := range search.bases {
		parts := p[:]
		if len(search.newlyCoveredPairs(s, parts)) == 0 {
			continue
		}
		if !s.areCompatible(parts...) {
			parts = []*Change{p[1], p[0]}
		}
		dualStack := s.kind.DualStack || Compose(parts...).DualStack
		parts = search.extend(s, parts, func(parts []*Change) bool { return dualStack || !Compose(parts...).DualStack })
		if bestBase == nil || len(search.newlyCoveredPairs(s, parts)) > len(search.newlyCoveredPairs(bestBase, best)) {
			best, bestBase = parts, s
		}
	}
	verbs := Compose(best...).Verbs()
	search.add(bestBase, verbs[len(search.rows)%len(verbs)], nil, best)
}

// SearchComposed returns the content of composed.tsv: multi-change writes that cover every compatible pair of changes that affects an IP or node port.
func SearchComposed() string {
	search := newPairSearch()
	for _, s := range search.bases {
		if !s.terminating {
			search.extendSingleWrites(s)
		}
	}
	for i, a := range Changes {
		for _, b := range Changes[:i] {
			if search.missingPairs[pairOf(a, b)] {
				search.addWrite(pairOf(a, b))
			}
		}
	}
	text := composedHeader
	for _, row := range search.rows {
		text += row.String() + "\n"
	}
	return text
}
