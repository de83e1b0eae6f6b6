package durations

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/run/catches"
	"github.com/service-conformance/conformance/internal/run/quick"
	"github.com/service-conformance/conformance/internal/run/runner"
)

const (
	// firstPassBudget limits the total Item.Cost of the checks that a run starts with (FirstPass). maxFirstPassCheckDuration limits each one's duration.
	firstPassBudget           = 720 * time.Second
	maxFirstPassCheckDuration = time.Minute
	// A check's score is the number of injected bugs (faults) that it catches, plus baseScoreBonus, because it may also catch real bugs that no fault imitates.
	baseScoreBonus = 0.25
	// firstGeneratedCheckBonus replaces baseScoreBonus for the first check of a generated series, which has hundreds of cases.
	firstGeneratedCheckBonus = 10
)

// FirstPass returns the names of the checks that a run starts with, and that --smoke is limited to. They are the --quick checks that catch the
// most injected bugs (faults) per second, best first, plus the first of each series of randomly generated checks unless it takes too long.
// The cheap checks of the other features follow.
var FirstPass = sync.OnceValue(func() (names []string) {
	ofQuick := quick.Checks()
	items := slices.DeleteFunc(Items(runner.Selection{ServiceCIDRs: []string{quick.ServiceCIDR()}}), func(i Item) bool {
		return i.Slow || i.Alone > maxFirstPassCheckDuration || !slices.Contains(ofQuick, i.Name)
	})
	worth, startedServers := scoreChecks(items), map[string]bool{}
	cost := func(i Item) time.Duration {
		return i.Cost() - serverStartCost*time.Duration(boolToInt(startedServers[i.Server]))
	}
	left := firstPassBudget
	for _, i := range items {
		left -= i.Cost() * time.Duration(boolToInt(i.FirstSlice))
	}
	for len(items) > 0 {
		best := slices.MaxFunc(items, func(a, b Item) int {
			return cmp.Compare(worth[a.Name]/cost(a).Seconds(), worth[b.Name]/cost(b).Seconds())
		})
		items = slices.DeleteFunc(items, func(i Item) bool {
			if i.Name == best.Name {
				left -= cost(i) * time.Duration(boolToInt(!i.FirstSlice))
				startedServers[i.Server] = i.Server != ""
			}
			return i.Name == best.Name
		})
		if left >= 0 || best.FirstSlice {
			names = append(names, best.Name)
		}
		items = slices.DeleteFunc(items, func(i Item) bool { return left < 0 && !i.FirstSlice })
	}
	return append(names, slices.DeleteFunc(ofQuick, func(name string) bool { return !quick.WidensSmoke(name) || slices.Contains(names, name) })...)
})

// scoreChecks maps each check's name to a score, which grows with the number of injected bugs (faults) for which catches.tsv lists that check.
// Scores add up to 1 within each sixbehaviors.Behavior (a group of requirements), so that a behavior gains no weight from having more faults.
func scoreChecks(items []Item) map[string]float64 {
	caught := map[[2]string]float64{}
	for key, entry := range catches.Stored() {
		if catches.Stored()[catches.Key{Fault: key.Fault, Setup: "quick"}].Check != "" {
			id, _, _ := strings.Cut(entry.Check, " ")
			caught[[2]string{key.Setup, id}]++
		}
	}
	worth, totals, behaviors := map[string]float64{}, map[string]float64{}, map[string]string{}
	for _, i := range items {
		id := checkid.Of(i.Name)
		n := max(caught[[2]string{"quick", id}], caught[[2]string{"in-use", id}])
		if k := slices.IndexFunc(i.CanFail(), quick.OfBehavior); k >= 0 && behaviors[i.Name] == "" {
			behaviors[i.Name], worth[i.Name] = sixbehaviors.Of(i.CanFail()[k]), n+max(baseScoreBonus, firstGeneratedCheckBonus*float64(boolToInt(i.FirstSlice)))
			totals[behaviors[i.Name]] += worth[i.Name]
		}
	}
	for name := range worth {
		worth[name] /= totals[behaviors[name]]
	}
	return worth
}
