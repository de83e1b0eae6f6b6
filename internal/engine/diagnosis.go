package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario/naming"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// diagnosis groups and shrinks the failed probes of a check, and assigns them to requirements. It cannot hide a failure: the facts of
// each probe are reported under a requirement of the same or a higher level, and are later compared with the known deviations.
type diagnosis struct {
	*Stage
	deadline time.Time         // when all shrinking must end; zero disables shrinking
	triggers []verdict.Trigger // the settings that provoke each failure shrunk so far
}

// cause is a failure that is reported, with the probes that it probably explains.
type cause struct {
	// finding is the failure after shrinking and the choice of its requirement. observed is the failure as it was first seen.
	finding
	observed finding
	known    bool
	// probes holds the facts of the other failed probes that this cause explains.
	probes []bug.Facts
}

// explains reports whether c accounts for f, so that f needs no diagnosis. inHistory means that every Service of a scenario is under test.
func (c *cause) explains(f *finding, inHistory bool) bool {
	first := &c.observed
	switch {
	case c.level() < f.level() || f.isKnownDeviation():
		return false
	case c.known:
		return check.KnownBug(c.requirement, f.seen.Facts) || c.invalidates(f)
	case c.control:
		return c.isControlOf(f)
	case f.control:
		return lastProbe(f.scenario).Family == 6
	}
	sameStep := inHistory && first.placement == f.placement && len(first.scenario.States) == len(f.scenario.States)
	losesSessionsAnyway := c.dependsOnPin && first.requirement == spec.ProxyAffinityClientIP && f.requirement == spec.ProxyAffinityBackendAdded
	return bug.Same(first.requirement, f.requirement, first.phase() < f.phase() || sameStep || losesSessionsAnyway)
}

// isControlOf reports whether c is the failure of a control: a plain Service that must work for the probe of f to be meaningful.
func (c *cause) isControlOf(f *finding) bool {
	return c.control && (c.requirement != spec.ProxyDualStackAddresses || slices.Contains(featuresOf(f.scenario), spec.FeatureDualStack))
}

// invalidates reports whether f merely repeats a known deviation of the control Service c, and so says nothing about the Service under test.
func (c *cause) invalidates(f *finding) bool {
	return c.known && c.isControlOf(f) && c.seen.Facts.Observed == f.seen.Facts.Observed
}

// groupByCause assigns each failed probe to a cause. It calls examine for the probes that no earlier cause explains.
func groupByCause(all []finding, inHistory bool, examine func(finding) (finding, bool)) (causes []*cause) {
	for done, f := range all {
		check.Progress(done, len(all), "failures diagnosed")
		i := slices.IndexFunc(causes, func(c *cause) bool { return c.explains(&f, inHistory) })
		if i < 0 {
			named, counts := examine(f)
			if !counts {
				check.Record("only an external IP deviates from "+string(f.requirement), "%s", named.message)
				continue
			}
			if k := slices.IndexFunc(causes, func(c *cause) bool { return c.known && c.explains(&named, inHistory) }); k >= 0 && named.reduction == naming.PassesAlone {
				named.requirement = causes[k].requirement
			}
			i, causes = len(causes), append(causes, &cause{finding: named, observed: f, known: named.isKnownDeviation()})
		}
		if c := causes[i]; f.seen.Facts != c.seen.Facts && !c.invalidates(&f) {
			c.probes = bug.Add(c.probes, f.seen.Facts)
		}
	}
	return causes
}

// absorbs reports whether later should be merged into c, because it breaks the same requirement or is a side effect of c.
func (c *cause) absorbs(later *cause) bool {
	sideEffect := !c.known && (c.requirement == later.repeats || later.reduction == naming.PassesAlone)
	// Causes are not merged under a requirement with a known symptom, because the report compares that symptom with each case.
	return c.known == later.known && !check.KnownInAnyForm(later.requirement) && bug.Same(c.requirement, later.requirement, sideEffect)
}

