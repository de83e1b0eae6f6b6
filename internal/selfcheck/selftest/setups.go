package selftest

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/run/quick"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/reference"
	"github.com/service-conformance/conformance/internal/tier/reference/absent"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// Setup is a way in which users run the checks, such as --quick on kind. The self-test imitates such a run's profiles, capabilities and known deviations.
type Setup struct {
	Name, Title string
	// ServiceCIDR is the Service CIDR of the setup's only cluster, or empty for the default set of kind clusters.
	ServiceCIDR string
	// Without lists the capabilities that the reference implementation has but the setup's cluster lacks.
	Without []spec.Capability
	// Existing is true if the run did not create the cluster. Certificate is true for a certification run on a disposable cluster.
	Existing, Certificate bool
	// Quick and Slow stand for --quick and --slow. Certificate implies Slow.
	Quick, Slow bool
}

var (
	capabilitiesMissingOnKind = []spec.Capability{spec.VirtualClock, spec.PodObjects, spec.SCTP, spec.NFTablesMode, spec.IPVS, spec.RawSockets}
	// capabilitiesMissingOnTwoWorkers applies to an existing single-stack cluster with two workers, whose external client is the testing machine.
	capabilitiesMissingOnTwoWorkers = slices.Concat(capabilitiesMissingOnKind, []spec.Capability{
		spec.ChosenServiceCIDR, spec.DualStack, spec.RestartControlPlane, spec.SeveralAPIServers, spec.RestartControllers, spec.ServiceCIDRController,
		spec.NarrowLinks, spec.OutsideBackends, spec.OwnNodes, spec.ProxyConfiguration, spec.ThreeNodes, spec.RoutedClient,
	})
)

// Setups returns the setups that the self-test covers, one for each column of the scorecard. A test compares them with published reports.
var Setups = sync.OnceValue(func() []Setup { // lazy, so that other commands do not pay for it
	return []Setup{
		{Name: "kind", Title: "default kind matrix", Without: capabilitiesMissingOnKind},
		{Name: "quick", Title: "kind with `--quick`", Without: capabilitiesMissingOnKind, ServiceCIDR: quick.ServiceCIDR(), Quick: true},
		{Name: "in-use", Title: "cluster in use, /16", ServiceCIDR: "10.96.0.0/16", Existing: true,
			Without: slices.Concat(capabilitiesMissingOnTwoWorkers, []spec.Capability{spec.ExhaustibleRange, spec.ManageServiceCIDRs})},
		{Name: "certificate-16", Title: "certificate, /16", ServiceCIDR: "10.96.0.0/16", Without: capabilitiesMissingOnTwoWorkers, Existing: true, Certificate: true},
		{Name: "certificate-12", Title: "certificate, /12", ServiceCIDR: "10.96.0.0/12", Without: capabilitiesMissingOnTwoWorkers, Existing: true, Certificate: true},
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

// runMetadata returns the report metadata of a run in this setup, including the known deviations of Kubernetes.
func (s *Setup) runMetadata(what candidate.Description) (report.Run, error) {
	expectations, err := report.RunExpectations(&what)
	if !s.Existing { // as on kind, checks share the ranges of the main cluster, because their extra API servers have no nodes
		what.Shared = &environment.SharedRanges{ServiceCIDRs: quick.ServiceCIDR(), NodePorts: spec.DefaultNodePorts.String()}
	}
	selection := s.selection()
	return report.Run{Candidate: what, Expectations: expectations, Selection: &report.Selection{
		Profiles: selection.Profiles, ServiceCIDRs: selection.ServiceCIDRs, Slow: selection.Slow, Quick: s.Quick,
	}}, err
}

// shouldCatch reports whether f breaks a MUST that the setup claims. For --quick, f must also fail one of the requirement groups in sixbehaviors.All.
func (s *Setup) shouldCatch(f *fault.Fault) bool {
	failsBehavior := func(id spec.ID) bool {
		return slices.ContainsFunc(sixbehaviors.All(), func(b sixbehaviors.Behavior) bool { return b.Includes(id) || b.FailedByRefusal(id) })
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

// imitatedCluster is the reference, restricted to behave like the cluster of a Setup.
type imitatedCluster struct {
	*Setup
	controlPlaneReference, dataPlaneReference *reference.Reference
	cidrs                                     []netip.Prefix
	description                               candidate.Description
}

// Imitate returns a reference that behaves like the setup's cluster.
func (s *Setup) Imitate(o reference.Options) (_ candidate.Candidate, err error) {
	c := &imitatedCluster{Setup: s}
	if c.controlPlaneReference, err = reference.New(o); err != nil {
		return nil, err
	}
	what := c.controlPlaneReference.Describe()
	what.Implementation, what.DataPlane.Name, what.ProxyMode = catalogues.Kubernetes, catalogues.KubeProxy, environment.DefaultProxyMode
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
	if c.dataPlaneReference, err = reference.New(o); err != nil {
		return nil, err
	}
	selection := s.selection()
	c.description.Unserved, _ = selection.Unserved(context.Background(), c) // as in a real run, if detecting features fails, all of them are tested
	return c, nil
}

func (c *imitatedCluster) Describe() candidate.Description { return c.description }

func (c *imitatedCluster) ControlPlane(ctx context.Context, request candidate.Request) (candidate.ControlPlane, error) {
	if c.Existing {
		if len(request.ServiceCIDRs) > 0 && !slices.Equal(request.ServiceCIDRs, c.cidrs) {
			return nil, candidate.Unavailable("the cluster has another Service CIDR")
		}
		if request.NodePorts != "" && request.NodePorts != spec.DefaultNodePorts.String() {
			return nil, candidate.Unavailable("the cluster has another node port range")
		}
		request.ServiceCIDRs = c.cidrs
	}
	return c.controlPlaneReference.ControlPlane(ctx, request)
}

func (c *imitatedCluster) DataPlane(ctx context.Context, request candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	plane, err := c.dataPlaneReference.DataPlane(ctx, request)
	switch {
	case err != nil:
		return nil, err
	case c.Existing:
		return struct{ candidate.DataPlane }{plane}, nil
	}
	// Checks find optional abilities by type assertion, so the wrapper hides those that a kind cluster lacks. There, a check can add nodes and stop
	// controllers, but cannot restart the API server that the nodes use (candidate.ServerOwner).
	return struct {
		candidate.DataPlane
		candidate.NodeOwner
		candidate.ControllerOwner
	}{plane, plane.(candidate.NodeOwner), plane.(candidate.ControllerOwner)}, nil
}

func (c *imitatedCluster) Close(ctx context.Context) error {
	return errors.Join(c.controlPlaneReference.Close(ctx), c.dataPlaneReference.Close(ctx))
}
