package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/novelty"
)

// HistoryServices is how many Services exist at a time in a history, which is a random sequence of writes.
const HistoryServices = 3

// Source is where the cluster IPs and node ports that a step requests come from.
type Source int

// These are the possible sources. A step falls back to FreshValues (unused IPs and ports) if its source has no IP or port to offer.
const (
	FreshValues Source = iota
	// ReleasedValues were held by a Service earlier in the history.
	ReleasedValues
	// HeldValues belong to another Service of the history, so the request must be rejected.
	HeldValues
)

// Step is one write of a history. If it has a Kind, it creates a Service of that kind, and otherwise it changes the existing Service.
// A step that does not apply to the current state of its Service is skipped, so shrinking can remove any steps from a history.
type Step struct {
	Case
	Service int // an index below HistoryServices
	Source  Source
}

var addFinalizerChange = newChange("add a finalizer", ids(spec.APIFinalizerHolds), not(hasFinalizer), addFinalizer) // a deletion then leaves the Service terminating

// KindOf returns a Kind whose manifest is the stored Service without the cluster IPs and node ports that the server allocated.
func KindOf(stored *corev1.Service) *Kind {
	return &Kind{Name: "Service " + stored.Name, Terminating: stored.DeletionTimestamp != nil, edits: []edit{func(s *corev1.Service, _ *Env) {
		from := stored.DeepCopy()
		s.Name, s.Labels, s.Finalizers, s.Spec = from.Name, from.Labels, from.Finalizers, from.Spec
		s.Spec.ClusterIPs, s.Spec.HealthCheckNodePort = nil, 0
		if !isHeadless(s) {
			s.Spec.ClusterIP = ""
		}
		if allocatesNodePorts(s) && !hasDuplicatePortNumber(s) {
			removeNodePorts(s, nil)
		}
	}}}
}

