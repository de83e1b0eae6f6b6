package selftest

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/reference"
	"github.com/service-conformance/conformance/framework/reference/absent"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/run/quick"
)

// Setup is a way in which users run the checks. The reference imitates it with the same claim, capabilities and known deviations.
type Setup struct {
	Name, Title string
	// ServiceCIDR is that of the only cluster, or empty for the default matrix.
	ServiceCIDR string
	// Without are the capabilities of the reference that the cluster lacks.
	Without []spec.Capability
	// Existing means that the run did not create the cluster. Certificate means that the cluster is disposable and claims distribution.
	Existing, Certificate bool
	// Quick and Slow are the flags of those names. A certificate implies Slow.
	Quick, Slow bool
}

var (
	notOnKind = []spec.Capability{spec.VirtualClock, spec.PodObjects, spec.SCTP, spec.NFTablesMode, spec.IPVS, spec.RawSockets}
	// notOnTwoWorkers describes a single-stack cluster with the testing machine as the external client.
	notOnTwoWorkers = slices.Concat(notOnKind, []spec.Capability{
		spec.ChosenServiceCIDR, spec.DualStack, spec.RestartControlPlane, spec.SeveralAPIServers, spec.RestartControllers, spec.ServiceCIDRController,
		spec.NarrowLinks, spec.OutsideBackends, spec.OwnNodes, spec.ProxyConfiguration, spec.ThreeNodes, spec.RoutedClient,
	})
)

// Setups are the columns of the scorecard. A test compares their capabilities with the published reports.
var Setups = sync.OnceValue(func() []Setup { // lazy, so that other commands do not pay for it
	return []Setup{
		{Name: "kind", Title: "default kind matrix", Without: notOnKind},
		{Name: "quick", Title: "kind with `--quick`", Without: notOnKind, ServiceCIDR: quick.ServiceCIDR(), Quick: true},
		{Name: "in-use", Title: "cluster in use, /16", ServiceCIDR: "10.96.0.0/16", Existing: true,
			Without: slices.Concat(notOnTwoWorkers, []spec.Capability{spec.ExhaustibleRange, spec.ManageServiceCIDRs})},
		{Name: "certificate-16", Title: "certificate, /16", ServiceCIDR: "10.96.0.0/16", Without: notOnTwoWorkers, Existing: true, Certificate: true},
		{Name: "certificate-12", Title: "certificate, /12", ServiceCIDR: "10.96.0.0/12", Without: notOnTwoWorkers, Existing: true, Certificate: true},
	}
})

func (s *Setup) selection() runner.Selection {
	selection := runner.Selection{Slow: s.Slow || s.Certificate, Essential: s.Certificate && !s.Slow, OtherRanges: true}
	if s.ServiceCIDR != "" {
		selection.ServiceCIDRs = []string{s.ServiceCIDR}
	}
	if s.Certificate {
		selection.Profiles = []spec.Profile{spec.ProfileDistribution}
	}
	return selection
}

// run describes a run in the setup, with the known deviations of Kubernetes.
func (s *Setup) run(what candidate.Description) (report.Run, error) {
	expectations, err := report.RunExpectations(&what)
	if !s.Existing { // as on kind, where the API servers that checks start have no nodes
		what.Shared = &candidate.SharedRanges{ServiceCIDRs: quick.ServiceCIDR(), NodePorts: spec.DefaultNodePorts.String()}
	}
	selection := s.selection()
	return report.Run{Candidate: what, Expectations: expectations, Selection: &report.Selection{
		Profiles: selection.Profiles, ServiceCIDRs: selection.ServiceCIDRs, Slow: selection.Slow, Quick: s.Quick,
	}}, err
}

// concerns reports whether a fault breaks a MUST that the setup claims. A quick run covers only the six behaviors.
func (s *Setup) concerns(f *fault.Fault) bool {
	failsBehavior := func(id spec.ID) bool {
		return slices.ContainsFunc(spec.Behaviors(), func(b spec.Behavior) bool { return b.Includes(id) || b.FailedByRefusal(id) })
	}
	if s.Quick && !slices.ContainsFunc(f.Breaks, failsBehavior) {
		return false
	}
	claim := verdict.Claim{Profiles: s.selection().Profiles}
	return slices.ContainsFunc(f.Breaks, func(id spec.ID) bool {
		q := spec.Default().Get(id)
		return q.Level == spec.Must && claim.Includes(q)
	})
}

// imitation is the reference, restricted to behave like the cluster of a Setup.
type imitation struct {
	*Setup
	api, nodes  *reference.Reference
	cidrs       []netip.Prefix
	description candidate.Description
}

// Imitate returns a reference that behaves like the setup's cluster.
func (s *Setup) Imitate(o reference.Options) (_ candidate.Candidate, err error) {
	c := &imitation{Setup: s}
	if c.api, err = reference.New(o); err != nil {
		return nil, err
	}
	what := c.api.Describe()
	what.Implementation, what.DataPlane.Name, what.ProxyMode = catalogues.Kubernetes, catalogues.KubeProxy, candidate.DefaultProxyMode
	what.Lacks, what.Careful, what.Disposable = s.Without, s.Existing, s.Certificate
	what.Declarations[spec.LoadBalancers] = "none"
	if s.Existing {
		delete(what.Declarations, spec.LoadBalancers)
		c.cidrs = []netip.Prefix{netip.MustParsePrefix(s.ServiceCIDR)}
		if o.Absent, err = absent.Parse(spec.FeatureDualStack); err != nil {
			return nil, err
		}
	}
	c.description = what
	if c.nodes, err = reference.New(o); err != nil {
		return nil, err
	}
	selection := s.selection()
	c.description.Unserved, _ = selection.Unserved(context.Background(), c) // as in a run, a failed probe leaves nothing out
	return c, nil
}

func (c *imitation) Describe() candidate.Description { return c.description }

func (c *imitation) ControlPlane(ctx context.Context, request candidate.Request) (candidate.ControlPlane, error) {
	if c.Existing {
		if len(request.ServiceCIDRs) > 0 && !slices.Equal(request.ServiceCIDRs, c.cidrs) {
			return nil, candidate.Unavailable("the cluster has another Service CIDR")
		}
		if request.NodePorts != "" && request.NodePorts != spec.DefaultNodePorts.String() {
			return nil, candidate.Unavailable("the cluster has another node port range")
		}
		request.ServiceCIDRs = c.cidrs
	}
	return c.api.ControlPlane(ctx, request)
}

func (c *imitation) DataPlane(ctx context.Context, request candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	plane, err := c.nodes.DataPlane(ctx, request)
	switch {
	case err != nil:
		return nil, err
	case c.Existing:
		return struct{ candidate.DataPlane }{plane}, nil
	}
	// On kind, checks control nodes and controllers, but not the API server that the nodes use.
	return struct {
		candidate.DataPlane
		candidate.NodeOwner
		candidate.ControllerOwner
	}{plane, plane.(candidate.NodeOwner), plane.(candidate.ControllerOwner)}, nil
}

func (c *imitation) Close(ctx context.Context) error {
	return errors.Join(c.api.Close(ctx), c.nodes.Close(ctx))
}
