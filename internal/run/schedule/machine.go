package schedule

import (
	"cmp"
	"slices"
	"time"
)

// Machine describes the resources that the kind clusters of a run share.
type Machine struct {
	Cores int
	// Clusters is the maximum number of clusters that may exist at once.
	Clusters int
}

// Needs returns the number of cores to reserve for u. Traffic checks get more, because they have time limits and become inconclusive on an
// overloaded machine.
func (m Machine) Needs(u *Unit) int {
	if u.SendsTraffic() {
		return min(3, m.Cores)
	}
	return 1
}

// Share returns the number of cores from which the i-th cluster (unit) derives its numbers of workers and extra API servers.
// Clusters without traffic checks split the cores that the other clusters do not reserve.
func (m Machine) Share(units []Unit, i int) int {
	if m.Clusters == 1 || len(units) == 1 {
		return m.Cores
	}
	if units[i].SendsTraffic() {
		return m.Needs(&units[i])
	}
	cores, others := m.Cores, len(units)
	for k := range units {
		if units[k].SendsTraffic() {
			cores, others = cores-m.Needs(&units[k]), others-1
		}
	}
	return max(1, cores/min(others, m.Clusters))
}

// Servers returns how many extra API servers to keep for a cluster with the given number of cores: one for each worker, plus two.
func Servers(cores int) int { return min(max(2*cores, 4), 16) + 2 }

// Time returns the expected duration of a run that starts the units in order, each as soon as enough cores and a cluster slot are free.
func (m Machine) Time(units []Unit) (total time.Duration) {
	cores, slots := make([]time.Duration, m.Cores), make([]time.Duration, min(m.Clusters, m.Cores)) // when each core and cluster slot becomes free
	var start time.Duration
	for i := range units {
		slices.Sort(cores)
		slices.Sort(slots)
		needs := m.Needs(&units[i])
		start = max(start, cores[needs-1], slots[0])
		slots[0] = start + units[i].Time()
		for k := range needs {
			cores[k] = slots[0]
		}
		total = max(total, slots[0])
	}
	return total
}

// Ordered returns the units in start order: those that send traffic first, then the others from longest to shortest.
func Ordered(units []Unit) []Unit {
	return slices.SortedStableFunc(slices.Values(units), func(a, b Unit) int {
		if a.SendsTraffic() || b.SendsTraffic() {
			return compareTrueFirst(a.SendsTraffic(), b.SendsTraffic())
		}
		return cmp.Compare(b.Time(), a.Time())
	})
}

// Spread splits the checks of the longest units over additional, identical clusters, if that shortens the run enough. The callback fits reports whether the
// machine has the memory and other resources for the given units.
func (m Machine) Spread(units []Unit, fits func([]Unit) bool) []Unit {
	const minSavingPerCluster = 2 * time.Minute
	best, copies := Ordered(units), make([][]Unit, len(units))
	for i := range units {
		copies[i] = units[i : i+1]
	}
	for range min(m.Cores, m.Clusters) - 1 {
		longest := 0
		for i := range copies {
			if copies[i][0].Time() > copies[longest][0].Time() {
				longest = i
			}
		}
		copies[longest] = slices.Concat(divideEvenly(units[longest:longest+1], len(copies[longest])+1)...)
		if plan := Ordered(slices.Concat(copies...)); m.Time(plan)+minSavingPerCluster < m.Time(best) && fits(plan) {
			best = plan
		}
	}
	return best
}
