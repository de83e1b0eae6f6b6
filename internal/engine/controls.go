package engine

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/spec"
)

// breaksSync reports whether a finding is about the kind of plain Service that sync waits for.
func (st *Stage) breaksSync(f finding) bool {
	return f.control && (st.families != "4" || f.requirement != spec.ProxyDualStackAddresses)
}

func byLevel(a, b finding) int { return a.weight() - b.weight() }

// withoutEffectsOfControls keeps one failure of a plain Service, if there is any. It explains all others but those of a higher level.
// If only dual-stack Services fail, it counts against that feature and explains only their failures.
func (st *Stage) withoutEffectsOfControls(ctx context.Context, all []finding) []finding {
	ginkgo.GinkgoHelper()
	// A plain Service that fails only in the secondary IP family says nothing about the primary one.
	families := st.families
	rest := slices.DeleteFunc(slices.Clone(all), func(f finding) bool { return f.control && lastProbe(f.scenario).Family == 6 })
	if len(rest) > 0 && len(rest) < len(all) && byLevel(slices.MaxFunc(rest, byLevel), slices.MaxFunc(all, byLevel)) == 0 {
		all, st.families = rest, "4"
	}
	controls := slices.DeleteFunc(slices.Clone(all), func(f finding) bool { return !f.control })
	if len(controls) == 0 {
		return all
	}
	worst := slices.MaxFunc(controls, byLevel)
	onlyDualStack := families != "4" && worst.requirement == spec.ProxyClusterIPReachable && lastProbe(worst.scenario).Family == 4 &&
		st.sync(ctx, "4") && !st.sync(ctx, families)
	if onlyDualStack {
		worst.requirement, st.families = spec.ProxyDualStackAddresses, "4"
	}
	return append(slices.DeleteFunc(all, func(f finding) bool {
		return byLevel(f, worst) <= 0 && (!onlyDualStack || slices.Contains(featuresOf(f.scenario), spec.FeatureDualStack))
	}), worst)
}
