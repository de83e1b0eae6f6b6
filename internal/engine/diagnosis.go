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
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/progress"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/model/scenario/naming"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// diagnosis groups and shrinks the failed probes of a check, and assigns them to requirements. Grouping never files a failed MUST under a SHOULD. The
// grouped probes stay in the report and are later compared with the known deviations.
type diagnosis struct {
	*Stage
	deadline time.Time         // when all shrinking must end; zero disables shrinking
	triggers []verdict.Trigger // the settings that provoke each failure shrunk so far
}

// failureCause is a failure to report, together with the other failed probes that probably come from the same bug.
type failureCause struct {
	// finding is the failure after it was shrunk and assigned to a requirement. originalFinding is the failure as it was first seen.
	finding
	originalFinding finding
	knownDeviation  bool
	// failedProbes describes all failed probes that this cause explains, as they were first seen.
	failedProbes []bug.Facts
}

// explains reports whether the failed probe f probably comes from the same bug as c, so that f need not be shrunk or reported separately. With
// allServicesUnderTest, a scenario tests several Services together, and probes that fail in the same state of that scenario count as one bug.
func (c *failureCause) explains(f *finding, allServicesUnderTest bool) bool {
	first := &c.originalFinding
	switch {
	case c.requirementLevel() < f.requirementLevel() || f.isKnownDeviation():
		return false
	case c.knownDeviation:
		return state.DescribedBug(c.requirement, f.reportedCase.Facts)
	case c.isControl:
		return c.isControlOf(f)
	case f.isControl:
		return lastProbe(f.scenario).Family == 6
	}
	sameStep := allServicesUnderTest && first.scenarioObjects == f.scenarioObjects && len(first.scenario.States) == len(f.scenario.States)
	losesSessionsAnyway := c.dependsOnPinnedBackend && first.requirement == spec.ProxyAffinityClientIP && f.requirement == spec.ProxyAffinityBackendAdded
	persists := first.phaseIndex() < f.phaseIndex() && first.hasSymptomOf(f)
	return bug.Same(first.requirement, f.requirement, persists || sameStep || losesSessionsAnyway)
}

// isControlOf reports whether c is the failure of a control: a plain Service that must work for the probe of f to be meaningful.
func (c *failureCause) isControlOf(f *finding) bool {
	return c.isControl && (c.requirement != spec.ProxyDualStackAddresses || slices.Contains(featuresOf(f.scenario), spec.FeatureDualStack))
}

// groupByCause assigns each failed probe to a cause. It calls shrinkAndAssign for the probes that no earlier cause explains.
func groupByCause(all []finding, inHistory bool, shrinkAndAssign func(finding) finding) (causes []*failureCause) {
	for done, f := range all {
		progress.Count(done, len(all), "failures diagnosed")
		i := slices.IndexFunc(causes, func(c *failureCause) bool { return c.explains(&f, inHistory) })
		if i < 0 {
			named := shrinkAndAssign(f)
			i, causes = len(causes), append(causes, &failureCause{finding: named, originalFinding: f, knownDeviation: named.isKnownDeviation()})
		}
		causes[i].failedProbes = bug.Add(causes[i].failedProbes, f.reportedCase.Facts)
	}
	return causes
}

// absorbs reports whether the later cause should be merged into c, because the later cause breaks the same requirement as c or is a side effect of c.
func (c *failureCause) absorbs(later *failureCause) bool {
	sideEffect := !c.knownDeviation && (c.requirement == later.earlierFailedRequirement || later.reduction == naming.PassesAlone)
	return c.knownDeviation == later.knownDeviation && bug.Same(c.requirement, later.requirement, sideEffect)
}

// mergeCauses leaves one cause for each bug, with the known deviations last.
func mergeCauses(causes []*failureCause) (merged []*failureCause) {
	for _, knownDeviation := range []bool{false, true} {
		for _, c := range causes {
			switch i := slices.IndexFunc(merged, func(m *failureCause) bool { return m.absorbs(c) }); {
			case c.knownDeviation != knownDeviation:
			case i < 0:
				merged = append(merged, c)
			default:
				for _, facts := range c.failedProbes {
					merged[i].failedProbes = bug.Add(merged[i].failedProbes, facts)
				}
			}
		}
	}
	return merged
}

