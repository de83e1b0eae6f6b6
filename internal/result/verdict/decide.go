package verdict

import (
	"cmp"
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
)

// Decide returns every verdict of a run, and its exit code. The order of the records does not matter.
func Decide(records []Record, claim Claim, policy Policy, catalogue *spec.Catalogue) *Verdicts {
	v := &Verdicts{}
	for i := range records {
		v.Outcomes = append(v.Outcomes, decideRecord(&records[i], &claim, &policy, catalogue))
	}
	v.decideRequirements(records, &claim, catalogue)
	musts, allDefined := v.failedMusts(records, catalogue), true
	for _, b := range sixbehaviors.All() {
		g, defined := v.decideBehavior(&b, &claim, musts)
		v.Behaviors, allDefined = append(v.Behaviors, g), allDefined && defined
	}
	v.decideProfiles(&claim, catalogue, allDefined)
	v.Run, v.Objections = v.decideRun(records, &claim, &policy)
	v.ExitCode = v.Run.ExitCode()
	return v
}

var verdictByState = map[State]Verdict{
	Held: Passed, Bounded: Passed, Violated: Failed, NotReached: Unknown, Inconclusive: Unknown, LeftOut: NotTested, NoCase: NotTested, Inapplicable: NotApplicable,
}

// Verdict is what a state means before claims, known deviations and other checks are considered. It is empty for an invalid state.
func (s State) Verdict() Verdict { return verdictByState[s] }

// decideRecord returns a decision for each outcome of one check. It excuses known deviations, and marks unclaimed requirements as not applicable.
func decideRecord(r *Record, claim *Claim, policy *Policy, catalogue *spec.Catalogue) []Decision {
	decisions := make([]Decision, len(r.Outcomes))
	seen := map[Verdict]bool{}
	for i, o := range r.Outcomes {
		d := Decision{Verdict: o.State.Verdict()}
		if _, accepted := r.Accepted[o.Requirement]; accepted {
			d.Verdict = Excused
		}
		seen[d.Verdict] = true
		if q := catalogue.Get(o.Requirement); q != nil && !claim.Includes(q) {
			d.Verdict = NotApplicable
		}
		decisions[i] = d
	}
	for i, o := range r.Outcomes {
		if o.State == NotReached && decisions[i].Verdict == Unknown && seen[Excused] && !seen[Failed] {
			decisions[i].Verdict = NotTested // the check stopped at a known deviation
		}
		must := isMust(catalogue, o.Requirement) || o.Reason == Crashed
		if d := &decisions[i]; d.Verdict == Failed && (must || policy.EveryLevel) || d.Verdict == Unknown && must {
			d.Effect = d.Verdict
		}
	}
	return decisions
}

func isMust(catalogue *spec.Catalogue, id spec.ID) bool {
	q := catalogue.Get(id)
	return q != nil && q.Level == spec.Must
}

