package engine

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/naming"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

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

// losesSessionsAnyway reports whether f is a client that moved when endpoints changed, and c one that moved without such a change.
func (c *cause) losesSessionsAnyway(f *finding) bool {
	return c.byChance && c.symptom == spec.ProxyAffinityClientIP && f.requirement == spec.ProxyAffinityBackendAdded
}

// diagnose shrinks one finding for each requirement, MUSTs first. The smaller scenario often names another one.
func (st *Stage) diagnose(ctx context.Context, all []finding) (diagnosed []check.Finding) {
	ginkgo.GinkgoHelper()
	each, deadline := check.Bounded(st.net.Patiently(shrinkEach)), st.now().Add(shrinkAll)
	if st.net.Simulated() {
		each = shrinkAll // nothing waits there, and the result should not depend on the load
	}
	if all = st.withoutEffectsOfControls(ctx, all); slices.ContainsFunc(all, st.breaksSync) {
		each = 0 // shrinking waits for plain Services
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
			return c.weight() >= f.weight() && !f.control && by(c)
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
	for done, f := range all {
		check.Progress(done, len(all), "failures diagnosed")
		known := f.known()
		symptom, phase := f.requirement, f.phase()
		alike := func(c cause) bool { return c.symptom == symptom }
		if explained(&f, func(c cause) bool {
			return (alike(c) || c.losesSessionsAnyway(&f)) && !known || c.foundIn < phase || c.sameStep(&f)
		}) {
			continue
		}
		found := f
		if each > 0 && !known && !f.control && st.repeated(&f) == "" && f.requirement != spec.ProxyAffinityTimeout && f.requirement != spec.ProxyAffinityTimeoutDefault { // each attempt would wait for dozens of timeouts
			f = st.shrink(ctx, f, st.now().Add(min(each, deadline.Sub(st.now()))))
		}
		reduced := f.reduction == naming.Minimal || f.reduction == naming.PassesAlone
		if id := st.repeated(&found); id != "" && !reduced && f.repeats == "" { // it may have had a shorter wait, so it must name no other requirement
			f, symptom = found, ""
			f.repeats = id
			f.note("the scenario was not reduced, because this requirement has already failed")
		}
		f, counts := st.named(f)
		if f.repeats != "" {
			causes = append(causes, cause{finding: f, symptom: symptom, foundIn: phase})
			if f.repeats == f.requirement || !standIn(diagnosed, f.repeats, &f) { // a MUST of this check stands in for a SHOULD that it causes
				report(f, false)
			}
			continue
		}
		if f.reduction == naming.PassesAlone && explained(&f, func(cause) bool { return true }) {
			causes = append(causes, cause{finding: f, symptom: symptom, foundIn: phase})
			check.Record("not reproducible on its own: "+string(f.requirement), "%s", f.table)
			continue
		}
		known = f.known()
		if i := slices.IndexFunc(causes, alike); i >= 0 && (f.reduction == naming.Partial || f.reduction == naming.PassesAlone) && counts && !known {
			check.Record("failed probe of "+string(f.requirement), "%s", f.table)
			check.Inconclusive(f.requirement, fmt.Sprintf("a probe failed, and the check cannot tell whether the failure of %s explains it", causes[i].requirement))
			continue
		}
		if causes = append(causes, cause{finding: f, symptom: symptom, foundIn: phase, known: known}); st.ofHistories {
			causes[len(causes)-1].original = &found
		}
		if !counts {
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

func (st *Stage) namer() *naming.Check {
	return &naming.Check{
		History: st.ofHistories, Plan: st.together, Updated: st.updated, Plain: st.plain, Subject: st.subject,
		CanTest: func(id spec.ID) bool { return st.net.CanTest(id) && st.supports(id) },
	}
}

// named returns a finding with the requirement to report, or false if it counts against none.
func (st *Stage) named(f finding) (finding, bool) {
	id := st.namer().Name(naming.Failure{
		Scenario: f.scenario, Broken: f.requirement, Reduction: f.reduction, Unanswered: f.unanswered, Control: f.control, Repeats: f.repeats,
	})
	f.requirement = cmp.Or(id, f.requirement)
	return f, id != ""
}

// known reports whether a finding would be reported, as it is, as a known deviation of the implementation.
func (f *finding) known() bool {
	id := naming.OutsideCore(lastProbe(f.scenario), f.requirement)
	return check.KnownInAnyForm(id) || check.KnownBug(id, f.seen.Facts)
}

// lacksEndpoints reports whether the proxy acted as if the Service had none: nothing answered, or the health check said so.
func (f *finding) lacksEndpoints() bool {
	return f.seen.Facts.Observed == bug.NoAnswer || f.seen.Facts.Observed == bug.Status(http.StatusServiceUnavailable)
}

func (f *finding) weight() int {
	return slices.Index([]spec.Level{spec.May, spec.Should, spec.Must}, spec.Default().Get(f.requirement).Level)
}

// detour is above 0 if another failure may say more about the cause, as for one on an optional kind of address.
func (f *finding) detour() int {
	switch to := lastProbe(f.scenario).To; {
	case f.requirement == spec.ProxyAffinityBackendAdded: // see losesSessionsAnyway
		return 3
	case to == scenario.ToExternal:
		return 2
	case to != scenario.ToClusterIP && naming.AboutLifecycle(f.requirement):
		return 1
	}
	return 0
}

func lastProbe(s scenario.Scenario) scenario.Probe { return s.States[len(s.States)-1].Probes[0] }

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
