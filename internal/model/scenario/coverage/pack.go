package coverage

import "slices"

// addProtocolAndFamilyProbes adds probes to a dimension's update rows, so that each update is tested over both protocols, and setting, changing
// and clearing the field are each tested in both IP families. It adds no rows, and makes a row dual-stack only where needed.
func addProtocolAndFamilyProbes(rows []Row, dimension int) []Row {
	s := &coveringSearch{options: func(r *Row) []probeOption { return pairedUpdateProbeOptions(r, dimension) }, covered: map[coverageGoal]bool{}}
	for i := range rows {
		for _, o := range s.options(&rows[i]) {
			for _, g := range o.goals {
				s.covered[g] = s.covered[g] || slices.Contains(rows[i].probes, o.probe)
			}
		}
	}
	for i := range rows {
		if dual := asDualStack(rows[i]); len(s.scoreRow(&dual).goals) > len(s.scoreRow(&rows[i]).goals) {
			rows[i] = dual
		}
		rows[i] = s.chooseProbes(rows[i])
	}
	return rows
}

// asDualStack makes an update row dual-stack, unless the row already sets its IP families.
func asDualStack(r Row) Row {
	if i := dimensionIndex("spec.ipFamilies"); r.before[i] == 0 && r.values[i] == 0 {
		both := Dimensions[i].valueNumber("both")
		r.before, r.values = new(r.before.with(i, both)), r.values.with(i, both)
	}
	return r
}

// pairedUpdateProbeOptions returns the probes of updateProbeOptions with other coverage goals: each effect of an update over each protocol, and each
// effect of setting, changing or clearing the field in each IP family.
func pairedUpdateProbeOptions(r *Row, dimension int) (options []probeOption) {
	from, to := r.before[dimension], r.values[dimension]
	transition, kind := from*(maxValuesPerDimension+1)+to, 2*min(from, 1)+min(to, 1)
	states := r.buildStates(nil)
	for _, o := range updateProbeOptions(r, dimension) {
		if o.probe.Unconnected {
			continue
		}
		addressed := &states[1]
		if o.probe.Former {
			addressed = &states[0]
		}
		features, paired := probeFeatures(&addressed.Services[0], o.probe), probeOption{probe: o.probe}
		for _, g := range o.goals {
			if family, protocol := features[2], features[3]; g[2] != 0 { // only a goal for an effect of the update has three elements; skip the others
				paired.goals = append(paired.goals, coverageGoal{g[0], protocol, transition}, coverageGoal{g[0], family, kind})
			}
		}
		options = append(options, paired)
	}
	return options
}
