package verdict

import (
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// Deviation is a known failure.
type Deviation struct {
	Requirement spec.ID
	// Pattern describes the cases that it covers. An empty one covers every failure of the requirement.
	Pattern bug.Pattern
	// Own marks an entry of the user's list. A run that needs one is not conformant.
	Own bool
	// Legacy replaces the pattern of an entry in an earlier format.
	Legacy func(*Outcome) bool
}

// Facts returns those of the failed cases, or of the cases that held. A failure without cases counts as one wrong value.
func (o *Outcome) Facts(met bool) (all []bug.Facts) {
	for i := range o.Observations {
		if c := &o.Observations[i]; c.Met == met {
			all = append(append(all, c.Facts), c.Similar...)
		}
	}
	if len(all) == 0 && !met {
		return []bug.Facts{{Observed: bug.WrongValue}}
	}
	return all
}

// Covers reports whether the entry covers one case of an outcome. A user's entry follows its bug into the checks of other
// requirements. A published one, which certificates accept, covers only its own, and a set-up that has its trigger.
func (d *Deviation) Covers(o *Outcome, f bug.Facts) bool {
	switch b := (bug.Bug{Requirement: d.Requirement, Pattern: d.Pattern}); {
	case d.Legacy != nil:
		return d.Legacy(o)
	case o.State != Violated:
		return d.Own && o.Reason == Precondition && b.Blocks.Has(string(o.Requirement))
	case d.Own && b.Typed():
		return b.Covers(o.Requirement, f)
	default:
		return (b.Names(o.Requirement) || o.SetUp && (!b.Typed() || b.When != "") && (!d.Own || b.Reaches(o.Requirement))) && b.Matches(f)
	}
}

// excuse decides an outcome as Excused if some entry covers each of its failed cases. Of several, the last one counts.
func excuse(o *Outcome, deviations []Deviation) Decision {
	d := Decision{Verdict: Excused}
	for _, f := range o.Facts(false) {
		k := len(deviations) - 1
		for k >= 0 && !deviations[k].Covers(o, f) {
			k--
		}
		if k < 0 {
			return Decision{Verdict: o.State.Verdict()}
		}
		if len(d.Deviations) == 0 || deviations[k].Own {
			d.Deviation = k
		}
		if d.Deviations = append(d.Deviations, k); deviations[k].Legacy != nil { // it covers all cases or none
			break
		}
	}
	return d
}
