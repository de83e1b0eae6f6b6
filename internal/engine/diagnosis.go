package engine

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/histories"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// A check starts no further round of shrinking after shrinkEach for one finding, or shrinkAll for all of them.
const (
	shrinkEach = 90 * time.Second
	shrinkAll  = 6 * time.Minute
)

// triesAlone is how often a reduced scenario must pass on its own before its settings are ruled out as the cause. Some
// bugs depend on the order of generated names, and show only every other time.
const triesAlone = 6

// cause is a diagnosed finding, with the requirement and the phase that it had before it was reduced.
type cause struct {
	finding
	symptom spec.ID
	foundIn int
	known   bool
	// original is set in a history. It is the finding as it was found.
	original *finding
}

// sameStep reports whether f failed after the same step of the same history. A step that a proxy gets wrong usually shows on
// several addresses, and on the Services that share them.
func (c *cause) sameStep(f *finding) bool {
	o := c.original
	return o != nil && o.placement == f.placement && len(o.scenario.States) == len(f.scenario.States)
}

// diagnose shrinks one finding for each requirement, MUSTs first. The smaller scenario often names another one.
// updated is the requirement of the field that the scenarios update, if there is one.
func (st *Stage) diagnose(ctx context.Context, all []finding, updated spec.ID) (diagnosed []check.Finding) {
	ginkgo.GinkgoHelper()
	each, deadline := check.Bounded(st.net.Patiently(shrinkEach)), time.Now().Add(shrinkAll)
	if st.net.Simulated() {
		each = shrinkAll // nothing waits there, and the result should not depend on the load
	}
	// A plain Service that fails only in the secondary IP family says nothing about the primary one.
	if rest := slices.DeleteFunc(slices.Clone(all), func(f finding) bool { return f.control && lastProbe(f.scenario).Family == 6 }); len(rest) > 0 && len(rest) < len(all) {
		all, st.families = rest, "4"
	}
	if i := slices.IndexFunc(all, func(f finding) bool { return f.control }); i >= 0 {
		all, each = all[i:i+1], 0                               // a plain Service fails, which explains the rest
		if all[0].requirement == spec.ProxyClusterIPReachable { // which has its own checks, and which these build on
			all[0].requirement = st.plain
		}
		if lastProbe(all[0].scenario).Family == 6 {
			all[0].requirement = spec.ProxyDualStackAddresses
		}
	}
	st.derived, st.timesSessions = true, false // shrinking does not wait for timeouts
	if st.env.AwaitIngress != nil {
		each = 0 // each attempt would provision a load balancer
	}
	if each > 0 {
		all = st.withoutForcedBackends(ctx, all, deadline)
	}
	detour := func(f *finding) int {
		if st.ofHistories && f.requirement == st.subject { // the history was written for it
			return -1
		}
		return f.detour()
	}
	slices.SortStableFunc(all, func(a, b finding) int {
		return cmp.Or(b.weight()-a.weight(), a.phase()-b.phase(), detour(&a)-detour(&b))
	})
	// A reported failure stands in for others that it probably causes, and keeps their facts. It never does for one of a higher
	// level. A known deviation does only for those that it describes, because the run would then pass.
	var causes []cause
	var expected []check.Finding
	standIn := func(among []check.Finding, id spec.ID, f *finding) bool {
		i := slices.IndexFunc(among, func(d check.Finding) bool { return d.Requirement == id })
		if i >= 0 {
			c := &among[i].Observations[0]
			c.Similar = bug.Add(c.Similar, f.seen.Facts)
		}
		return i >= 0
	}
	explained := func(f *finding, by func(cause) bool) bool {
		i := slices.IndexFunc(causes, func(c cause) bool {
			if c.known {
				return c.weight() >= f.weight() && !f.known() && check.KnownBug(c.requirement, f.seen.Facts)
			}
			return c.weight() >= f.weight() && by(c)
		})
		if i >= 0 && !standIn(diagnosed, causes[i].requirement, f) {
			standIn(expected, causes[i].requirement, f)
		}
		return i >= 0
	}
	report := func(f finding, known bool) {
		into := &diagnosed
		if known {
			into = &expected
		}
		if !check.KnownInAnyForm(f.requirement) && standIn(*into, f.requirement, &f) { // a symptom is compared with every case
			return
		}
		probe := fmt.Sprintf("# then connect %s", lastProbe(f.scenario))
		d := check.Finding{
			Requirement: f.requirement, Message: f.table, Uses: featuresOf(f.scenario), Commands: append(st.env.Commands(0, f.scenario), probe),
			Observations: []verdict.Case{f.seen},
		}
		if !slices.ContainsFunc(*into, func(d check.Finding) bool { return d.Requirement == f.requirement }) { // the report has one context for each
			d.Context = st.contextOf(&f, all)
			d.Context.Commands = d.Commands
		}
		*into = append(*into, d)
	}
	for _, f := range all {
		known := f.known()
		symptom, phase := f.requirement, f.phase()
		alike := func(c cause) bool { return c.symptom == symptom }
		if explained(&f, func(c cause) bool { return alike(c) && !known || c.foundIn < phase || c.sameStep(&f) }) {
			continue
		}
		found, reduced := f, false
		if each > 0 && !known && st.repeated(&f) == "" && f.requirement != spec.ProxyAffinityTimeout && f.requirement != spec.ProxyAffinityTimeoutDefault { // each attempt would wait for dozens of timeouts
			f = st.shrink(ctx, f, updated, time.Now().Add(min(each, time.Until(deadline))))
			reduced = !f.unreduced
		}
		if f.repeats {
			causes = append(causes, cause{finding: f, symptom: symptom, foundIn: phase})
			report(f, false)
			continue
		}
		if id := st.repeated(&found); id != "" && !reduced { // it may have had a shorter wait, so it must name no other requirement
			f = found
			f.requirement, f.unreduced = id, true
			f.note("the scenario was not reduced, because this requirement has already failed")
			causes = append(causes, cause{finding: f, foundIn: phase})
			report(f, false)
			continue
		}
		if f.passesAlone && explained(&f, func(cause) bool { return true }) {
			causes = append(causes, cause{finding: f, symptom: symptom, foundIn: phase})
			check.Record("not reproducible on its own: "+string(f.requirement), "%s", f.table)
			continue
		}
		if f.requirement == spec.ProxyEndpointRemoved && !removesEndpoint(f.scenario) { // the pod that answered never was an endpoint
			f.requirement = spec.ProxyEqualPortsSeparate
		}
		id := oracle.OutsideCore(lastProbe(f.scenario), f.requirement)
		f.requirement = cmp.Or(id, f.requirement)
		known = f.known()
		if i := slices.IndexFunc(causes, alike); i >= 0 && (f.unreduced || f.passesAlone) && id != "" && !known {
			check.Record("failed probe of "+string(id), "%s", f.table)
			check.Inconclusive(id, fmt.Sprintf("a probe failed, and the check cannot tell whether the failure of %s explains it", causes[i].requirement))
			continue
		}
		if causes = append(causes, cause{finding: f, symptom: symptom, foundIn: phase, known: known}); st.ofHistories {
			causes[len(causes)-1].original = &found
		}
		if id == "" {
			check.Record("only an external IP deviates from "+string(f.requirement), "%s", f.table)
			continue
		}
		if reduced && !known {
			st.shareTrigger(&f)
		}
		if report(f, known); !known && found.seen.Facts != f.seen.Facts { // shrinking may have changed how it fails
			standIn(diagnosed, f.requirement, &found)
		}
	}
	check.Record("failed probes", "%d", len(all))
	return append(diagnosed, expected...)
}

