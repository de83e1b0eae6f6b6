package generated

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
)

var _ = ginkgo.Describe("generated scenarios", func() {
	for _, group := range coverage.Plan() {
		name := "generated: routes traffic correctly after each update of " + group.Subject
		id, options := spec.ProxyEveryWay, []any{engine.Diagnosing}
		switch group.Kind {
		case coverage.Update:
			id, options = group.Dimension().Requirement, append(options, check.Versions(group.Dimension().Versions))
		case coverage.Provisioned:
			name = "generated: routes load balancer traffic correctly after each update of " + group.Subject
			id, options = spec.ProxyLoadBalancerCreated, []any{engine.Diagnosing, kit.Provisions(engine.ProvisionedWidth)}
		case coverage.Pairs:
			name = "generated: routes traffic correctly for pairs of field values, group " + group.Subject
		case coverage.Triples:
			name = "generated: routes traffic correctly for triples of field values, group " + group.Subject
			options = append(options, check.Slow(), check.Deepens())
		}
		if group.Dimension() == nil { // groups that are not about one field also vary the affinity timeout (coverage.WithTimeout), so may fail on that too
			options = append(options, check.MayFail(spec.ProxyAffinityTimeout))
		}
		check.It(id, name, slices.Concat(options, dualStackOptionFor(id), []any{check.Backends(3), func(ctx context.Context, net *check.Network) {
			st := engine.NewStage(net)
			if group.Kind == coverage.Provisioned {
				st.Provision(ctx)
			}
			st.Run(ctx, &group)
		}})...)
	}

	check.It(spec.ProxyGapFollowed, "generated: serves pairs of field values that were written while the proxy is stopped", engine.Diagnosing, check.Needs(spec.ProxyStops), check.AloneUnless(spec.OwnNodes),
		func(ctx context.Context, net *check.Network) {
			st := engine.NewStage(net)
			st.WriteWhileStopped(ctx, kit.Stoppable(ctx, net))
			st.Run(ctx, &coverage.Plan()[slices.IndexFunc(coverage.Plan(), func(g coverage.Group) bool { return g.Kind == coverage.Pairs })])
		})

	check.It(spec.ProxyTopologyHintsUsed, "generated: honors endpoint conditions with each kind of hint", engine.Diagnosing, check.Versions(">=1.31"),
		func(ctx context.Context, net *check.Network) {
			st := engine.NewStage(net)
			scenarios, total := coverage.ConditionsWithHints(st.SupportsAll)
			life := st.Lifecycle()
			for i := range scenarios {
				scenarios[i] = life.Extend(scenarios[i], i, coverage.Delete)
			}
			st.RunScenarios(ctx, scenarios, total, total-len(scenarios), "")
		})

	for _, c := range []struct {
		requirement spec.ID
		title       string
		classes     []coverage.Class
		epilogue    []coverage.Step
		needs       []spec.Capability
	}{
		{spec.ProxyEveryWay, "serves every entry of lists with one, two and many entries", coverage.Lists, nil, nil},
		{spec.ProxyExternalIPReachable, "serves each of one, two and many external IPs", coverage.ExternalIPLists, nil, []spec.Capability{spec.RoutedClient}},
		{spec.ProxyEveryWay, "routes traffic correctly with equal port numbers, other spellings and fields of other types", coverage.Oddities, []coverage.Step{coverage.Delete}, nil},
	} {
		check.It(c.requirement, "generated: "+c.title, engine.Diagnosing, check.Needs(c.needs...), func(ctx context.Context, net *check.Network) {
			st := engine.NewStage(net)
			life := st.Lifecycle()
			st.RunClasses(ctx, c.classes, func(s scenario.Scenario, i int) scenario.Scenario { return life.Extend(s, i, c.epilogue...) })
		})
	}

	check.It(spec.ProxyEveryWay, "generated: routes traffic correctly for the Services of public charts", engine.Diagnosing, check.Backends(4), func(ctx context.Context, net *check.Network) {
		st := engine.NewStage(net)
		scenarios := st.Lifecycle().Surveyed(st.SupportsAll, "")
		st.RunScenarios(ctx, scenarios, len(scenarios), 0, "")
	})

	for i, feature := range []string{spec.FeatureHeadlessService, spec.FeatureExternalName} {
		check.It([]spec.ID{spec.ProxyDNSHeadless, spec.ProxyDNSExternalName}[i], "generated: resolves the Services of public charts that have no cluster IP", check.Claiming(feature), check.Backends(4), func(ctx context.Context, net *check.Network) {
			st := engine.NewStage(net)
			st.Resolve(ctx, "", st.Lifecycle().Surveyed(st.SupportsAll, feature)...)
		})
	}

	check.It(spec.ProxyServiceRecreated, "generated: serves a Service each time that it is deleted and created again at once, until it stays deleted",
		check.Also(spec.ProxyServiceRemoved), engine.Diagnosing,
		func(ctx context.Context, net *check.Network) {
			st := engine.NewStage(net)
			life := st.Lifecycle()
			st.RunClasses(ctx, coverage.Recreations, func(s scenario.Scenario, i int) scenario.Scenario {
				s = life.Extend(s, i, coverage.Replace, coverage.ReplaceInPlace, coverage.Replace, coverage.Delete)
				for k := range s.States { // Extend marks the steps that it appends as incidental (Epilogue), but this check exists to test those steps
					s.States[k].Epilogue = false
				}
				return s
			})
		})

	check.It(spec.ProxyEndpointRemoved, "generated: keeps a reused source port with its Service while backends move to another", engine.Diagnosing,
		func(ctx context.Context, net *check.Network) {
			scenarios := coverage.BackendsChangingHands()
			engine.NewStage(net).RunScenarios(ctx, scenarios, len(scenarios), 0, spec.ProxyEndpointRemoved)
		})

	check.It(spec.ProxyOtherTrafficUnaffected, "generated: leaves pods and other ports of the nodes reachable while Services come and go", engine.Diagnosing,
		func(ctx context.Context, net *check.Network) {
			st := engine.NewStage(net)
			st.WatchAllBystanders()
			life := st.Lifecycle()
			st.RunClasses(ctx, coverage.Intruders, func(s scenario.Scenario, i int) scenario.Scenario {
				return life.Extend(coverage.WithSamePort(s), i, coverage.Delete)
			})
		})

	for _, d := range coverage.DNSDimensions {
		check.It(d.Requirement, "generated: answers DNS queries correctly after each update of "+d.Name, append(dualStackOptionFor(d.Requirement), check.Claiming(d.Features...), check.Backends(3),
			func(ctx context.Context, net *check.Network) { engine.NewStage(net).Resolve(ctx, d.Name, d.Scenario()) })...)
	}
})

// dualStackOptionFor returns the check.DualStack option if the given requirement needs a dual-stack cluster, and nil otherwise.
func dualStackOptionFor(id spec.ID) []any {
	if slices.Contains(spec.Default().Get(id).Needs, spec.DualStack) {
		return []any{check.DualStack()}
	}
	return nil
}
