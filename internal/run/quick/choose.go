package quick

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
)

// Option is a check that can run on kind.
type Option struct {
	Name         string
	Requirements []spec.ID
	// Seconds is what it adds to the time of the run.
	Seconds float64
	// Catches are the faults that it catches.
	Catches []string
}

// Required returns the requirements that a quick run tests whatever they cost: those that define a behavior, and a few more.
func Required() []spec.ID {
	ids := []spec.ID{
		spec.AllocStaticWholeLowerBand, spec.AllocNodePortUpperBandFirst, spec.APINodePortInUse, spec.APIPortValues,
		spec.APISessionAffinityTimeoutMaximum, spec.ProxyInternalClusterAllEndpoints, spec.ProxyExternalClusterAllEndpoints,
	}
	for _, b := range spec.Behaviors() {
		ids = append(ids, b.DefinedBy...)
	}
	return ids
}

// Choose selects a check for each required requirement, and then the checks that catch the most new faults per second
// for as long as they fit in the budget. The result is sorted by name.
func Choose(options []Option, required []spec.ID, budget float64) ([]Option, error) {
	options = slices.SortedFunc(slices.Values(options), byName) // ties must not depend on the order of declaration
	var chosen []Option
	caught := map[string]int{} // by how many of the chosen
	take := func(o Option) {
		chosen, budget = append(chosen, o), budget-o.Seconds
		for _, f := range o.Catches {
			caught[f]++
		}
	}
	caughtBy := func(o Option, n int) (faults float64) {
		for _, f := range o.Catches {
			if caught[f] == n {
				faults++
			}
		}
		return faults
	}
	best := func(fits func(Option) bool) (Option, bool) {
		fitting := slices.DeleteFunc(slices.Clone(options), func(o Option) bool { return !fits(o) })
		if len(fitting) == 0 {
			return Option{}, false
		}
		return slices.MaxFunc(fitting, func(a, b Option) int {
			return cmp.Or(cmp.Compare(caughtBy(a, 0)*b.Seconds, caughtBy(b, 0)*a.Seconds), cmp.Compare(b.Seconds, a.Seconds))
		}), true
	}

	for _, id := range required {
		tests := func(o Option) bool { return slices.Contains(o.Requirements, id) }
		if slices.ContainsFunc(chosen, tests) {
			continue
		}
		o, found := best(tests)
		if !found {
			return nil, fmt.Errorf("no check of %s can run in a quick run; change quick.Required", id)
		}
		take(o)
	}
	for fixed := len(chosen); ; {
		o, found := best(func(o Option) bool { return o.Seconds <= budget && caughtBy(o, 0) > 0 })
		if !found {
			return slices.SortedFunc(slices.Values(chosen), byName), nil
		}
		take(o)
		// The new check may have made earlier ones redundant.
		for i := len(chosen) - 2; i >= fixed; i-- {
			if earlier := chosen[i]; caughtBy(earlier, 1) == 0 {
				chosen, budget = slices.Delete(chosen, i, i+1), budget+earlier.Seconds
				for _, f := range earlier.Catches {
					caught[f]--
				}
			}
		}
	}
}

func byName(a, b Option) int { return cmp.Compare(a.Name, b.Name) }
