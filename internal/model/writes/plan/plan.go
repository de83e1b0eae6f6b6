// Package plan lists the writes that the generated API checks send: each change to each kind of Service, with each verb. A value is a
// cluster IP or node port, and a rival is another Service that requests it. Package writes has the expected results. Start at Cases.
package plan

import (
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
)

// Case is one test write: a Service of some Kind is created, and the Change is sent with the Verb.
type Case struct {
	Kind   *Kind
	Change *Change
	// Lead is set if this multi-change case replaces a case with a single change. It is that change, and one of the parts of Change.
	Lead     *Change
	Verb     Verb
	Obstacle Obstacle
	// Options creates the Service with non-default values in its optional fields. Static makes it request IPs and ports from the lower (static) bands.
	Options, Static bool
	// EveryRival makes competing Services request each cluster IP and node port in every possible way. Otherwise Turn selects one way.
	// That is a create, unless AnyRival lets it be an update at times.
	EveryRival, AnyRival bool
	// Turn is a counter that varies the cases. Taken modulo the number of choices, it selects the verb, the obstacle and the competing request.
	Turn int
}

// DualStack reports whether the case needs a dual-stack cluster.
func (c Case) DualStack() bool { return c.Kind.DualStack || c.Change.DualStack }

// Features returns the optional features that the case uses, other than dual-stack.
func (c Case) Features() (features []string) {
	use := func(feature string, used bool) {
		if used && spec.IsOptional(feature) && feature != spec.FeatureDualStack && !slices.Contains(features, feature) {
			features = append(features, feature)
		}
	}
	manifest := c.Kind.Manifest(Placeholders())
	for _, s := range []*corev1.Service{manifest, c.Change.Of(manifest, PlaceholdersFor(manifest))} {
		use(spec.FeatureExternalName, isExternalName(s))
		use(spec.FeatureHeadlessService, isHeadless(s))
		use(spec.FeatureNodePort, hasNodePortType(s) || lastPort(s).NodePort != 0 || c.Obstacle == PortInUse)
		use(spec.FeatureLoadBalancer, isLoadBalancer(s))
		use(spec.FeatureHealthCheckNodePort, hasHealthCheck(s))
		use(spec.FeatureExternalIPs, hasExternalIPs(s))
		use(spec.FeatureSessionAffinity, s.Spec.SessionAffinity == corev1.ServiceAffinityClientIP)
		use(spec.FeatureSCTP, lastPort(s).Protocol == corev1.ProtocolSCTP)
	}
	for _, part := range c.Change.Parts() {
		use(spec.Default().Get(part.Needs[0]).Feature, part.Field != "")
	}
	use(spec.FeatureServerSideApply, c.Verb == Apply)
	use(spec.FeatureDryRun, c.Obstacle == DryRun)
	return features
}

// Persists reports whether a correct server stores the write.
func (c Case) Persists() bool { return c.Obstacle == None && !c.Change.Invalid }

// GainsAddress reports whether the case is an update that allocates a cluster IP.
func (c Case) GainsAddress() bool {
	before := c.Kind.Manifest(Placeholders())
	after := c.Change.Of(before, PlaceholdersFor(before))
	return c.Persists() && c.Verb != Create && hasClusterIP(after) && (!hasClusterIP(before) || isDualStack(after) && !isDualStack(before))
}

// applicableCases returns a case, without a verb, for each change that applies to k. Turn, which later selects the verb, depends on the positions of the kind
// and the change, and not on the random seed, so that a list of known failures holds for every seed.
func applicableCases(k *Kind, changes []*Change) (cases []Case) {
	manifest := k.Manifest(Placeholders())
	for _, change := range changes {
		if change.AppliesTo(manifest) {
			cases = append(cases, Case{Kind: k, Change: change, Options: true, Turn: slices.Index(Kinds, k) + len(cases)})
		}
	}
	return cases
}

func (c Case) withObstacle(o Obstacle, verbs ...Verb) Case {
	c.Verb, c.Obstacle = verbs[c.Turn%len(verbs)], o
	return c
}