// removesEndpoint reports whether the Service of the last probe ever had an endpoint that it lacks in the end.
func removesEndpoint(s scenario.Scenario) bool {
	id := lastProbe(s).Service
	listed := func(state scenario.State) (pods oracle.Set) {
		for _, l := range state.Slices {
			for _, e := range l.Endpoints {
				if l.Service == id {
					pods |= 1 << e.Pod
				}
			}
		}
		return pods
	}
	kept := listed(s.States[len(s.States)-1])
	return slices.ContainsFunc(s.States[:len(s.States)-1], func(state scenario.State) bool {
		v := state.Service(id)
		return listed(state)&^kept != 0 || v != nil && v.Selector != ""
	})
}

// known reports whether a finding would be reported, as it is, as a known deviation of the implementation.
func (f *finding) known() bool {
	id := oracle.OutsideCore(lastProbe(f.scenario), f.requirement)
	return check.KnownInAnyForm(id) || check.KnownBug(id, f.seen.Facts)
}

// lacksEndpoints reports whether the proxy acted as if the Service had none: nothing answered, or the health check said so.
func (f *finding) lacksEndpoints() bool {
	return f.seen.Facts.Observed == bug.NoAnswer || f.seen.Facts.Observed == bug.Status(http.StatusServiceUnavailable)
}

func (f *finding) weight() int {
	return slices.Index([]spec.Level{spec.May, spec.Should, spec.Must}, spec.Default().Get(f.requirement).Level)
}

