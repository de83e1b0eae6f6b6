package verdict

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
)

// listUnderCauses marks as Blocked what failed or stayed unknown while a requirement that it builds on failed, so that one bug does
// not look like dozens. This only orders the report: a Blocked failure still fails its profile. A cause always stays Failed.
func listUnderCauses(records []Record, decisions [][]Decision, catalogue *spec.Catalogue) {
	f := failures{catalogue, map[place]bool{}, map[spec.ID]bool{}}
	for i, r := range records {
		for k, o := range r.Outcomes {
			at, v := place{o.Requirement, r.ServiceCIDR}, decisions[i][k].Verdict
			if failed := v == Failed && !o.Incidental; failed || v == Passed {
				f.on[at], f.anywhere[at.id] = f.on[at] || failed, f.anywhere[at.id] || failed
			}
		}
	}
	causes, roots := map[*Decision][]spec.ID{}, map[spec.ID]bool{}
	for i, r := range records {
		for k, o := range r.Outcomes {
			if d := &decisions[i][k]; d.Verdict == Failed || d.Verdict == Unknown && o.Evidence != Interrupted {
				causes[d] = f.causes(&r, decisions[i], &o)
				roots[o.Requirement] = roots[o.Requirement] || d.Verdict == Failed && len(causes[d]) == 0
			}
		}
	}
	for d, ids := range causes {
		if ids = slices.DeleteFunc(ids, func(id spec.ID) bool { return !roots[id] }); len(ids) > 0 {
			*d = Decision{Verdict: Blocked, Causes: slices.Compact(slices.Sorted(slices.Values(ids)))}
		}
	}
}

// place is a requirement on one Service CIDR. One cluster of a run may meet what another does not.
type place struct {
	id   spec.ID
	cidr string
}

type failures struct {
	catalogue *spec.Catalogue
	on        map[place]bool // false where it passed
	anywhere  map[spec.ID]bool
}

func (f *failures) causes(r *Record, decisions []Decision, o *Outcome) []spec.ID {
	causes := f.below(o.Requirement, r.ServiceCIDR)
	for k, other := range r.Outcomes {
		switch {
		case o.State == NotReached && decisions[k].Verdict == Failed: // that failure ended the check
			deeper := f.causes(r, decisions, &other)
			if causes = append(causes, deeper...); len(deeper) == 0 {
				causes = append(causes, other.Requirement)
			}
		case o.State == Violated && o.SetUp && o.Incidental && other.State == NotReached: // the set-up relies on all that the check does
			causes = append(causes, f.below(other.Requirement, r.ServiceCIDR)...)
		}
	}
	return slices.DeleteFunc(causes, func(id spec.ID) bool {
		return o.State == Violated && id == o.Requirement || f.level(id) < f.level(o.Requirement)
	})
}

// below returns the deepest failed requirements that one builds on.
func (f *failures) below(id spec.ID, cidr string) []spec.ID {
	failed := slices.DeleteFunc(slices.Clone(f.catalogue.Foundations(id)), func(base spec.ID) bool {
		here, tested := f.on[place{base, cidr}]
		return !f.anywhere[base] || tested && !here || f.level(base) < f.level(id)
	})
	return slices.DeleteFunc(slices.Clone(failed), func(base spec.ID) bool {
		return slices.ContainsFunc(f.catalogue.Foundations(base), func(deeper spec.ID) bool { return slices.Contains(failed, deeper) })
	})
}

func (f *failures) level(id spec.ID) int {
	if q := f.catalogue.Get(id); q != nil {
		return slices.Index([]spec.Level{spec.May, spec.Should, spec.Must}, q.Level)
	}
	return -1
}
