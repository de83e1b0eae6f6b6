package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/kindcluster"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/tier/kindconfig"
)

func (t *kindTier) diagnose(ctx context.Context, f *runFlags, p *pipeline.Plan) ([]preflight.Finding, error) {
	t.capacity = preflight.KindCapacity(ctx)
	clusters, err := t.planned(f, p)
	if err != nil {
		return nil, err
	}
	findings := []preflight.Finding{checksFinding(p, nil)}
	if len(clusters) > 0 {
		findings[0] = finding("checks", fmt.Sprintf("%d selected, of which up to %d will run", p.Checks, runnableOn(p, t.units)), nil)
	}
	for _, c := range clusters {
		text := fmt.Sprintf("a %d-node cluster with Service CIDR %s", 1+c.Workers+c.Spares, spec.ServiceCIDRs(c.ServiceCIDRs))
		if c.Spares > 0 {
			text += fmt.Sprintf(" (spare nodes for checks that reconfigure kube-proxy: %d)", c.Spares)
		}
		findings = append(findings, finding("creates", text, nil))
	}
	if p.Traffic {
		findings = append(findings, agentFinding(ctx))
	}
	return append(findings, t.findings(ctx, p, clusters)...), nil
}

// findings runs the preflight checks that doctor and run share.
func (t *kindTier) findings(ctx context.Context, p *pipeline.Plan, clusters []kindcluster.Options) (findings []preflight.Finding) {
	most := 0
	for _, c := range clusters {
		most = max(most, trafficNodes(&c))
	}
	if p.Traffic && most > 0 && most < 3 {
		findings = append(findings, preflight.Finding{Name: "nodes", Severity: preflight.Warning,
			Detail: fmt.Sprintf("only %d can carry test traffic, so checks and paths that need more are left out", most), Fix: "use two workers without a NoExecute taint to test them"})
	}
	return append(findings, preflight.Kind(ctx, clusters, trafficRuns(p), t.trafficWorkers)...)
}

func trafficRuns(p *pipeline.Plan) (n int) {
	for _, d := range p.Declarations {
		if d.Traffic {
			n += d.Runs
		}
	}
	return n
}

// trafficNodes returns the number of nodes that can run test pods, which tolerate NoSchedule taints on kind.
func trafficNodes(c *kindcluster.Options) int { return 1 + c.Workers - c.TaintedWorkers() }

// runnableOn counts the selected checks that at least one of the clusters is expected to have the capabilities for.
func runnableOn(p *pipeline.Plan, units []schedule.Unit) (n int) {
	runs := map[string]int{}
	note := func(what *candidate.Description, traffic bool) {
		for _, d := range p.Runnable(what) {
			if d.Traffic == traffic {
				runs[d.Name] = d.Runs
			}
		}
	}
	for _, u := range units {
		what := predictedDescription(new(u.Options()))
		note(&what, false)
		if len(u.Cluster.ServiceCIDRs) == 1 { // only the per-check API servers have both families
			what.Capabilities = slices.DeleteFunc(what.Capabilities, func(c spec.Capability) bool { return c == spec.DualStack })
		}
		if u.CarriesTraffic {
			note(&what, true)
		}
	}
	for _, count := range runs {
		n += count
	}
	return n
}

// predictedDescription describes a cluster that does not exist yet. It has every capability that its options do not rule out.
func predictedDescription(c *kindcluster.Options) candidate.Description {
	mode, proxy := candidate.ProxyModeCapability(cmp.Or(c.ProxyMode, candidate.DefaultProxyMode)), c.ProxyMode != kindcluster.NoProxy
	lacks := map[spec.Capability]bool{
		spec.VirtualClock: true, spec.PodObjects: true, spec.SCTP: true,
		spec.IPTablesMode: true, spec.NFTablesMode: true, spec.IPVS: true,
		spec.KubeProxy: !proxy, spec.ProxyMetrics: !proxy, spec.ProxyStops: !proxy && c.SetUp == "" || c.Spares > 0,
		spec.OwnNodes: c.Spares == 0, spec.ProxyConfiguration: c.Spares == 0,
		spec.TwoNodes: trafficNodes(c) < 2, spec.ThreeNodes: trafficNodes(c) < 3,
	}
	return candidate.Description{
		Version: "v" + kindconfig.Version(c.Images()[0]).String(), Disposable: true,
		Capabilities: slices.DeleteFunc(slices.Clone(spec.Capabilities), func(c spec.Capability) bool { return lacks[c] && c != mode }),
		Lacks:        slices.DeleteFunc(slices.Clone(spec.DataPlaneCapabilities), func(c spec.Capability) bool { return !lacks[c] }),
	}
}
