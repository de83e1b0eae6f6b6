package verdict

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

type randomRun struct {
	*rand.Rand
	records []Record
	claim   Claim
}

func (r *randomRun) decide() *Verdicts { return Decide(r.records, r.claim, Policy{}, spec.Default()) }

// randomOutcome picks one of the run's outcomes. Half of the time, it picks only among the requirements in some sixbehaviors.Behavior's DefinedBy list.
func (r *randomRun) randomOutcome() (*Record, *Outcome) {
	for defining := r.IntN(2) == 0; ; {
		record := &r.records[r.IntN(len(r.records))]
		o := &record.Outcomes[r.IntN(len(record.Outcomes))]
		if !defining || slices.ContainsFunc(sixbehaviors.All(), func(b sixbehaviors.Behavior) bool { return slices.Contains(b.DefinedBy, o.Requirement) }) {
			return record, o
		}
	}
}

func (r *randomRun) setRandomState(o *Outcome, states ...State) {
	o.State, o.Observations, o.Incidental = states[r.IntN(len(states))], []Case{{Facts: bug.Facts{Observed: bug.Accepted}}}, r.IntN(4) == 0
}

// forRandomRuns tests a property on random runs in which every requirement has two checks, and some outcomes have a random state.
func forRandomRuns(t *testing.T, law func(t *testing.T, r *randomRun)) {
	all := spec.Default().Requirements
	for seed := range effort.Samples(uint64(120)) {
		r := &randomRun{Rand: rand.New(rand.NewPCG(seed, 0)), claim: Claim{CoversDistribution: true}}
		for range 2 {
			for indexes := range slices.Chunk(r.Perm(len(all)), 3) {
				var record Record
				for _, i := range indexes {
					record.Outcomes = append(record.Outcomes, Outcome{Requirement: all[i].ID, State: Held})
				}
				r.records = append(r.records, record)
			}
		}
		for range []int{0, 2, 60}[seed%3] {
			_, o := r.randomOutcome()
			r.setRandomState(o, slices.Sorted(maps.Keys(verdictByState))...)
		}
		law(t, r)
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

// groupsOf returns the groups that contain the MUST requirement id: its behaviors, its profiles and the run as a whole.
func (v *Verdicts) groupsOf(id spec.ID) []Group {
	return slices.DeleteFunc(slices.Concat(v.Behaviors, v.Profiles, []Group{{"run", v.Run, v.Requirements}}), func(g Group) bool {
		return !slices.ContainsFunc(g.Members, func(r *Requirement) bool { return r.ID == id && r.Level == spec.Must })
	})
}

func (v *Verdicts) requirementByID(id spec.ID) *Requirement {
	return v.Requirements[slices.IndexFunc(v.Requirements, func(r *Requirement) bool { return r.ID == id })]
}

func TestARunInWhichEverythingHoldsPasses(t *testing.T) {
	var record Record
	for _, q := range spec.Default().Requirements {
		record.Outcomes = append(record.Outcomes, Outcome{Requirement: q.ID, State: Held})
	}
	v := Decide([]Record{record}, Claim{CoversDistribution: true}, Policy{}, spec.Default())
	for _, g := range slices.Concat(v.Behaviors, v.Profiles, []Group{{Name: "run", Verdict: v.Run}}) {
		if g.Verdict != Passed {
			t.Errorf("%s is %s", g.Name, g.Verdict)
		}
	}
}

func TestAFailedCaseNeverEndsAsAPass(t *testing.T) {
	forRandomRuns(t, func(t *testing.T, r *randomRun) {
		_, o := r.randomOutcome()
		r.setRandomState(o, Violated)
		v := r.decide()
		if got := v.requirementByID(o.Requirement).Verdict; got != Failed {
			t.Errorf("%s is %s", o.Requirement, got)
		}
		for _, g := range v.groupsOf(o.Requirement) {
			// A behavior may leave the failure to another one, which then fails.
			sideEffect := sixbehaviors.Named(g.Name) != nil && g.Verdict == Unknown &&
				slices.ContainsFunc(v.Behaviors, func(other Group) bool { return other.Verdict == Failed })
			if g.Verdict != Failed && !sideEffect {
				t.Errorf("%s failed, but %s is %s", o.Requirement, g.Name, g.Verdict)
			}
		}
		if named := slices.ContainsFunc(v.Requirements, func(r *Requirement) bool { return r.Level == spec.Must && r.Verdict == Failed }); named != (v.Run.ExitCode() == 1) {
			t.Errorf("the run is %s, and names a failed MUST: %t", v.Run, named)
		}
	})
}

func TestNarrowingAClaimChangesNothingInsideIt(t *testing.T) {
	forRandomRuns(t, func(t *testing.T, r *randomRun) {
		wide, profiles := r.decide(), spec.Default().ClaimableProfiles()
		r.claim.Profiles = []spec.Profile{profiles[r.IntN(2)], profiles[r.IntN(len(profiles))]}
		for i, got := range r.decide().Requirements {
			switch want := wide.Requirements[i]; {
			case !r.claim.Includes(got.Requirement):
				if got.Verdict != NotApplicable {
					t.Errorf("%s is not claimed, but %s", got.ID, got.Verdict)
				}
			case got.Incomplete != want.Incomplete, got.Verdict != want.Verdict:
				t.Errorf("%s was %+v, and is %+v under %v", got.ID, want, got, r.claim.Profiles)
			}
		}
	})
}

func TestRemovingEvidenceNeverYieldsAnUnqualifiedPass(t *testing.T) {
	forRandomRuns(t, func(t *testing.T, r *randomRun) {
		record, o := r.randomOutcome()
		id := o.Requirement
		switch r.IntN(4) {
		case 0:
			r.setRandomState(o, LeftOut, Inconclusive, NotReached)
		case 1:
			record.Outcomes, r.claim.Missing = nil, []spec.ID{id}
		case 2:
			record.Outcomes, r.claim.Unfinished = nil, true
		default:
			r.setAllOutcomes(id, Inapplicable, false)
			o.State = Bounded
		}
		for _, g := range r.decide().groupsOf(id) {
			if g.Verdict == Passed {
				t.Errorf("%s passed without all evidence on %s", g.Name, id)
			}
		}
	})
}

func (r *randomRun) setAllOutcomes(id spec.ID, state State, outOfScope bool) {
	for i, record := range r.records {
		for k, o := range record.Outcomes {
			if o.Requirement == id {
				record.Outcomes[k].State, r.records[i].OutOfScope = state, outOfScope
			}
		}
	}
}

func TestABehaviorPassesOnlyIfItsDefinitionWasDecided(t *testing.T) {
	forRandomRuns(t, func(t *testing.T, r *randomRun) {
		i := r.IntN(len(sixbehaviors.All()))
		defining := sixbehaviors.All()[i].DefinedBy
		for n, k := range r.Perm(len(defining)) {
			r.setAllOutcomes(defining[k], []State{Inapplicable, LeftOut}[r.IntN(2)], true)
			v := r.decide()
			if got := v.Behaviors[i].Verdict; got == Passed || got == InPart && n == len(defining)-1 {
				t.Errorf("%s is %s without %d of %v", v.Behaviors[i].Name, got, n+1, defining)
			}
			if whole := v.Profiles[len(v.Profiles)-1]; whole.Verdict == Passed {
				t.Errorf("%s passed without %s", whole.Name, defining[k])
			}
		}
	})
}

func TestAKnownDeviationCoversOnlyItsOutcome(t *testing.T) {
	forRandomRuns(t, func(t *testing.T, r *randomRun) {
		record, o := r.randomOutcome()
		r.setAllOutcomes(o.Requirement, Held, false)
		r.setRandomState(o, Violated)
		record.Accepted = map[spec.ID]bool{o.Requirement: false}
		if got := r.decide().requirementByID(o.Requirement); got.Verdict != Excused {
			t.Errorf("the known failure is %s", got.Verdict)
		}
		r.setAllOutcomes(o.Requirement, Violated, false) // the requirement now also fails in its other check, which has no known deviation
		if got := r.decide().requirementByID(o.Requirement); got.Verdict != Failed {
			t.Errorf("another failure is %s", got.Verdict)
		}
	})
}
