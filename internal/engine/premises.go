package engine

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/internal/model/scenario"
)

// copiesWithAffinity is how many copies of a scenario with session affinity must pass. Some bugs show only if a client is pinned to a certain backend.
const copiesWithAffinity = 4

// premiseTrial is a failed scenario without the special case, such as an unset condition, that its failures are named after.
type premiseTrial struct {
	scenario scenario.Scenario
	// blamed are those failures, and probes[i] is the counterpart of the probe of blamed[i].
	blamed []finding
	probes []scenario.Probe
	// found are the failures of scenario.
	found []finding
}

// testPremises reruns each failure that is named after a premise without that premise. If the rerun fails too, its failure takes the
// place of the first. This decides the level of a failure, so unlike shrinking it has no time budget.
func (st *Stage) testPremises(ctx context.Context, all []finding) (named []finding) {
	ginkgo.GinkgoHelper()
	for len(all) > 0 { // a scenario can have several premises, and each round removes one
		var trials []*premiseTrial
		for _, f := range all {
			plain, ok := st.cluster.WithoutPremise(f.scenario, f.requirement)
			if ok && !f.isControl {
				trials = addPremiseTrial(trials, f, plain)
			} else {
				named = append(named, f)
			}
		}
		st.runPremiseTrials(ctx, trials)
		all = nil
		for _, t := range trials {
			confirmed, replacements := t.results()
			named, all = append(named, confirmed...), append(all, replacements...)
		}
	}
	return named
}

// addPremiseTrial adds the probes of plain to the trial of the same scenario, state and premise, or to a new one.
func addPremiseTrial(trials []*premiseTrial, f finding, plain scenario.Scenario) []*premiseTrial {
	i := slices.IndexFunc(trials, func(t *premiseTrial) bool {
		return t.blamed[0].scenarioObjects == f.scenarioObjects &&
			slices.EqualFunc(t.scenario.States, plain.States, func(a, b scenario.State) bool { return a.SameObjects(&b) })
	})
	if i < 0 {
		i, trials = len(trials), append(trials, &premiseTrial{scenario: plain})
	}
	t := trials[i]
	t.blamed, t.probes = append(t.blamed, f), append(t.probes, lastProbe(plain))
	for k := range plain.States {
		for _, p := range plain.States[k].Probes {
			if state := &t.scenario.States[k]; !slices.Contains(state.Probes, p) {
				state.Probes = append(state.Probes, p)
			}
		}
	}
	return trials
}

// scenarios returns the scenarios that must all pass before the premise is blamed. With session affinity, each client tries only one backend,
// which can be a working one by chance. A copy without affinity tries them all.
func (t *premiseTrial) scenarios() []scenario.Scenario {
	once := []scenario.Scenario{t.scenario}
	if v := t.scenario.States[len(t.scenario.States)-1].Service(t.probes[0].Service); v == nil || !v.Affinity {
		return once
	}
	return append(slices.Repeat(once, copiesWithAffinity), withoutAffinity(t.scenario))
}

func (st *Stage) runPremiseTrials(ctx context.Context, trials []*premiseTrial) {
	ginkgo.GinkgoHelper()
	var scenarios []scenario.Scenario
	var owners []*premiseTrial
	for _, t := range trials {
		for _, s := range t.scenarios() {
			scenarios, owners = append(scenarios, s), append(owners, t)
		}
	}
	width := st.maxBatchSize()
	if st.env.Node != nil { // the scenarios of a batch share their node events
		width = 1
	}
	for batch := range slices.Chunk(scenarios, width) {
		for i, m := range st.runBatch(ctx, batch, true)[:len(batch)] {
			owners[i].found = append(owners[i].found, m.findings...)
		}
		owners = owners[len(batch):]
	}
}

// results returns the failures whose probe passed without the premise, and the failures of the others without it.
func (t *premiseTrial) results() (confirmed, replacements []finding) {
	for i, f := range t.blamed {
		k := slices.IndexFunc(t.found, func(g finding) bool {
			return lastProbe(g.scenario).SamePath(t.probes[i]) && g.requirementLevel() >= f.requirementLevel()
		})
		if k < 0 {
			confirmed = append(confirmed, f)
		} else {
			replacements = append(replacements, t.found[k])
		}
	}
	return confirmed, replacements
}
