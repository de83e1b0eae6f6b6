package verdict

import (
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// Deviation is a known failure.
type Deviation struct {
	Requirement spec.ID
	// Pattern describes the failed cases that the deviation covers. An empty pattern covers every failure of the requirement.
	Pattern bug.Pattern
	// Own is set for an entry from the user's expectations file. A run that relies on such an entry is not conformant.
	Own bool
	// Legacy, if not nil, is used instead of Pattern. It reports whether an entry in an earlier format covers the outcome.
	Legacy func(*Outcome) bool
}

// Facts returns the facts of the passed cases if met is true, and otherwise of the failed cases. If no failed case is recorded, it returns one bug.WrongValue,
// so that there is always a case to match against known deviations.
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

// Covers reports whether the known deviation covers case f of outcome o. An entry in the user's expectations file covers its bug
// under any requirement. A built-in entry is matched more strictly, because a failure that it excuses still allows certification. It
// covers only the requirements that it lists, and failures during a check's setup with the Service settings that trigger its bug.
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

// applyDeviations returns Excused if each failed case of an outcome is covered by a known deviation. If several cover a case, the last counts.
func applyDeviations(o *Outcome, deviations []Deviation) Decision {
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
		d.Deviations = append(d.Deviations, k)
		if deviations[k].Legacy != nil { // a legacy entry covers all cases or none
			break
		}
	}
	return d
}
