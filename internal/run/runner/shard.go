package runner

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/service-conformance/conformance/internal/check/harness"
)

// Divide assigns each check to one of n shards, and returns a map from check name to shard number, counting from 1. The result depends
// only on the checks and n, so all processes agree. Checks of similar cost (check.Declaration.Alike) are spread evenly: no shard gets
// more than one such check more than another shard. A check runs in the same shard for all its Service CIDRs.
func Divide(declarations []harness.Declaration, n int) map[string]int {
	ordered := slices.Clone(declarations)
	slices.SortStableFunc(ordered, func(a, b harness.Declaration) int {
		return cmp.Or(cmp.Compare(a.Alike(), b.Alike()), cmp.Compare(resultCount(&b), resultCount(&a)), cmp.Compare(a.Name, b.Name))
	})
	shards := map[string]int{}
	load := make([]int, min(n, len(ordered))) // the number of results in each shard; surplus shards stay empty
	for len(ordered) > 0 {
		// Give each shard one of the next checks of similar cost. The check with the most results goes to the least loaded shard.
		kind := ordered[0].Alike()
		count := 0
		for count < min(len(load), len(ordered)) && ordered[count].Alike() == kind {
			count++
		}
		for i, shard := range shardsByLoad(load)[:count] {
			shards[ordered[i].Name] = shard + 1
			load[shard] += resultCount(&ordered[i])
		}
		ordered = ordered[count:]
	}
	return shards
}

// shardsByLoad returns the indexes of the shards, the least loaded first.
func shardsByLoad(load []int) []int {
	shards := make([]int, len(load))
	for i := range shards {
		shards[i] = i
	}
	slices.SortStableFunc(shards, func(a, b int) int { return cmp.Compare(load[a], load[b]) })
	return shards
}

// resultCount returns how many results a check produces by default: one for each of its Service CIDRs.
func resultCount(d *harness.Declaration) int { return max(1, len(d.ServiceCIDRs)) }

// defaultShardSeed is the default seed of a sharded run. Shards start independently, so they cannot agree on a random seed.
const defaultShardSeed = 1

// NewSeed returns the seed for a run that was given none: a random one, or a fixed one if the run is sharded.
func (s *Selection) NewSeed() int64 {
	if s.Shard.Of > 0 {
		return defaultShardSeed
	}
	return rand.Int64N(1<<31-1) + 1
}

// Divided returns the number of selected checks, which the shards divide among them. It ignores Service CIDRs,
// so that every cluster of a run divides the checks in the same way, although their CIDRs differ.
func (s *Selection) Divided(declarations []harness.Declaration) int {
	return len(s.selectedChecks(declarations))
}

func (s *Selection) selectedChecks(declarations []harness.Declaration) []harness.Declaration {
	return slices.DeleteFunc(slices.Clone(declarations), func(d harness.Declaration) bool { return !s.Selects(d) })
}

// elsewhere returns the names of the checks that other shards run. It omits the checks that cannot run at all, because they need
// Service CIDRs that the cluster lacks, so that every shard reports those checks as left out.
func (s *Selection) elsewhere(whole harness.Setup) map[string]bool {
	all := s.selectedChecks(whole.Plan())
	shards, names := Divide(all, s.Shard.Of), map[string]bool{}
	for _, d := range all {
		if shards[d.Name] != s.Shard.Index && !d.OtherRanges {
			names[d.Name] = true
		}
	}
	return names
}
