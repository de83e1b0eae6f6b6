package proxy

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/scenario"
	"github.com/service-conformance/conformance/internal/scenario/coverage"
)

// A check diagnoses at most maxFindings kinds of failure, and starts no further round of shrinking after shrinkFor.
const (
	maxFindings = 3
	shrinkFor   = 45 * time.Second
)

// diagnose shrinks one finding for each requirement, MUSTs first. The smaller scenario often names a more basic one.
func (st *stage) diagnose(ctx context.Context, all []finding) (diagnosed []check.Finding) {
	ginkgo.GinkgoHelper()
	deadline := time.Now().Add(st.net.Patiently(shrinkFor))
	if i := slices.IndexFunc(all, func(f finding) bool { return f.control }); i >= 0 {
		all, deadline = all[i:i+1], time.Time{} // a plain Service fails, which explains the rest
	}
	if st.env.AwaitIngress != nil {
		deadline = time.Time{} // each attempt would provision a load balancer
	}
	rank := map[spec.Level]int{spec.Should: 1, spec.May: 2}
	slices.SortStableFunc(all, func(a, b finding) int {
		return rank[spec.Default().Get(a.requirement).Level] - rank[spec.Default().Get(b.requirement).Level]
	})
	var tried []spec.ID
	for _, f := range all {
		if slices.Contains(tried, f.requirement) || len(diagnosed) == maxFindings {
			continue
		}
		tried = append(tried, f.requirement)
		f = st.shrink(ctx, f, deadline)
		if !slices.ContainsFunc(diagnosed, func(d check.Finding) bool { return d.Requirement == f.requirement }) {
			last := f.scenario.States[len(f.scenario.States)-1]
			probe := fmt.Sprintf("# then connect %s", last.Probes[0])
			diagnosed = append(diagnosed, check.Finding{
				Requirement: f.requirement, Message: f.table, Uses: featuresOf(f.scenario), Commands: append(st.env.Commands(0, f.scenario), probe),
			})
		}
	}
	check.Record("failed probes", "%d", len(all))
	return diagnosed
}

func (st *stage) shrink(ctx context.Context, f finding, deadline time.Time) finding {
	ginkgo.GinkgoHelper()
	premise := func(s scenario.Scenario) (spec.ID, bool) {
		last := len(s.States) - 1
		out, specified := st.cluster.Expect(s, last, s.States[last].Probes[0])
		return out.Premise, specified && st.supports(out.Requirements()...)
	}
	original, _ := premise(f.scenario)
	// Removing a field can itself be a special case, such as an unset condition, which would take the blame.
	admit := func(s scenario.Scenario) bool {
		id, ok := premise(s)
		return ok && (id == "" || id == original)
	}
	_, f = scenario.Shrink(f.scenario, f, st.width(), admit, func(candidates []scenario.Scenario) (results []*finding) {
		if time.Now().After(deadline) {
			return nil
		}
		var batch []*member
		for _, s := range candidates {
			batch = append(batch, st.member(s, false))
		}
		synced := true
		st.play(ctx, batch, false, func(what string, cases []check.Case) (observations []check.Observation) {
			for range 2 { // controllers may need the second turn
				synced = synced && st.sync(ctx)
				if observations = st.net.Glance(ctx, what, cases...); !slices.ContainsFunc(observations, func(o check.Observation) bool { return o.Failure != "" }) {
					break
				}
			}
			return observations
		})
		if !synced {
			return nil
		}
		for _, m := range batch {
			var result *finding
			if len(m.findings) > 0 && len(m.findings[0].scenario.States) == len(m.States) {
				result = &m.findings[0]
			}
			results = append(results, result)
		}
		return results
	})
	return f
}

// sync waits until a new, plain Service works on every node, and reports whether it did.
func (st *stage) sync(ctx context.Context) bool {
	ginkgo.GinkgoHelper()
	control := st.member(coverage.Plain(false), true)
	st.play(ctx, []*member{control}, false, func(_ string, cases []check.Case) []check.Observation {
		return st.net.Await(ctx, "another Service is created", check.ConvergenceBound, cases...)
	})
	return !control.stopped
}

// featuresOf lists the optional features that a scenario uses.
func featuresOf(s scenario.Scenario) (features []string) {
	for _, state := range s.States {
		for _, v := range state.Services {
			for feature, used := range map[string]bool{
				spec.FeatureNodePort: v.Type == corev1.ServiceTypeNodePort, spec.FeatureLoadBalancer: v.IsLoadBalancer(),
				spec.FeatureExternalIPs: len(v.External) > 0, spec.FeatureSourceRanges: len(v.Sources) > 0,
				spec.FeatureSessionAffinity: v.Affinity, spec.FeatureTrafficDistribution: v.Distribution != "",
				spec.FeatureDualStack: v.Families != "4", spec.FeatureEndpointControllers: v.Selector != "",
				spec.FeatureUDP: slices.ContainsFunc(v.Ports, func(p scenario.Port) bool { return p.Protocol == corev1.ProtocolUDP }),
			} {
				if used {
					features = append(features, feature)
				}
			}
		}
	}
	slices.Sort(features)
	return slices.Compact(features)
}
