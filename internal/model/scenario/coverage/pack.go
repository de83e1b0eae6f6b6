package coverage

import "slices"

// pack adds probes to the rows that update a dimension, so that each update is seen with both protocols, and each kind of update in
// both IP families. It adds no row, and makes one dual-stack only where that is needed.
func pack(rows []Row, dimension int) []Row {
	s := &search{options: func(r *Row) []option { return pairedUpdates(r, dimension) }, covered: map[goal]bool{}}
	for i := range rows {
		for _, o := range s.options(&rows[i]) {
			for _, g := range o.goals {
				s.covered[g] = s.covered[g] || slices.Contains(rows[i].probes, o.probe)
			}
		}
	}
	for i := range rows {
		if dual := dualStack(rows[i]); len(s.evaluate(&dual).goals) > len(s.evaluate(&rows[i]).goals) {
			rows[i] = dual
		}
		rows[i] = s.chooseProbes(rows[i])
	}
	return rows
}

// dualStack makes an update row dual-stack, unless the row already sets its IP families.
func dualStack(r Row) Row {
	if i := dimensionIndex("spec.ipFamilies"); r.before[i] == 0 && r.values[i] == 0 {
		both := Dimensions[i].index("both")
		r.before, r.values = new(r.before.with(i, both)), r.values.with(i, both)
	}
	return r
}

// pairedUpdates is updates with other goals: each effect of a transition with a protocol, and each effect of setting, changing or
// clearing the field with an IP family.
func pairedUpdates(r *Row, dimension int) (options []option) {
	from, to := r.before[dimension], r.values[dimension]
	transition, kind := from*(maxValues+1)+to, 2*min(from, 1)+min(to, 1)
	states := r.states(nil)
	for _, o := range updates(r, dimension) {
		if o.probe.Unconnected {
			continue
		}
		addressed := &states[1]
		if o.probe.Former {
			addressed = &states[0]
		}
		features, paired := probeFeatures(&addressed.Services[0], o.probe), option{probe: o.probe}
		for _, g := range o.goals {
			if family, protocol := features[2], features[3]; g[2] != 0 { // the goal is an effect of the transition
				paired.goals = append(paired.goals, goal{g[0], protocol, transition}, goal{g[0], family, kind})
			}
		}
		options = append(options, paired)
	}
	return options
}
