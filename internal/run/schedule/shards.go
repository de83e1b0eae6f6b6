package schedule

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
)

// shardMachine stands for the machine of every shard, since shards must agree on the plan without knowing each other.
var shardMachine = Machine{Cores: 2, Clusters: 2}

// Shard returns the units of one shard, and a digest of the plan of all shards. Reports with different digests may
// leave gaps, so they do not merge.
func Shard(units []Unit, s candidate.Shard) (own []Unit, digest string) {
	shards, hash := divide(Ordered(units), s.Of), sha256.New()
	for n, shard := range shards {
		for _, u := range shard {
			fmt.Fprintln(hash, n, u.ServiceCIDR(), u.Nodes(), u.Cluster.ProxyMode)
			for _, item := range u.Items {
				fmt.Fprintln(hash, item.Key())
			}
		}
	}
	return shards[s.Index-1], fmt.Sprintf("%x", hash.Sum(nil)[:8])
}

// tolerancePercent is how much slower than the fastest plan one with fewer clusters may be. Recorded durations are less
// precise than that, and a cluster for a few leftover checks costs more than planned, because they hardly overlap.
const tolerancePercent = 10

// divide splits the sequence of all items into n parts, roughly minimizing the time of the slowest. A part is empty
// only if there are fewer than n items.
func divide(units []Unit, n int) [][]Unit {
	var most time.Duration
	for i := range units {
		most += units[i].Time()
	}
	seconds := sort.Search(int(most/time.Second)+1, func(s int) bool { return fill(units, n, time.Duration(s)*time.Second) != nil })
	fastest := time.Duration(seconds) * time.Second
	best := fill(units, n, fastest)
	for percent := 1; percent <= tolerancePercent; percent++ {
		if plan := fill(units, n, fastest+fastest*time.Duration(percent)/100); plan != nil && len(slices.Concat(plan...)) < len(slices.Concat(best...)) {
			best = plan
		}
	}
	return best
}

// fill gives each part in turn as many items as fit the limit. It returns nil if items remain.
func fill(units []Unit, n int, limit time.Duration) [][]Unit {
	parts, remaining := make([][]Unit, n), 0
	for _, u := range units {
		remaining += len(u.Items)
	}
	for p := range parts {
		most := min(remaining, max(1, remaining-(n-1-p))) // leave one for each later part
		count := sort.Search(most, func(k int) bool {
			head, _ := cut(units, k+1)
			return shardMachine.Time(Ordered(head)) > limit
		})
		if count == 0 && remaining > 0 {
			return nil
		}
		parts[p], units = cut(units, count)
		remaining -= count
	}
	if remaining > 0 {
		return nil
	}
	return parts
}

// cut splits units after their first n items.
func cut(units []Unit, n int) (head, tail []Unit) {
	for _, u := range units {
		k := min(n, len(u.Items))
		n -= k
		if k > 0 {
			head = append(head, u.with(u.Items[:k]))
		}
		if k < len(u.Items) {
			tail = append(tail, u.with(u.Items[k:]))
		}
	}
	return head, tail
}
