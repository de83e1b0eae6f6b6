package durations

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/catches"
	"github.com/service-conformance/conformance/internal/run/quick"
)

const (
	// firstPassCost limits the total Cost of the first pass, and longestInFirstPass limits the duration of each of its checks.
	firstPassCost      = 720 * time.Second
	longestInFirstPass = time.Minute
	// unseenCatches is credited to each check of a behavior on top of the faults that it catches, because real bugs differ from those.
	unseenCatches = 0.25
	// sliceCatches is that credit for the first slice of a generated plan, which has hundreds of cases.
	sliceCatches = 10
)

// FirstPass returns the names of the checks that a run starts with, and that --smoke is limited to. They are the --quick checks
// that catch the most faults per second, best first, and the first slice of every generated plan unless it takes too long.
var FirstPass = sync.OnceValue(func() (names []string) {
	ofQuick := quick.Checks()
	items := slices.DeleteFunc(Items(runner.Selection{ServiceCIDRs: []string{quick.ServiceCIDR()}}), func(i Item) bool {
		return i.Slow || i.Alone > longestInFirstPass || !slices.Contains(ofQuick, i.Name)
	})
	worth, started := worthOf(items), map[string]bool{}
	cost := func(i Item) time.Duration { return i.Cost() - serverStart*time.Duration(boolToInt(started[i.Server])) }
	left := firstPassCost
	for _, i := range items {
		left -= i.Cost() * time.Duration(boolToInt(i.IsFirstSlice()))
	}
	for len(items) > 0 {
		best := slices.MaxFunc(items, func(a, b Item) int {
			return cmp.Compare(worth[a.Name]/cost(a).Seconds(), worth[b.Name]/cost(b).Seconds())
		})
		items = slices.DeleteFunc(items, func(i Item) bool {
			if i.Name == best.Name {
				left -= cost(i) * time.Duration(boolToInt(!i.IsFirstSlice()))
				started[i.Server] = i.Server != ""
			}
			return i.Name == best.Name
		})
		if left >= 0 || best.IsFirstSlice() {
			names = append(names, best.Name)
		}
		items = slices.DeleteFunc(items, func(i Item) bool { return left < 0 && !i.IsFirstSlice() })
	}
	return names
})

// worthOf counts the faults for which each check is the cheapest, on kind and on a cluster in use. The counts are scaled so that each
// behavior has the same weight, however many faults were written for it.
func worthOf(items []Item) map[string]float64 {
	caught := map[[2]string]float64{}
	for key, entry := range catches.Stored() {
		if catches.Stored()[catches.Key{Fault: key.Fault, Setup: "quick"}].Check != "" {
			id, _, _ := strings.Cut(entry.Check, " ")
			caught[[2]string{key.Setup, id}]++
		}
	}
	worth, totals, behaviors := map[string]float64{}, map[string]float64{}, map[string]string{}
	for _, i := range items {
		id := spec.DefaultCheckNames().ID(i.Name)
		n := max(caught[[2]string{"quick", id}], caught[[2]string{"in-use", id}])
		if k := slices.IndexFunc(i.CanFail(), quick.OfBehavior); k >= 0 && behaviors[i.Name] == "" {
			behaviors[i.Name], worth[i.Name] = spec.BehaviorOf(i.CanFail()[k]), n+max(unseenCatches, sliceCatches*float64(boolToInt(i.IsFirstSlice())))
			totals[behaviors[i.Name]] += worth[i.Name]
		}
	}
	for name := range worth {
		worth[name] /= totals[behaviors[name]]
	}
	return worth
}