// detour is above 0 for a failure on an optional kind of address. Another failure of the same requirement says more
// about the cause.
func (f *finding) detour() int {
	switch to := lastProbe(f.scenario).To; {
	case to == scenario.ToExternal:
		return 2
	case to != scenario.ToClusterIP && oracle.AboutLifecycle(f.requirement):
		return 1
	}
	return 0
}

func lastProbe(s scenario.Scenario) scenario.Probe { return s.States[len(s.States)-1].Probes[0] }

// shrink observes without controls, so it keeps the level of the requirement. If a smaller scenario breaks one of a
// higher level, a full test has to confirm that.
func (st *Stage) shrink(ctx context.Context, f finding, updated spec.ID, deadline time.Time) finding {
	ginkgo.GinkgoHelper()
	if f = st.withoutTriggers(ctx, f); f.repeats {
		return f
	}
	minimal, found := true, f
	var graver *finding
	var passing []scenario.Scenario // since the scenario last got smaller
	try := func(candidates []scenario.Scenario) (results []*finding) {
		if minimal = graver == nil && time.Now().Before(deadline) && st.repeated(&found) == ""; !minimal {
			return nil
		}
		batch := st.attempt(ctx, candidates, func(what string, trials []trial) (observations []check.Observation) {
			for range 2 { // controllers may need the second turn
				minimal = minimal && st.sync(ctx)
				if observations = st.net.Glance(ctx, what, casesOf(trials)...); !slices.ContainsFunc(observations, hasFailed) {
					break
				}
			}
			return observations
		})
		if !minimal {
			return nil
		}
		for _, m := range batch {
			var result *finding
			if m.failedLast() {
				switch g := &m.findings[0]; {
				case oracle.AboutLifecycle(f.requirement) && !oracle.AboutLifecycle(g.requirement) && len(m.States) > 1: // another failure
				case g.known() && g.unanswered != f.unanswered: // another failure, which would excuse this one
				case g.seen.Facts.Observed == bug.NoAnswer && !f.lacksEndpoints(): // another failure, or a proxy that is still catching up
				case g.weight() == f.weight():
					result = g
				case g.weight() > f.weight():
					graver = cmp.Or(graver, g)
				}
			}
			if results = append(results, result); len(m.findings) == 0 && !m.rejected {
				passing = append(passing, m.Scenario)
			}
		}
		if slices.ContainsFunc(results, func(f *finding) bool { return f != nil }) {
			passing = nil
		}
		return results
	}
	_, f = scenario.Shrink(f.scenario, f, max(1, st.width()/st.copies), st.admit, try)
	f.passing = passing
	if graver != nil {
		started := time.Now()
		if confirmed := st.test(ctx, []scenario.Scenario{graver.scenario}, true); len(confirmed) == 1 && confirmed[0].requirement == graver.requirement && !confirmed[0].control {
			return st.shrink(ctx, confirmed[0], updated, deadline.Add(time.Since(started)))
		}
	}
	// Its settings explain the failure only if they suffice for it.
	deadline, minimal = time.Now().Add(shrinkEach), minimal && !st.takesMinutes(f.scenario)
	for passes := 1; minimal && graver == nil && st.sync(ctx); passes++ { // the sync settles the last deletions
		if alone := try([]scenario.Scenario{f.scenario}); len(alone) == 0 || alone[0] != nil {
			break
		}
		if passes == triesAlone {
			return st.blameAddress(f)
		}
	}
	if f.unreduced = !minimal; f.unreduced {
		f.note("the scenario was not fully reduced, so the cause may be another of its settings")
	}
	narrow := oracle.Narrow
	if st.ofHistories {
		narrow = histories.Narrow
	} else if st.together {
		narrow = oracle.NarrowInPlan
	}
	if narrower := narrow(f.scenario, f.requirement, updated, minimal); st.supports(narrower) && st.net.CanTest(narrower) {
		f.requirement = narrower
	}
	return f
}

// attempt runs scenarios side by side, as far as they have the same waits and events of the node. For each, it returns a copy that failed
// in the last state, or else the first.
func (st *Stage) attempt(ctx context.Context, all []scenario.Scenario, observe func(string, []trial) []check.Observation) (tried []*member) {
	ginkgo.GinkgoHelper()
	var members []*member
	var batches [][]*member
	for i := range len(all) * st.copies {
		m := st.member(all[i/st.copies], false)
		k := slices.IndexFunc(batches, func(batch []*member) bool {
			return batch[0].Idles() == m.Idles() && (st.env.Node == nil || batch[0].SameNodeEvents(m.Scenario))
		})
		if members = append(members, m); k < 0 {
			k, batches = len(batches), append(batches, nil)
		}
		batches[k] = append(batches[k], m)
	}
	for _, batch := range batches {
		st.play(ctx, batch, false, observe)
	}
	for copies := range slices.Chunk(members, st.copies) {
		tried = append(tried, copies[max(0, slices.IndexFunc(copies, (*member).failedLast))])
	}
	return tried
}

