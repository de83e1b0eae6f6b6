package schedule

import (
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/milestones"
	"github.com/service-conformance/conformance/internal/run/quick"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
	_ "github.com/service-conformance/conformance/suites/allocation"
	_ "github.com/service-conformance/conformance/suites/apischema"
	_ "github.com/service-conformance/conformance/suites/proxy"
)

func defaultUnits(t *testing.T, focus ...string) []Unit {
	t.Helper()
	var clusters []kindcluster.Options
	for _, file := range kindcluster.Matrix() {
		cidrs, err := spec.ParseServiceCIDRs(file.ServiceCIDR)
		if err != nil {
			t.Fatal(err)
		}
		clusters = append(clusters, kindcluster.Options{ServiceCIDRs: cidrs, Workers: ptr.Deref(file.Workers, 2)})
	}
	return Units(runner.Selection{Focus: focus, OtherRanges: true}, clusters)
}

func listCheckAssignments(units []Unit) (all []string) {
	for _, u := range units {
		for _, i := range u.Items {
			all = append(all, u.ServiceCIDR()+" "+i.Key())
		}
	}
	slices.Sort(all)
	return all
}

func TestEveryCheckGetsAClusterThatCanRunIt(t *testing.T) {
	assigned := map[string]bool{}
	for _, u := range defaultUnits(t) {
		for _, i := range u.Items {
			assigned[i.Name] = true
			if i.Traffic && !u.CarriesTraffic {
				t.Errorf("%q is on a cluster that carries no traffic", i.Key())
			}
		}
	}
	for _, d := range harness.All() {
		if !assigned[d.Name] {
			t.Errorf("no cluster runs %q", d.Name)
		}
	}
}

func TestTheFirstClusterAnswersForEveryBehaviorFirst(t *testing.T) {
	first := Ordered(defaultUnits(t))[0]
	var clusters [][]durations.Item
	for _, u := range Ordered(defaultUnits(t)) {
		clusters = append(clusters, u.Items)
	}
	log, printed := milestones.New(clusters...), ""
	for _, i := range first.Items {
		if !i.Serial && slices.Contains(quick.SmokeChecks(), i.Name) {
			printed += log.Add(milestones.Result{Key: i.Key(), Tested: true})
		}
	}
	if strings.Count(printed, "first pass finished") != 1 {
		t.Errorf("after its first pass, the run printed %q", printed)
	}
	for _, b := range sixbehaviors.All() {
		for _, id := range b.DefinedBy {
			if !slices.ContainsFunc(first.Items, func(i durations.Item) bool { return i.First && slices.Contains(i.Requirements, id) }) {
				t.Errorf("no first check tests %s of %s", id, b.Name)
			}
		}
	}
}

func TestShardsRunEachCheckOnTheClusterOfTheWholeRun(t *testing.T) {
	for focus, counts := range map[string][]int{"*": {1, 2, 4, 7}, "api-type-values": {2, 6}, "alloc-example-*": {3}} {
		whole := defaultUnits(t, focus)
		for _, n := range counts {
			shards := divideEvenly(Ordered(whole), n)
			all := slices.Concat(shards...)
			if !slices.Equal(listCheckAssignments(all), listCheckAssignments(whole)) || len(all) > len(whole)+n-1 || slices.ContainsFunc(shards, func(s []Unit) bool { return len(s) == 0 }) {
				t.Errorf("%d shards of %s: %d items on %d clusters, but the whole run has %d on %d", n, focus, len(listCheckAssignments(all)), len(all), len(listCheckAssignments(whole)), len(whole))
			}
		}
	}
}

func TestAShardCreatesAnotherClusterOnlyForAClearGain(t *testing.T) {
	unit := func(seconds int) Unit {
		item := durations.Item{Declaration: &harness.Declaration{Traffic: true}, Time: time.Second}
		return Unit{CarriesTraffic: true, Items: slices.Repeat([]durations.Item{item}, seconds)}
	}
	for second, want := range map[int]int{440: 2, 200: 3} {
		if got := len(slices.Concat(divideEvenly([]Unit{unit(500), unit(second)}, 2)...)); got != want {
			t.Errorf("two shards for 500 s and %d s of checks create %d clusters, want %d", second, got, want)
		}
	}
}

func TestSlowRunsArePlannedWithTheirOwnDurations(t *testing.T) {
	planned := func(slow bool) time.Duration {
		u := Unit{Items: durations.Items(runner.Selection{Focus: []string{"alloc-upper-band-first"}, ServiceCIDRs: []string{"10.96.0.0/16"}, Slow: slow})}
		return u.Time()
	}
	if sampled, filled := planned(false), planned(true); filled < sampled+time.Minute {
		t.Errorf("filling a /16 is planned at %s, and sampling it at %s", filled, sampled)
	}
}

func TestTheDigestTellsPlansApart(t *testing.T) {
	units := defaultUnits(t, "alloc-*")
	_, first := Shard(units, environment.Shard{Index: 1, Of: 2})
	_, second := Shard(units, environment.Shard{Index: 2, Of: 2})
	if _, other := Shard(units[1:], environment.Shard{Index: 2, Of: 2}); first != second || first == other {
		t.Errorf("digests %s and %s of one plan, and %s of another", first, second, other)
	}
}

// With -v, this prints the simulated times.
func TestSimulatedRunsScaleOut(t *testing.T) {
	whole, took := defaultUnits(t), map[int]time.Duration{}
	for _, cores := range []int{2, 4, 8, 16} {
		m := Machine{Cores: cores, Clusters: cores}
		plan := m.Spread(whole, func([]Unit) bool { return true })
		took[cores] = m.Time(plan)
		t.Logf("%d cores: %.0f s on %d clusters", cores, took[cores].Seconds(), len(plan))
		if !slices.Equal(listCheckAssignments(plan), listCheckAssignments(whole)) {
			t.Errorf("%d cores run other checks than the whole run has", cores)
		}
		if tight := m.Spread(whole, func([]Unit) bool { return false }); len(tight) != len(whole) {
			t.Errorf("%d cores without memory to spare: %d clusters", cores, len(tight))
		}
	}
	if took[16] > took[4]/2 {
		t.Errorf("16 cores take %s, and 4 take %s", took[16], took[4])
	}
	for i, shard := range divideEvenly(Ordered(whole), 4) {
		d := assumedShardMachine.Time(Ordered(shard))
		t.Logf("shard %d/4: %.0f s on %d clusters", i+1, d.Seconds(), len(shard))
		if d > took[2]/3 {
			t.Errorf("that is more than a third of %s", took[2])
		}
	}
}
