package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/kindconfig"
	"github.com/service-conformance/conformance/internal/tier/kubeproxy"
)

func (t *kindTier) diagnose(ctx context.Context, f *runFlags, p *pipeline.Plan) ([]preflight.Finding, error) {
	clusters, err := t.planForThisMachine(ctx, f, p)
	if err != nil {
		return nil, err
	}
	findings := []preflight.Finding{selectedChecksFinding(p, nil)}
	if len(clusters) > 0 {
		findings[0] = newFinding("checks", fmt.Sprintf("%d selected, of which up to %d will run", p.Checks, countRunnableChecks(p, t.plannedClusters)), nil)
	}
	for _, c := range clusters {
		text := fmt.Sprintf("a %d-node cluster with Service CIDR %s", 1+c.Workers+c.Spares, spec.ServiceCIDRs(c.ServiceCIDRs))
		if c.Spares > 0 {
			text += fmt.Sprintf(" (spare nodes for checks that reconfigure kube-proxy: %d)", c.Spares)
		}
		findings = append(findings, newFinding("creates", text, nil))
	}
	if p.Traffic {
		findings = append(findings, agentFinding(ctx))
	}
	return append(findings, t.preflightFindings(ctx, p, clusters)...), nil
}

// preflightFindings runs the preflight checks that doctor and run share.
func (t *kindTier) preflightFindings(ctx context.Context, p *pipeline.Plan, clusters []kindcluster.Options) (findings []preflight.Finding) {
	most := 0
	for _, c := range clusters {
		most = max(most, countTrafficNodes(&c))
	}
	if p.Traffic && most > 0 && most < 3 {
		findings = append(findings, preflight.Finding{Name: "nodes", Severity: preflight.Warning,
			Detail: fmt.Sprintf("only %d can carry test traffic, so checks and paths that need more are left out", most), Fix: "use two workers without a NoExecute taint to test them"})
	}
	return append(findings, preflight.Kind(ctx, t.machine, t.plannedClusters, countTrafficChecks(p), p.Quick != nil)...)
}

func countTrafficChecks(p *pipeline.Plan) (n int) {
	for _, d := range p.Declarations {
		if d.Traffic {
			n += d.Runs
		}
	}
	return n
}

// countTrafficNodes returns the number of nodes that can run test pods. The control plane counts, because test pods on kind tolerate its taint.
func countTrafficNodes(c *kindcluster.Options) int { return 1 + c.Workers - c.TaintedWorkers() }

// countRunnableChecks counts the selected checks that at least one of the planned clusters is expected to be able to run.
func countRunnableChecks(p *pipeline.Plan, units []schedule.Unit) (n int) {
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
		if len(u.Cluster.ServiceCIDRs) == 1 { // traffic checks use the cluster itself, which is single-stack, and not a dedicated API server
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

// predictedDescription describes a cluster that does not exist yet. It lacks VirtualClock, PodObjects, SCTP, and the capabilities that its options rule out.
func predictedDescription(c *kindcluster.Options) candidate.Description {
	mode, proxy := kubeproxy.ModeCapability(cmp.Or(c.ProxyMode, environment.DefaultProxyMode)), c.ProxyMode != kindcluster.NoProxy
	lacks := map[spec.Capability]bool{
		spec.VirtualClock: true, spec.PodObjects: true, spec.SCTP: true,
		spec.IPTablesMode: true, spec.NFTablesMode: true, spec.IPVS: true,
		spec.KubeProxy: !proxy, spec.ProxyMetrics: !proxy, spec.ProxyStops: !proxy && c.SetUp == "" || c.Spares > 0,
		spec.OwnNodes: c.Spares == 0, spec.ProxyConfiguration: c.Spares == 0,
		spec.TwoNodes: countTrafficNodes(c) < 2, spec.ThreeNodes: countTrafficNodes(c) < 3,
	}
	return candidate.Description{
		Version: "v" + kindconfig.Version(c.Images()[0]).String(), Disposable: true,
		Capabilities: slices.DeleteFunc(slices.Clone(spec.Capabilities), func(c spec.Capability) bool { return lacks[c] && c != mode }),
		Lacks:        slices.DeleteFunc(slices.Clone(spec.DataPlaneCapabilities), func(c spec.Capability) bool { return !lacks[c] }),
	}
}
