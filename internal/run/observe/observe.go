// Package observe implements `conformance init`: it finds the value of each declaration and the features that work. Its observers are
// checks that record a value, so they share the isolation, safeguards and cleanup of a run. Start at observers, then Read.
package observe

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// enableVariable is the environment variable that registers the observers as checks.
const enableVariable = "CONFORMANCE_OBSERVE"

// Enable adds the observers to the checks of this process and of the workers that it starts. Call it before any check
// is listed.
func Enable() error { return os.Setenv(enableVariable, "1") }

// An observer calls found for each of its declarations that it can determine.
type observer struct {
	of   []spec.Declarable
	body func(ctx context.Context, s *stage)
}

var observers = []observer{
	{[]spec.Declarable{spec.AffinityScope}, affinityScope},
	{[]spec.Declarable{spec.AffinityTimeout, spec.AffinityTimer}, affinityTime},
	{[]spec.Declarable{spec.UDPFlows}, udpFlows},
	{[]spec.Declarable{spec.NoEndpoints}, noEndpoints},
	{[]spec.Declarable{spec.InternalLocalWithoutEndpoints, spec.NodelessEndpoints}, internalLocal},
	{[]spec.Declarable{spec.ExternalLocalWithoutEndpoints}, externalLocal},
	{[]spec.Declarable{spec.UnusedPort}, unusedPort},
	{[]spec.Declarable{spec.NodePortLoopback}, nodePortLoopback},
	{[]spec.Declarable{spec.Hairpin}, hairpin},
	{[]spec.Declarable{spec.HostAccess}, hostAccess},
	{[]spec.Declarable{spec.ProxyHealth}, proxyHealth},
	{[]spec.Declarable{spec.LoadBalancers}, loadBalancers},
}

// premise is the requirement that the observers are filed under, because all of them rely on it.
const premise = spec.ProxyClusterIPReachable

func (o *observer) title() string { return "observes " + string(o.of[0]) }

func (o *observer) name() string { return spec.CheckName(premise, o.title()) }

func (o *observer) loadBalancers() int {
	if slices.Contains(o.of, spec.LoadBalancers) {
		return 1
	}
	return 0
}

var _ = ginkgo.Describe("the behavior of an implementation", func() {
	if os.Getenv(enableVariable) == "" {
		return
	}
	for _, o := range observers {
		check.It(premise, o.title(), check.LoadBalancers(o.loadBalancers()), check.Timeout(5*time.Minute), check.Long(), func(ctx context.Context, net *check.Network) { o.body(ctx, newStage(ctx, net)) })
	}
})

// found records the value of a declaration. A later call for the same declaration replaces it.
func found(d spec.Declarable, value string) { check.Record(string(d), "%s", value) }

// samples are the basic requirements of each profile. A profile works if each of them passes in some check. A failure
// in another check is a bug in a feature that exists, which leaving it unclaimed would hide.
var samples = map[spec.Profile][]spec.ID{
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

// alternatives replace a sample requirement where it cannot be tested: without a routed client, or on an older release.
var alternatives = map[spec.ID]spec.ID{
	spec.ProxyLoadBalancerReachable:       spec.ProxyLoadBalancerFromCluster,
	spec.ProxyTrafficDistributionSameNode: spec.ProxyTrafficDistributionSameZone,
}

// shownBy lists the profiles that work if a declaration can be observed, which needs no external client.
var shownBy = map[spec.Profile]spec.Declarable{spec.FeatureSessionAffinity: spec.AffinityScope}

// Skip leaves the generated checks out of Focus. They take minutes if they fail.
const Skip = "*: generated*"

// Focus selects the observers and the checks of the sample requirements.
func Focus() (patterns []string) {
	for _, o := range observers {
		patterns = append(patterns, o.name())
	}
	for _, ids := range samples {
		for _, id := range ids {
			patterns = append(patterns, string(id)+": *")
		}
	}
	for _, id := range alternatives {
		patterns = append(patterns, string(id)+": *")
	}
	slices.Sort(patterns)
	return patterns
}