// diagnose shrinks and groups the failed probes, and returns the findings for the check to report.
func (st *Stage) diagnose(ctx context.Context, all []finding) (reported []check.Finding) {
	ginkgo.GinkgoHelper()
	check.Record("failed probes", "%d", len(all))
	st.unrelatedTraffic = nil
	d, canSync := &diagnosis{Stage: st}, st.plainServicesWork(ctx, all)
	st.isDiagnosing, st.testsSessionTimeouts = true, false
	for i := range all {
		// A plain control Service failed although the primary IP family works, so only dual-stack is broken. Use single-stack controls from now on.
		if f := &all[i]; f.isControl && canSync {
			st.controlFamilies = "4"
			if f.requirement == spec.ProxyClusterIPReachable {
				f.requirement = spec.ProxyDualStackAddresses
			}
		}
	}
	canRerun := canSync && st.env.AwaitIngress == nil // otherwise each attempt would provision a load balancer
	if canRerun {
		all = st.testPremises(ctx, all)
	}
	if canRerun && !st.isReplaying {
		d.deadline = st.now().Add(harness.ShrinkTime(shrinkTimePerCheck))
		all = d.retestWithoutAffinity(ctx, all)
	}
	slices.SortStableFunc(all, func(a, b finding) int {
		return cmp.Or(b.requirementLevel()-a.requirementLevel(), a.phaseIndex()-b.phaseIndex(), st.diagnosisOrder(&a)-st.diagnosisOrder(&b))
	})
	for _, c := range mergeCauses(groupByCause(all, st.runsHistories, func(f finding) finding { return d.shrinkAndAssign(ctx, f) })) {
		c.reportedCase.Shrunk = !slices.Contains(c.failedProbes, c.reportedCase.Facts)
		c.reportedCase.Similar = slices.DeleteFunc(c.failedProbes, func(f bug.Facts) bool { return f == c.reportedCase.Facts })
		r := check.Finding{
			Requirement: c.requirement, Message: c.message, Uses: featuresOf(c.scenario), Observations: []verdict.Case{c.reportedCase}, Services: c.serviceNames,
			Commands: append(st.env.Commands(0, c.scenario), fmt.Sprintf("# then connect %s", lastProbe(c.scenario))),
		}
		if !slices.ContainsFunc(reported, func(r check.Finding) bool { return r.Requirement == c.requirement }) { // the report shows only one context per requirement
			r.Context = st.reportContextOf(&c.finding, all)
			r.Context.Commands = r.Commands
		}
		if reported = append(reported, r); st.search != nil {
			// Only the shrunk case identifies the bug. The settings of the others are accidents of their histories, which no baseline could list.
			r.Observations[0].Shrunk, r.Observations[0].Similar = c.reduction == naming.Minimal, nil
			st.search.Report(r, c.history())
		}
	}
	return reported
}

// plainServicesWork reports whether plain Services of the primary IP family work. Shrinking needs that, because
// it detects that the proxies have caught up by waiting for a new plain Service to answer.
func (st *Stage) plainServicesWork(ctx context.Context, all []finding) bool {
	ginkgo.GinkgoHelper()
	failedInPrimary := slices.ContainsFunc(all, func(f finding) bool { return f.isControl && lastProbe(f.scenario).Family != 6 })
	return !failedInPrimary || st.controlFamilies != "4" && st.awaitProxySync(ctx, "4") && !st.awaitProxySync(ctx, st.controlFamilies)
}

// shrinkAndAssign shrinks a finding, if shrinking is enabled, and chooses its requirement.
func (d *diagnosis) shrinkAndAssign(ctx context.Context, originalFinding finding) finding {
	ginkgo.GinkgoHelper()
	f := originalFinding
	if !d.deadline.IsZero() && !f.isTimed() && !f.isControl && !f.isKnownDeviation() && !d.isRepeat(&f) {
		f = d.shrink(ctx, f, d.shrinkDeadline())
	}
	reduced := f.reduction == naming.Minimal || f.reduction == naming.PassesAlone
	// Without a minimal scenario, nothing shows that a repeated failure is a new bug.
	if d.isRepeat(&originalFinding) && !reduced && f.earlierFailedRequirement == "" {
		f = originalFinding
		f.earlierFailedRequirement = f.requirement
		f.addNote("the scenario was not reduced, because this requirement has already failed")
	}
	f.requirement = d.requirementToReport(&f)
	if reduced && !f.isKnownDeviation() {
		d.shareTrigger(&f)
	}
	return f
}