func pickRandom[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// Drawn holds the invalid requests that a search has drawn. There are hundreds, and many apply to few Services, so chance alone would be slow to find all.
type Drawn map[request]bool

type request struct {
	change   *Change
	isCreate bool
}

// Add records a step, whether or not it can be sent.
func (d Drawn) Add(s Step) {
	if slices.Contains(unstoredChanges, s.Change) {
		d[request{s.Change, s.Verb == Create}] = true
	}
}

// RandomStep draws a step from the same tables as the fixed plan. An entry of services is nil if that Service does not exist.
func RandomStep(r *rand.Rand, services [HistoryServices]*corev1.Service, drawn Drawn) Step {
	step := Step{Service: r.IntN(HistoryServices), Source: pickRandom(r, FreshValues, ReleasedValues, ReleasedValues, HeldValues)}
	stored := services[step.Service]
	switch roll := r.IntN(12); {
	case stored == nil:
		step.Case = Case{Kind: pickRandom(r, historyKinds...), Change: AddLabel, Verb: pickRandom(r, Update, Apply), Options: roll < 4}
		if roll%4 == 0 && !step.Kind.Terminating {
			step.Kind = step.Kind.terminating()
		}
	case roll == 0:
		step.Case = pickRandom(r, Case{Verb: Delete}, Case{Verb: DeleteCollection}, Case{Verb: Delete, Obstacle: pickRandom(r, DryRun, StaleVersion)})
		step.Change = Deletion
	case roll <= 4:
		step.Case = randomUnstoredCase(r, KindOf(stored), drawn)
	default:
		step.Change = randomChange(r, KindOf(stored))
		step.Verb, step.Obstacle = randomVerb(r, step.Change)
	}
	step.Turn, step.AnyRival = r.IntN(1<<16), true
	return step
}

var unstoredChanges = slices.Concat(invalidValueChanges, invalidAllocationChanges, invalidEdgeChanges, dryRunChanges,
	invalidTextChanges, invalidFieldValueChanges)

// drawsForNewRequest is how often randomUnstoredCase draws before it settles for a request that the search has drawn before.
const drawsForNewRequest = 1000

// randomUnstoredCase returns a request that must be rejected, or one of dryRunChanges: an update of a Service of kind k, or the creation of another like it.
func randomUnstoredCase(r *rand.Rand, k *Kind, drawn Drawn) (c Case) {
	manifest := k.Manifest(Placeholders())
	for i := 0; c.Change == nil || i < drawsForNewRequest && drawn[request{c.Change, c.Verb == Create}] || !c.Change.AppliesTo(manifest); i++ {
		c.Change = pickRandom(r, unstoredChanges...)
		c.Verb = pickRandom(r, c.Change.Verbs()...)
	}
	if slices.Contains(invalidValueChanges, c.Change) {
		c.Obstacle = pickRandom(r, None, None, None, DryRun)
	} else if slices.Contains(dryRunChanges, c.Change) {
		c.Obstacle = DryRun
	}
	return c
}

// Describe returns what the step does, and what matters about the Service that it is sent to, which is nil for a create.
func (s Step) Describe(stored *corev1.Service) novelty.Case {
	saved := s.saved()
	c := novelty.Case{Actions: saved.Changes, Values: []string{string(s.Verb), "obstacle " + saved.Obstacle, "values " + saved.Values}}
	if stored == nil {
		c.Actions = []string{fmt.Sprint(saved.Create, saved.Terminating, saved.Options)}
		return c
	}
	spec := &stored.Spec
	c.Values = append(c.Values, saved.Changes[1:]...)
	c.Values = append(c.Values, fmt.Sprint(spec.Type, isHeadless(stored), spec.ExternalTrafficPolicy, allocatesNodePorts(stored)), fmt.Sprint(spec.IPFamilies, isDualStack(stored)),
		fmt.Sprint("ports ", min(3, len(spec.Ports)), hasDuplicatePortNumber(stored)), fmt.Sprint("finalizer ", hasFinalizer(stored), stored.DeletionTimestamp != nil),
		string(spec.SessionAffinity), fmt.Sprint("selector ", hasSelector(stored)), fmt.Sprint("externalIPs ", hasExternalIPs(stored)))
	return c
}

// HistoryRequirements returns the requirements behind the kinds of Service and the changes of histories.
func HistoryRequirements() (all []spec.ID) {
	for _, c := range historyChanges {
		all = append(all, c.Needs...)
	}
	for _, k := range historyKinds {
		all = append(all, k.Needs...)
	}
	return all
}

// validChangeTables has each table as often as it is to be drawn from.
var validChangeTables = append(slices.Repeat([][]*Change{Changes}, 6),
	Options, optionChanges, append([]*Change{addFinalizerChange}, validEdgeChanges...), validTextChanges, validFieldValueChanges)

// randomChange combines up to maxChangesPerWrite random changes that apply to a Service of kind k.
func randomChange(r *rand.Rand, k *Kind) *Change {
	manifest := k.Manifest(Placeholders())
	var parts []*Change
	if hasFinalizer(manifest) && r.IntN(3) == 0 {
		parts = append(parts, RemoveFinalizer)
	}
	for n := 1 + r.IntN(maxChangesPerWrite); len(parts) < n; {
		part := pickRandom(r, pickRandom(r, validChangeTables...)...)
		if part == Deletion || slices.Contains(parts, part) || part == addFinalizerChange && k.Terminating { // a terminating Service cannot gain a finalizer
			continue
		}
		if longer := Compose(append(slices.Clip(parts), part)...); longer.AppliesTo(manifest) {
			parts = longer.Parts()
		}
	}
	return Compose(parts...)
}

// randomVerb returns a verb that can express c. In up to a third of the calls, it also returns an obstacle that keeps the write from being stored.
func randomVerb(r *rand.Rand, c *Change) (Verb, Obstacle) {
	verbs, obstacles := c.Verbs(), []Obstacle{DryRun, DryRun, InvalidField, PortInUse, StaleVersion, WrongUID, OtherManager}
	if c.Includes(RemoveFinalizer) || c.Includes(addFinalizerChange) { // an apply removes only a finalizer that its manager has applied
		verbs = slices.DeleteFunc(slices.Clone(verbs), func(v Verb) bool { return v == Apply })
	} else if !c.Includes(AddLabel) { // a write to /status (StatusOnly) would store a new label, because it can change metadata
		obstacles = append(obstacles, StatusOnly)
	}
	if r.IntN(3) == 0 {
		obstacle := pickRandom(r, obstacles...)
		if verb := pickRandom(r, verbs...); obstacle == DryRun || slices.Contains(verbsByObstacle[obstacle], verb) {
			return verb, obstacle
		}
	}
	return pickRandom(r, verbs...), None
}

// Simpler returns the steps that differ from s in one way that makes a failure easier to read.
func (s Step) Simpler() (simpler []Step) {
	for _, c := range s.Case.Simpler() {
		simpler = append(simpler, Step{Case: c, Service: s.Service, Source: s.Source})
	}
	if s.Kind == nil {
		if s.Source != FreshValues {
			simpler = append(simpler, Step{Case: s.Case, Service: s.Service})
		}
		return simpler
	}
	plain := s
	plain.Verb, plain.Kind = Update, NodePort
	if s.Kind.Terminating {
		plain.Kind = Terminating
	}
	if plain != s {
		simpler = append(simpler, plain)
	}
	return simpler
}
