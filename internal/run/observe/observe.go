// Package observe implements `conformance init`, which finds out which features work, and how the implementation behaves where the specification leaves
// a choice (a declaration). Each observer runs as a check, to get the isolation, safeguards and cleanup of a normal run. Start at observers, then Read.
package observe

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
)

// enableEnvVar is the environment variable that registers the observers as checks.
const enableEnvVar = "CONFORMANCE_OBSERVE"

// Enable adds the observers to the checks of this process and of the workers that it starts. Call it before any check
// is listed.
func Enable() error { return os.Setenv(enableEnvVar, "1") }

// Enabled reports whether this process or its parent has called Enable.
func Enabled() bool { return os.Getenv(enableEnvVar) != "" }

// An observer is a check that finds out how the implementation behaves where the specification leaves a choice. Its body calls recordDeclaration.
type observer struct {
	declarations []spec.Declarable
	body         func(ctx context.Context, s *fixture)
}

var observers = []observer{
	{[]spec.Declarable{spec.AffinityScope}, observeAffinityScope},
	{[]spec.Declarable{spec.AffinityTimeout, spec.AffinityTimer}, observeAffinityTimeout},
	{[]spec.Declarable{spec.UDPFlows}, observeUDPFlows},
	{[]spec.Declarable{spec.NoEndpoints}, observeNoEndpoints},
	{[]spec.Declarable{spec.InternalLocalWithoutEndpoints, spec.NodelessEndpoints}, observeInternalLocal},
	{[]spec.Declarable{spec.ExternalLocalWithoutEndpoints}, observeExternalLocal},
	{[]spec.Declarable{spec.UnusedPort}, observeUnusedPort},
	{[]spec.Declarable{spec.NodePortLoopback}, observeNodePortLoopback},
	{[]spec.Declarable{spec.Hairpin}, observeHairpin},
	{[]spec.Declarable{spec.HostAccess}, observeHostAccess},
	{[]spec.Declarable{spec.ProxyHealth}, observeProxyHealth},
	{[]spec.Declarable{spec.LoadBalancers}, observeLoadBalancers},
}

// observerRequirement is the requirement that the observers are registered under. Every check needs a requirement, and all observers rely on this one.
const observerRequirement = spec.ProxyClusterIPReachable

func (o *observer) title() string { return "observes " + string(o.declarations[0]) }

func (o *observer) name() string { return checkid.Name(observerRequirement, o.title()) }

func (o *observer) loadBalancersNeeded() int {
	if slices.Contains(o.declarations, spec.LoadBalancers) {
		return 1
	}
	return 0
}

var _ = ginkgo.Describe("the behavior of an implementation", func() {
	if !Enabled() {
		return
	}
	for _, o := range observers {
		check.It(observerRequirement, o.title(), check.LoadBalancers(o.loadBalancersNeeded()), check.Timeout(5*time.Minute), check.Long(), func(ctx context.Context, net *check.Network) { o.body(ctx, newFixture(ctx, net)) })
	}
})

// recordDeclaration adds to the report which of the allowed behaviors was observed for d. A later call for the same d replaces the value.
func recordDeclaration(d spec.Declarable, value string) { check.Record(string(d), "%s", value) }

// basicRequirements maps each profile to a few of its requirements. A profile counts as working if each of them passes in at least one check. One pass
// is enough because it proves that the feature is supported. Other failures are then bugs, which leaving the feature unclaimed would hide.
var basicRequirements = map[spec.Profile][]spec.ID{
	spec.ProfileCore:                {spec.APIClusterIPAssigned, spec.ProxyTCPForwarded},
	spec.ProfileAPI:                 {spec.APIWatchFromVersion},
	spec.FeatureDryRun:              {spec.APIDryRunCreate},
	spec.FeatureDualStack:           {spec.ProxyDualStackAddresses},
	spec.FeatureEndpointControllers: {spec.ProxySelectorAllLabels},
	spec.FeatureExternalIPs:         {spec.ProxyExternalIPReachable},
	spec.FeatureExternalName:        {spec.APITypeExternalName},
	spec.FeatureFieldValidation:     {spec.APIFieldValidationStrict},
	spec.FeatureHeadlessService:     {spec.APIClusterIPNone},
	spec.FeatureHealthCheckNodePort: {spec.ProxyHealthCheckLocalEndpoints},
	spec.FeatureLoadBalancer:        {spec.ProxyLoadBalancerReachable},
	spec.FeatureNodePort:            {spec.ProxyNodePortEveryNode},
	spec.FeatureOpenAPI:             {spec.APIOpenapiPublished},
	spec.FeatureSCTP:                {spec.ProxySCTPForwarded},
	spec.FeatureServerSideApply:     {spec.APIApplyCreates},
	spec.FeatureServiceCIDR:         {spec.AllocServiceCIDRDefault},
	spec.FeatureServiceDNS:          {spec.ProxyDNSUnnamedPort},
	spec.FeatureServiceEnvironment:  {spec.ProxyEnvironmentClusterIP},
	spec.FeatureSourceRanges:        {spec.ProxyLoadBalancerSourceRanges},
	spec.FeatureTrafficDistribution: {spec.ProxyTrafficDistributionSameNode},
	spec.FeatureUDP:                 {spec.ProxyUDPForwarded},
	spec.FeatureWarnings:            {spec.APIWarningForm},
}

// fallbackRequirements maps a basic requirement to a substitute, for clusters without a routed external client or on an older release.
var fallbackRequirements = map[spec.ID]spec.ID{
	spec.ProxyLoadBalancerReachable:       spec.ProxyLoadBalancerFromCluster,
	spec.ProxyTrafficDistributionSameNode: spec.ProxyTrafficDistributionSameZone,
}

// declarationByProfile lists the profiles that count as working if the given behavior (declaration) could be observed. That needs no external client.
var declarationByProfile = map[spec.Profile]spec.Declarable{spec.FeatureSessionAffinity: spec.AffinityScope}

// Skip is a --skip pattern that removes the generated checks from the selection of Focus, because they take minutes if they fail.
const Skip = "*: generated*"

// Focus returns --focus patterns that select the observers and the checks of the basic requirements.
func Focus() (patterns []string) {
	for _, o := range observers {
		patterns = append(patterns, o.name())
	}
	for _, ids := range basicRequirements {
		for _, id := range ids {
			patterns = append(patterns, string(id)+": *")
		}
	}
	for _, id := range fallbackRequirements {
		patterns = append(patterns, string(id)+": *")
	}
	slices.Sort(patterns)
	return patterns
}