// decideRequirements gives each requirement the worst verdict of its outcomes, and notes what evidence it lacks.
func (v *Verdicts) decideRequirements(records []Record, claim *Claim, catalogue *spec.Catalogue) {
	byID := map[spec.ID]*Requirement{}
	add := func(id spec.ID, verdict Verdict) *Requirement {
		if byID[id] == nil {
			byID[id] = &Requirement{Requirement: cmp.Or(catalogue.Get(id), &spec.Requirement{ID: id})}
		}
		byID[id].Verdict = Worse(byID[id].Verdict, verdict)
		return byID[id]
	}
	for i, record := range records {
		for k, o := range record.Outcomes {
			d := v.Outcomes[i][k]
			r := add(o.Requirement, d.Verdict)
			r.Checks++
			r.needsUnclaimed = r.needsUnclaimed || o.Reason == UsesUnclaimed && claim.Includes(r.Requirement)
			if d.Verdict == NotTested {
				r.LeftOut++
				r.skipped = r.skipped || o.Reason == Listed
			}
			switch {
			case d.Verdict == NotApplicable, d.Verdict == NotTested && record.OutOfScope:
			case d.Verdict == Excused:
				r.hasFullEvidence, r.excusedByUsersExpectations = true, r.excusedByUsersExpectations || record.Accepted[o.Requirement]
			case o.State == Violated:
				r.crashed = r.crashed || o.Reason == Crashed
			case o.State == Held:
				r.hasFullEvidence = true
			case o.State == Bounded, o.State == NoCase:
				r.hasWeakEvidence = true
			default:
				r.Incomplete = true
			}
		}
	}
	for _, id := range claim.Missing {
		if q := catalogue.Get(id); q != nil && claim.Includes(q) {
			add(id, NotTested).Incomplete = true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		r := byID[id]
		if claim.OnlyFeatures && r.needsUnclaimed {
			r.Verdict, r.Incomplete = Worse(r.Verdict, NotTested), true
		}
		r.Incomplete = r.Incomplete || r.hasWeakEvidence && !r.hasFullEvidence
		if slices.Contains(claim.KnownBroken, id) && r.Verdict != NotApplicable {
			r.excusedByUsersExpectations, r.skipped, r.Incomplete = true, true, true
			if r.Verdict == Passed { // its other checks do not clear it
				r.Verdict = NotTested
			}
		}
		v.Requirements = append(v.Requirements, r)
	}
}

// decideGroup returns the combined verdict of the requirements that satisfy isMember. Only a MUST requirement or a crash can keep the group
// from passing. The parameter complete is false if the caller already knows that the group was not fully tested.
func (v *Verdicts) decideGroup(name string, complete bool, isMember func(*Requirement) bool) Group {
	g := Group{Name: name, Verdict: NotApplicable}
	for _, r := range v.Requirements {
		if !isMember(r) {
			continue
		}
		g.Members = append(g.Members, r)
		must, counts := r.Level == spec.Must || r.crashed, NotTested
		switch {
		case must && (r.Verdict == Failed || r.Verdict == Unknown), r.Verdict == NotApplicable:
			counts = r.Verdict
		case must && r.excusedByUsersExpectations:
			counts = AsExpected
		case r.decided():
			counts = Passed
		}
		g.Verdict, complete = Worse(g.Verdict, counts), complete && (!must || !r.Incomplete)
	}
	if g.Verdict == Passed && !complete {
		g.Verdict = InPart
	}
	return g
}

// withdrawPass turns a pass into "not tested", for a group whose essential requirements were not tested.
func (g *Group) withdrawPass() {
	if g.Verdict == Passed || g.Verdict == InPart {
		g.Verdict = NotTested
	}
}

func (v *Verdicts) decideProfiles(claim *Claim, catalogue *spec.Catalogue, behaviorsDecided bool) {
	parts, found := spec.ProfileDistribution.Parts(), 0
	complete := behaviorsDecided && claim.CoversDistribution && !claim.Unfinished
	for _, p := range catalogue.Profiles() {
		g := v.decideGroup(string(p), !claim.Unfinished, func(r *Requirement) bool { return r.Profile == p })
		if g.Verdict == NotApplicable || !claim.listsProfile(p) {
			continue
		}
		if slices.Contains(claim.Untestable, p) {
			g.withdrawPass()
		}
		v.Profiles = append(v.Profiles, g)
		if slices.Contains(parts, p) {
			found, complete = found+1, complete && g.Verdict != NotTested
		}
	}
	narrower := slices.ContainsFunc(v.Requirements, func(r *Requirement) bool {
		return r.AlsoIn != "" && !claim.Includes(r.Requirement) && !slices.Contains(claim.Unserved, r.Feature)
	})
	if claim.Names(spec.ProfileDistribution) || claim.CoversDistribution && found == len(parts) && !narrower {
		g := v.decideGroup(string(spec.ProfileDistribution), complete && found == len(parts) && !narrower, func(r *Requirement) bool { return spec.ProfileDistribution.Covers(r.Requirement) })
		g.Verdict = Worse(g.Verdict, NotTested)
		v.Profiles = append(v.Profiles, g)
	}
}

// decideRun returns the verdict of the run. The first rule that applies decides.
func (v *Verdicts) decideRun(records []Record, claim *Claim, policy *Policy) (Verdict, []Objection) {
	unproven := slices.ContainsFunc(v.Profiles, func(g Group) bool { return claim.Names(spec.Profile(g.Name)) && g.Verdict != Passed })
	complete := !claim.Partial && len(claim.Missing) == 0 && !unproven
	all := v.decideGroup("", complete, func(r *Requirement) bool { return r.Checks > 0 }).Verdict
	failed := func(r *Requirement) bool { return r.Verdict == Failed }
	tested := func(r *Requirement) bool { return r.hasFullEvidence || r.hasWeakEvidence }
	switch {
	case all == Failed:
		return Failed, nil
	case policy.EveryLevel && slices.ContainsFunc(v.Requirements, failed):
		return NewFailure, nil
	case claim.UnexpectedPass:
		return UnexpectedPass, nil
	case claim.Unfinished:
		return Unknown, nil
	case all == AsExpected && !claim.Shard && !slices.ContainsFunc(v.Requirements, tested): // every check was skipped
		return NotTested, nil
	case all.ExitCode() != 0:
		return all, nil
	}
	if objections := v.objections(records, policy); len(objections) > 0 {
		return Unknown, objections
	}
	return all, nil
}

// objections returns what keeps a run from passing although no requirement does: checks lost to its setup, or less tested than the user asked.
func (v *Verdicts) objections(records []Record, policy *Policy) []Objection {
	var lost, untested []spec.ID
	for i, r := range records {
		for k, o := range r.Outcomes {
			if o.Reason == SetupFailed && v.Outcomes[i][k].Verdict != NotApplicable {
				lost = append(lost, o.Requirement)
			}
		}
	}
	for _, r := range v.Requirements {
		if policy.RequireComplete && r.Level == spec.Must && r.Verdict == NotTested && r.Checks > 0 && !r.skipped {
			untested = append(untested, r.ID)
		}
	}
	slices.Sort(lost)
	objections := []Objection{{Reason: SetupFailed, Requirements: slices.Compact(lost)}, {Reason: Incomplete, Requirements: untested}}
	for _, p := range policy.Selected {
		objections = append(objections, Objection{Undecided, v.undecidedIn(&p, records), p.Name})
	}
	return slices.DeleteFunc(objections, func(o Objection) bool { return len(o.Requirements) == 0 })
}

// undecidedIn returns the applicable requirements of a part if none of them was decided, and otherwise nil.
func (v *Verdicts) undecidedIn(p *Part, records []Record) (open []spec.ID) {
	if len(p.Missed) > 0 {
		return p.Missed
	}
	for _, g := range v.Behaviors {
		if g.Name == p.Behavior && g.Verdict == NotTested {
			return sixbehaviors.Named(g.Name).DefinedBy
		}
	}
	for _, r := range v.Requirements {
		switch {
		case r.Verdict == NotApplicable || !slices.Contains(p.Requirements, r.ID):
		case r.decided(), r.skipped:
			return nil
		default:
			open = append(open, r.ID)
		}
	}
	for _, i := range p.Records {
		for k, o := range records[i].Outcomes {
			switch d := v.Outcomes[i][k].Verdict; {
			case d == NotApplicable, o.Reason == Listed:
			case d == Passed, d == Excused, o.State == Violated:
				return nil
			default:
				open = append(open, o.Requirement)
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(open)))
}
