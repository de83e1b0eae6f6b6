package schedule

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/service-conformance/conformance/internal/environment"
)

// assumedShardMachine is the machine that every shard assumes, because all shards must compute the same plan without communicating.
var assumedShardMachine = Machine{Cores: 2, Clusters: 2}

// Shard returns the units of shard s, and a digest of the division into shards. Reports with different digests cannot be merged, because some checks
// might be in none of them.
func Shard(units []Unit, s environment.Shard) (own []Unit, digest string) {
	shards, hash := divideEvenly(Ordered(units), s.Of), sha256.New()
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

// acceptedSlowdownPercent is the slowdown, relative to the fastest plan, that is accepted in return for fewer clusters. Recorded durations are less
// precise than that, and a cluster for a few leftover checks takes longer than planned, because few of them run concurrently.
const acceptedSlowdownPercent = 10

// divideEvenly splits the items of all units, in order, into n parts, so that the slowest part is about as fast as possible. A part is empty only if
// there are fewer than n items.
func divideEvenly(units []Unit, n int) [][]Unit {
	var most time.Duration
	for i := range units {
		most += units[i].Time()
	}
	seconds := sort.Search(int(most/time.Second)+1, func(s int) bool { return packWithinLimit(units, n, time.Duration(s)*time.Second) != nil })
	fastest := time.Duration(seconds) * time.Second
	best := packWithinLimit(units, n, fastest)
	for percent := 1; percent <= acceptedSlowdownPercent; percent++ {
		if plan := packWithinLimit(units, n, fastest+fastest*time.Duration(percent)/100); plan != nil && len(slices.Concat(plan...)) < len(slices.Concat(best...)) {
			best = plan
		}
	}
	return best
}

// packWithinLimit fills n parts in order, each with as many items as can run within limit. It returns nil if some items do not fit.
func packWithinLimit(units []Unit, n int, limit time.Duration) [][]Unit {
	parts, remaining := make([][]Unit, n), 0
	for _, u := range units {
		remaining += len(u.Items)
	}
	for p := range parts {
		most := min(remaining, max(1, remaining-(n-1-p))) // leave one item for each later part
		count := sort.Search(most, func(k int) bool {
			head, _ := splitAfterItems(units, k+1)
			return assumedShardMachine.Time(Ordered(head)) > limit
		})
		if count == 0 && remaining > 0 {
			return nil
		}
		parts[p], units = splitAfterItems(units, count)
		remaining -= count
	}
	if remaining > 0 {
		return nil
	}
	return parts
}

// splitAfterItems splits units after their first n items.
func splitAfterItems(units []Unit, n int) (head, tail []Unit) {
	for _, u := range units {
		k := min(n, len(u.Items))
		n -= k
		if k > 0 {
			head = append(head, u.withItems(u.Items[:k]))
		}
		if k < len(u.Items) {
			tail = append(tail, u.withItems(u.Items[k:]))
		}
	}
	return head, tail
}