func (m *member) failedLast() bool {
	return len(m.findings) > 0 && len(m.findings[0].scenario.States) == len(m.States)
}

// blameAddress marks a finding whose scenario passes on its own. An unanswered probe then counts against its kind of
// address, unless that would change the level or the address was handed over.
func (st *Stage) blameAddress(f finding) finding {
	f.passesAlone, f.passing = true, nil
	f.note("the scenario passes on its own, so the cause is timing, or another Service that was created or deleted")
	general := f
	general.requirement = oracle.Reachable(lastProbe(f.scenario))
	if f.unanswered && f.requirement != spec.ProxyServiceRemoved && general.weight() == f.weight() && st.supports(general.requirement) {
		return general
	}
	return f
}

// admit reports whether a smaller scenario is worth trying. Removing a field can itself be a special case, such as an
// unset condition or a port name that no longer matches, and would find another failure.
func (st *Stage) admit(current, smaller scenario.Scenario) bool {
	expect := func(s scenario.Scenario) (oracle.Outcome, bool) {
		last := len(s.States) - 1
		return st.cluster.Expect(s, last, s.States[last].Probes[0])
	}
	before, _ := expect(current)
	after, specified := expect(smaller)
	special := after.Premise != before.Premise && (after.Premise == spec.ProxyReadyUnsetUsed || after.Premise == spec.ProxyConditionUnset) ||
		before.Backends != 0 && after.Backends == 0 || hasUnnumberedPort(smaller) && !hasUnnumberedPort(current) ||
		slices.Contains(after.Requirements(), spec.ProxyEndpointPortNameMatched) && !slices.Contains(before.Requirements(), spec.ProxyEndpointPortNameMatched)
	if lastProbe(smaller).To == scenario.ToNodePort && !st.supports(spec.ProxyNodePortReachable) || st.copies > 1 && !histories.Shorter(smaller, current) {
		return false
	}
	return specified && !special && !st.takesMinutes(smaller) && st.supports(after.Requirements()...)
}

func (st *Stage) takesMinutes(s scenario.Scenario) bool { return s.Idles() && !st.net.Simulated() }

// hasUnnumberedPort reports whether an EndpointSlice has a port without a number. That crashes some proxies, so it is
// no simplification.
func hasUnnumberedPort(s scenario.Scenario) bool {
	for _, state := range s.States {
		for _, l := range state.Slices {
			if slices.ContainsFunc(l.Ports, func(p scenario.SlicePort) bool { return p.Number == 0 }) {
				return true
			}
		}
	}
	return false
}

// sync waits until a new, plain Service works on every node, and reports whether it did.
func (st *Stage) sync(ctx context.Context) bool {
	ginkgo.GinkgoHelper()
	control := st.member(coverage.PlainIn(st.families, false), true)
	st.play(ctx, []*member{control}, false, func(_ string, trials []trial) []check.Observation {
		return st.net.Await(ctx, "another Service is created", check.ConvergenceBound, casesOf(trials)...)
	})
	return !control.stopped && !control.rejected
}

// featuresOf lists the optional features that a scenario uses.
func featuresOf(s scenario.Scenario) (features []string) {
	for _, state := range s.States {
		for _, p := range state.Probes {
			switch p.To {
			case scenario.ToHealth:
				features = append(features, spec.FeatureHealthCheckNodePort)
			case scenario.ToNodePort: // of a LoadBalancer Service, too
				features = append(features, spec.FeatureNodePort)
			default:
			}
		}
		for _, v := range state.Services {
			for feature, used := range map[string]bool{
				spec.FeatureNodePort: v.Type == corev1.ServiceTypeNodePort, spec.FeatureLoadBalancer: v.IsLoadBalancer(),
				spec.FeatureExternalIPs: len(v.External) > 0, spec.FeatureSourceRanges: len(v.Sources) > 0,
				spec.FeatureSessionAffinity: v.Affinity, spec.FeatureTrafficDistribution: v.Distribution != "",
				spec.FeatureDualStack: v.Families != "4", spec.FeatureEndpointControllers: v.Selector != "",
				spec.FeatureUDP: slices.ContainsFunc(v.Ports, func(p scenario.Port) bool { return p.Protocol == corev1.ProtocolUDP }),
			} {
				if used {
					features = append(features, feature)
				}
			}
		}
	}
	slices.Sort(features)
	return slices.Compact(features)
}
