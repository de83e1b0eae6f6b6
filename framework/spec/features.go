package spec

import "slices"

// The optional features. A check may use one to test an unrelated requirement only if the implementation claims the feature.
const (
	FeatureDryRun              = "DryRun"
	FeatureDualStack           = "DualStack"
	FeatureEndpointControllers = "EndpointControllers"
	FeatureExternalIPs         = "ExternalIPs"
	FeatureExternalName        = "ExternalName"
	FeatureFieldValidation     = "FieldValidation"
	FeatureHeadlessService     = "HeadlessService"
	FeatureHealthCheckNodePort = "HealthCheckNodePort"
	FeatureLoadBalancer        = "LoadBalancer"
	FeatureNodePort            = "NodePort"
	FeatureOpenAPI             = "OpenAPI"
	FeatureSCTP                = "SCTP"
	FeatureServerSideApply     = "ServerSideApply"
	FeatureServiceCIDR         = "ServiceCIDR"
	FeatureServiceDNS          = "ServiceDNS"
	FeatureServiceEnvironment  = "ServiceEnvironment"
	FeatureSessionAffinity     = "SessionAffinity"
	FeatureSourceRanges        = "LoadBalancerSourceRanges"
	FeatureTrafficDistribution = "TrafficDistribution"
	FeatureUDP                 = "UDP"
	FeatureWarnings            = "Warnings"
)

var featureDependencies = map[string][]string{
	FeatureHealthCheckNodePort: {FeatureLoadBalancer},
	FeatureSourceRanges:        {FeatureLoadBalancer},
}

// FeaturesWithout returns the sorted features of all requirements, except the given features and those that depend on them.
func (c *Catalogue) FeaturesWithout(absent ...string) (features []string) {
	for _, r := range c.Requirements {
		lacks := slices.Contains(absent, r.Feature) ||
			slices.ContainsFunc(featureDependencies[r.Feature], func(f string) bool { return slices.Contains(absent, f) })
		if !lacks && !slices.Contains(features, r.Feature) {
			features = append(features, r.Feature)
		}
	}
	slices.Sort(features)
	return features
}

// DependsOn reports whether a feature cannot be used without another.
func DependsOn(feature, other string) bool {
	return slices.Contains(featureDependencies[feature], other)
}
