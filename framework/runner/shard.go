package runner

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
)

// Divide assigns each check, with all its Service CIDRs, to one of n shards, and returns the shard by check name,
// counting from 1. The result depends only on the checks and n, so all processes agree. For checks of similar cost
// (check.Declaration.Alike), the counts of any two shards differ by at most one.
func Divide(declarations []check.Declaration, n int) map[string]int {
	ordered := slices.Clone(declarations)
	slices.SortStableFunc(ordered, func(a, b check.Declaration) int {
		return cmp.Or(cmp.Compare(a.Alike(), b.Alike()), cmp.Compare(runs(&b), runs(&a)), cmp.Compare(a.Name, b.Name))
	})
	shards := map[string]int{}
	load := make([]int, min(n, len(ordered))) // the number of results in each shard; surplus shards stay empty
	for len(ordered) > 0 {
		// Deal one check of this kind to each shard, the longest check to the least loaded shard.
		kind := ordered[0].Alike()
		count := 0
		for count < min(len(load), len(ordered)) && ordered[count].Alike() == kind {
			count++
		}
		for i, shard := range byLoad(load)[:count] {
			shards[ordered[i].Name] = shard + 1
			load[shard] += runs(&ordered[i])
		}
		ordered = ordered[count:]
	}
	return shards
}

// byLoad returns the indexes of the shards, the least loaded first.
func byLoad(load []int) []int {
	shards := make([]int, len(load))
	for i := range shards {
		shards[i] = i
	}
	slices.SortStableFunc(shards, func(a, b int) int { return cmp.Compare(load[a], load[b]) })
	return shards
}

// runs returns how many results a check has if the run names no Service CIDRs.
func runs(d *check.Declaration) int { return max(1, len(d.ServiceCIDRs)) }

// defaultShardSeed is the seed of shards if none is given. They start independently, so they could not agree on a random one.
const defaultShardSeed = 1

// NewSeed returns the seed for a run that was given none: a random one, or a fixed one if the run is sharded.
func (s *Selection) NewSeed() int64 {
	if s.Shard.Of > 0 {
		return defaultShardSeed
	}
	return rand.Int64N(1<<31-1) + 1
}

// Divided returns how many checks are divided among the shards, which is all the selected ones. It ignores Service
// CIDRs, so that the clusters of a run, which each have their own, divide the checks in the same way.
func (s *Selection) Divided(declarations []check.Declaration) int {
	return len(s.selected(declarations))
}

func (s *Selection) selected(declarations []check.Declaration) []check.Declaration {
	return slices.DeleteFunc(slices.Clone(declarations), func(d check.Declaration) bool { return !s.selects(d) })
}

// elsewhere returns the names of the checks that other shards run. It omits checks that the whole run leaves out
// because they need other Service CIDRs, so that every shard reports those.
func (s *Selection) elsewhere(whole check.Setup) map[string]bool {
	all := s.selected(whole.Plan())
	shards, names := Divide(all, s.Shard.Of), map[string]bool{}
	for _, d := range all {
		if shards[d.Name] != s.Shard.Index && !d.OtherRanges {
			names[d.Name] = true
		}
	}
	return names
}
