// Package smallcluster tests that certification works on a small cluster: the reference implementation with two nodes and every admission restriction.
package smallcluster

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/selfcheck/selftest"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/reference"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	_ "github.com/service-conformance/conformance/suites/proxy"
)

type restrictedCluster struct {
	candidate.Candidate
	t            *testing.T
	admission    *environment.Admission
	runningCheck string
	results      []result.Result
}

func (c *restrictedCluster) Describe() candidate.Description {
	what := c.Candidate.Describe()
	what.Admission = c.admission
	return what
}

func (c *restrictedCluster) DataPlane(ctx context.Context, request candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	plane, err := c.Candidate.DataPlane(ctx, request)
	if err != nil {
		return nil, err
	}
	declared := min(cmp.Or(request.Backends, contract.UsualBackends), contract.MostBackends)
	return &podCountingPlane{DataPlane: plane, cluster: c, backendLimit: declared, nodeByBackend: map[candidate.PodName]string{}, nodeByClient: map[candidate.PodName]string{}}, nil
}

type podCountingPlane struct {
	candidate.DataPlane
	cluster                     *restrictedCluster
	backendLimit                int
	mu                          sync.Mutex
	nodeByBackend, nodeByClient map[candidate.PodName]string
}

func (p *podCountingPlane) Nodes() []candidate.Node {
	return p.DataPlane.Nodes()[:2]
}

func (p *podCountingPlane) addPodWithinLimit(pods map[candidate.PodName]string, added candidate.Pod, limit int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	pods[added.PodName] = added.Node
	for _, node := range pods {
		if node == added.Node {
			n++
		}
	}
	if n > limit && len(p.cluster.Describe().Faults) == 0 {
		p.cluster.t.Errorf("%s: %s is pod %d of its kind on the node; use fewer, or declare check.Backends", p.cluster.runningCheck, added.Name, n)
	}
}

func (p *podCountingPlane) StartPod(ctx context.Context, as candidate.Pod) (candidate.Pod, error) {
	if as.HostNetwork && p.cluster.admission != nil {
		return as, candidate.Restricted(environment.NoHostNetwork)
	}
	pod, err := p.DataPlane.StartPod(ctx, as)
	p.addPodWithinLimit(p.nodeByBackend, pod, p.backendLimit)
	return pod, err
}

func (p *podCountingPlane) LendPod(ctx context.Context, node string, ports []candidate.PodPort) (candidate.Pod, error) {
	pod, err := p.DataPlane.LendPod(ctx, node, ports)
	p.addPodWithinLimit(p.nodeByClient, pod, contract.MostClients)
	return pod, err
}

func (p *podCountingPlane) Remove(ctx context.Context, name candidate.PodName) error {
	p.mu.Lock()
	delete(p.nodeByBackend, name)
	p.mu.Unlock()
	return p.DataPlane.Remove(ctx, name)
}

func (p *podCountingPlane) Send(ctx context.Context, probes []candidate.Probe) ([][]candidate.Outcome, error) {
	if p.cluster.admission != nil && slices.ContainsFunc(probes, func(probe candidate.Probe) bool { return probe.From.Node != "" }) {
		return nil, candidate.Restricted(environment.NoHostNetwork)
	}
	return p.DataPlane.Send(ctx, probes)
}

func TestACertificateFitsAndStillFindsBugs(t *testing.T) {
	effort.Sweep(t)
	restricted := &environment.Admission{Refused: map[string]string{spec.FeatureExternalIPs: "denied"}}
	for _, r := range []environment.Restriction{environment.DefaultClass, environment.OverwrittenStatus, environment.NoHostNetwork, environment.NoServiceCIDRs} {
		restricted.Restrict(r, "denied")
	}
	cases := []struct {
		admission *environment.Admission
		fault     string
		fails     spec.ID
	}{
		{}, {admission: restricted},
		{restricted, "affinity-never-expires", spec.ProxyAffinityTimeout},
		{restricted, "internal-local-ignored", spec.ProxyInternalLocalDrops},
		{restricted, "masquerade-under-local", spec.ProxyExternalLocalClientAddress},
	}
	setup := selftest.Setups()[slices.IndexFunc(selftest.Setups(), func(s selftest.Setup) bool { return s.Certificate })]
	profiles := []spec.Profile{spec.ProfileDistribution}
	var turns []runner.Turn
	for _, x := range cases {
		options, selection := reference.Options{Seed: 1}, runner.Selection{Slow: true, Essential: true, Profiles: profiles}
		if x.fault != "" {
			options.Faults, _ = fault.Parse(x.fault)
			selection.Focus = []string{string(x.fails) + ": *"}
		}
		imitation, err := setup.Imitate(options)
		if err != nil {
			t.Fatal(err)
		}
		defer imitation.Close(t.Context())
		c := &restrictedCluster{Candidate: imitation, t: t, admission: x.admission}
		turns = append(turns, runner.Turn{Options: runner.Options{Selection: selection, Candidate: c, Seed: 1, Sink: func(e result.Event) {
			c.runningCheck = e.Check
			if e.Result != nil {
				c.results = append(c.results, *e.Result)
			}
		}}})
	}
	runner.InTurn(t.Context(), turns)
	for i, x := range cases {
		c := turns[i].Options.Candidate.(*restrictedCluster)
		r := report.Build(report.Run{Candidate: c.Describe(), Selection: &report.Selection{Profiles: profiles, Slow: true}}, c.results)
		if x.fault != "" {
			if got := r.ByID()[x.fails].Verdict; got != result.NonConformant {
				t.Errorf("with %s, %s is %s", x.fault, x.fails, got)
			}
			continue
		}
		for _, v := range r.Requirements {
			if x.admission != nil && v.ID == spec.ProxyLoadBalancerClassIgnored { // an overwritten status violates this requirement
				if v.Verdict != result.NonConformant {
					t.Errorf("%s is %s", v.ID, v.Verdict)
				}
			} else if v.Verdict == result.NonConformant || v.Verdict == result.Unknown || v.Level == spec.Must && (v.InPart || v.Verdict == result.NotJudged && !v.OutOfScope) {
				t.Errorf("restricted %t: %s is %s: %s", x.admission != nil, v.ID, v.Verdict, r.Why(v.ID, v.Verdict))
			}
		}
	}
}