// mergeCauses leaves one cause for each bug, with the known deviations last.
func mergeCauses(causes []*cause) (merged []*cause) {
	for _, known := range []bool{false, true} {
		for _, c := range causes {
			switch i := slices.IndexFunc(merged, func(m *cause) bool { return m.absorbs(c) }); {
			case c.known != known:
			case i < 0:
				merged = append(merged, c)
			default:
				for _, facts := range append(c.probes, c.seen.Facts) {
					merged[i].probes = bug.Add(merged[i].probes, facts)
				}
			}
		}
	}
	return merged
}

// diagnose returns what the check reports for its failed probes.
func (st *Stage) diagnose(ctx context.Context, all []finding) (reported []check.Finding) {
	ginkgo.GinkgoHelper()
	check.Record("failed probes", "%d", len(all))
	st.bystanders = nil
	d, canSync := &diagnosis{Stage: st}, st.plainServicesWork(ctx, all)
	st.derived, st.timesSessions = true, false
	for i := range all {
		if f := &all[i]; f.control && canSync { // only dual-stack Services fail, so shrinking uses the primary family
			st.families = "4"
			if f.requirement == spec.ProxyClusterIPReachable {
				f.requirement = spec.ProxyDualStackAddresses
			}
		}
	}
	if canSync && st.env.AwaitIngress == nil { // otherwise each attempt would provision a load balancer
		d.deadline = st.now().Add(shrinkTimePerCheck)
		all = d.withoutForcedBackends(ctx, all)
	}
	slices.SortStableFunc(all, func(a, b finding) int {
		return cmp.Or(b.level()-a.level(), a.phase()-b.phase(), st.diagnosisOrder(&a)-st.diagnosisOrder(&b))
	})
	for _, c := range mergeCauses(groupByCause(all, st.ofHistories, func(f finding) (finding, bool) { return d.examine(ctx, f) })) {
		c.seen.Similar = c.probes
		r := check.Finding{
			Requirement: c.requirement, Message: c.message, Uses: featuresOf(c.scenario), Observations: []verdict.Case{c.seen},
			Commands: append(st.env.Commands(0, c.scenario), fmt.Sprintf("# then connect %s", lastProbe(c.scenario))),
		}
		if !slices.ContainsFunc(reported, func(r check.Finding) bool { return r.Requirement == c.requirement }) { // the report shows only one context per requirement
			r.Context = st.contextOf(&c.finding, all)
			r.Context.Commands = r.Commands
		}
		reported = append(reported, r)
	}
	return reported
}

// plainServicesWork reports whether plain Services of the primary IP family work, because shrinking waits for them.
func (st *Stage) plainServicesWork(ctx context.Context, all []finding) bool {
	ginkgo.GinkgoHelper()
	failedInPrimary := slices.ContainsFunc(all, func(f finding) bool { return f.control && lastProbe(f.scenario).Family != 6 })
	return !failedInPrimary || st.families != "4" && st.awaitProxySync(ctx, "4") && !st.awaitProxySync(ctx, st.families)
}

// examine shrinks a finding, if shrinking is enabled, and chooses its requirement. It returns false if no requirement covers the probe.
func (d *diagnosis) examine(ctx context.Context, observed finding) (finding, bool) {
	ginkgo.GinkgoHelper()
	f := observed
	timed := f.requirement == spec.ProxyAffinityTimeout || f.requirement == spec.ProxyAffinityTimeoutDefault // each attempt would wait for dozens of timeouts
	if !d.deadline.IsZero() && !timed && !f.control && !f.isKnownDeviation() && d.repeatedRequirement(&f) == "" {
		f = d.shrink(ctx, f, d.shrinkDeadline())
	}
	reduced := f.reduction == naming.Minimal || f.reduction == naming.PassesAlone
	if id := d.repeatedRequirement(&observed); id != "" && !reduced && f.repeats == "" { // the probe may have had a shortened wait, so report it only under the requirement that already failed
		f = observed
		f.repeats = id
		f.addNote("the scenario was not reduced, because this requirement has already failed")
	}
	f, counts := d.assignRequirement(f)
	if counts && reduced && !f.isKnownDeviation() {
		d.shareTrigger(&f)
	}
	return f, counts
}