// Cases returns the cases for the valid changes of k. Each entry of Changes is sent as a dry run with every verb, as a real write with one verb (or all, if
// persistAll is set), and with obstacles, such as a stale resourceVersion, that keep it from being stored.
func Cases(k *Kind, persistAll bool) (cases []Case) {
	manifest := k.Manifest(Placeholders())
	for _, c := range applicableCases(k, Changes) {
		verbs := c.Change.Verbs()
		for _, verb := range verbs {
			cases = append(cases, c.withObstacle(DryRun, verb))
			if first := verb == c.withObstacle(None, verbs...).Verb; first || persistAll || c.Change == Deletion {
				persisted := c.withObstacle(None, verb)
				persisted.Options, persisted.EveryRival = false, first && c.Change == AddLabel && slices.Contains(kindsWithAllCompetingRequests, k)
				cases = append(cases, persisted)
			}
		}
		if c.Change == Deletion {
			cases = append(cases, c.withObstacle(StaleVersion, Delete))
			continue
		}
		if c.Change == RemoveFinalizer { // also send it as a status patch, because the status subresource can change metadata
			cases = append(cases, c.withObstacle(None, StatusPatch))
		}
		// kube-apiserver allocates before it validates, so InvalidField and PortInUse make it roll back an allocation.
		cases = append(cases, c.withObstacle(InvalidField, nonMergingVerbs...))
		if hasNodePortType(c.Change.Of(manifest, PlaceholdersFor(manifest))) {
			cases = append(cases, c.withObstacle(PortInUse, Update, MergePatch))
		}
		if early := []Obstacle{StaleVersion, WrongUID, StatusOnly}; c.Change != RemoveFinalizer && c.Change != AddLabel { // StatusOnly cannot block these two changes, because a status update can change metadata
			cases = append(cases, c.withObstacle(early[c.Turn%len(early)], MergePatch, Update))
		}
	}
	for _, c := range applicableCases(k, []*Change{requestAllValuesChange}) {
		cases = append(cases, c.withObstacle(InvalidField, Create), c.withObstacle(PortInUse, Create), c.withObstacle(DryRun, Create))
	}
	for _, c := range applicableCases(k, optionChanges) {
		cases = append(cases, c.withObstacle(DryRun, UpdateVerbs...))
	}
	return cases
}

// InvalidCases returns the requests for a kind that must be rejected, each as a create and as an update where both make sense.
func InvalidCases(k *Kind) (cases []Case) {
	for o, changes := range [][]*Change{None: invalidAllocationChanges, DryRun: invalidValueChanges} {
		for _, c := range applicableCases(k, changes) {
			verbs := c.Change.Verbs()
			if verbs[0] == Create {
				cases, verbs = append(cases, c.withObstacle(Obstacle(o), Create)), verbs[1:]
			}
			if len(verbs) > 0 {
				cases = append(cases, c.withObstacle(Obstacle(o), verbs...))
			}
		}
	}
	return cases
}

// FirstSlice returns the cases that a run sends first: one real write of each entry of Changes, and each invalid change once as a create and once as an update,
// where those apply. The cases rotate through the kinds of Service.
var FirstSlice = sync.OnceValue(func() (slice []Case) {
	var groups [][]Case
	for _, k := range Kinds {
		for _, c := range slices.Concat(Cases(k, false), InvalidCases(k)) {
			i := slices.IndexFunc(groups, func(g []Case) bool { return g[0].Change == c.Change && (g[0].Verb == Create) == (c.Verb == Create) })
			switch {
			case !c.Persists() && !c.Change.Invalid:
			case i < 0:
				groups = append(groups, []Case{c})
			default:
				groups[i] = append(groups[i], c)
			}
		}
	}
	for i, g := range groups {
		slice = append(slice, g[i%len(g)])
	}
	return slice
})

// Validations returns the requirements that InvalidCases test.
func Validations() (all []spec.ID) {
	for _, c := range slices.Concat(invalidValueChanges, invalidAllocationChanges) {
		all = append(all, c.Needs...)
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// WithoutDryRuns turns dry runs into real writes, keeping only one verb where a change has a dry run for each. It drops those of requestAllValuesChange.
func WithoutDryRuns(cases []Case) (kept []Case) {
	for _, c := range cases {
		verbs := c.Change.Verbs()
		if c.Obstacle == DryRun && c.Change != requestAllValuesChange && (c.Change.Field != "" || c.Verb == verbs[(c.Turn+1)%len(verbs)]) {
			c.Obstacle = None
		}
		if c.Obstacle != DryRun {
			kept = append(kept, c)
		}
	}
	return kept
}

// kindsWithAllCompetingRequests are the kinds of Service whose IPs and ports other Services request in every possible way (Case.EveryRival). Together they cover
// each type of cluster IP and node port, and a terminating Service.
var kindsWithAllCompetingRequests = []*Kind{ClusterIP, HealthCheck, Terminating, DualStack}

// verbsByObstacle lists the verbs with which to test each obstacle (a reason why a valid write is not stored), except for DryRun and ValueInUse.
var verbsByObstacle = [][]Verb{
	InvalidField: {MergePatch, Update, Apply}, PortInUse: {MergePatch, Update, Apply}, StaleVersion: {MergePatch, Update},
	WrongUID: {MergePatch}, StatusOnly: {MergePatch}, OtherManager: {Apply},
}

// Unpersisted returns cases that send a change so that it must not be stored: as a dry run, and with each obstacle and verb of verbsByObstacle.
func Unpersisted(k *Kind, change *Change) (cases []Case) {
	for o, verbs := range verbsByObstacle {
		for _, v := range verbs {
			cases = append(cases, Case{Kind: k, Change: change, Verb: v, Obstacle: Obstacle(o)})
		}
	}
	return append(cases, Case{Kind: k, Change: change, Verb: MergePatch, Obstacle: DryRun})
}
