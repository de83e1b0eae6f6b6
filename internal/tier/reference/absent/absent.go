// Package absent lists the features that can be disabled in the reference implementation (see Parse). An implementation without a feature must
// still meet every other requirement, so the self-test removes each feature in turn to find the checks that depend on it by accident.
package absent

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
)

// Part is the component that lacks a feature.
type Part uint8

// The components. Some features exist in only one of them.
const (
	API Part = 1 << iota
	Proxy
)

// Hairpin traffic and host network access to Services can be disabled too. They are not features, but behaviors that an implementation declares.
const (
	Hairpin    = string(spec.Hairpin)
	HostAccess = string(spec.HostAccess)
)

var componentsByFeature = map[string]Part{
	spec.FeatureDryRun:              API,
	spec.FeatureDualStack:           API,
	spec.FeatureExternalIPs:         API | Proxy,
	spec.FeatureExternalName:        API,
	spec.FeatureFieldValidation:     API,
	spec.FeatureHeadlessService:     API,
	spec.FeatureHealthCheckNodePort: API | Proxy,
	spec.FeatureLoadBalancer:        API | Proxy,
	spec.FeatureNodePort:            API | Proxy,
	spec.FeatureOpenAPI:             API,
	spec.FeatureSCTP:                Proxy,
	spec.FeatureServerSideApply:     API,
	spec.FeatureServiceCIDR:         API,
	spec.FeatureServiceDNS:          Proxy,
	spec.FeatureServiceEnvironment:  Proxy,
	spec.FeatureSessionAffinity:     API | Proxy,
	spec.FeatureSourceRanges:        API | Proxy,
	spec.FeatureTrafficDistribution: API | Proxy,
	spec.FeatureUDP:                 Proxy,
	spec.FeatureWarnings:            API,
	Hairpin:                         Proxy,
	HostAccess:                      Proxy,
}

// Claimable reports whether the self-test can make the reference implementation claim the feature while lacking it. It is false for
// features that the environment provides, such as DNS, and for Hairpin and HostAccess, where faults already simulate a false claim.
func Claimable(feature string) bool {
	switch feature {
	case spec.FeatureDualStack, spec.FeatureServiceCIDR, spec.FeatureServiceDNS, spec.FeatureServiceEnvironment, Hairpin, HostAccess:
		return false
	}
	return componentsByFeature[feature] != 0
}

// proxyOnlyPrefix, as in "proxy:NodePort", marks a feature that the API server supports and the proxy lacks.
const proxyOnlyPrefix = "proxy:"

// Names returns the sorted names that Parse accepts: each feature, and "proxy:FEATURE" if the proxy alone can lack it.
func Names() []string {
	var names []string
	for name, p := range componentsByFeature {
		names = append(names, name)
		if p == API|Proxy {
			names = append(names, proxyOnlyPrefix+name)
		}
	}
	slices.Sort(names)
	return names
}

// Set maps each missing feature to the components that lack it. In a nil Set, nothing is missing. It is safe for concurrent reads.
type Set map[string]Part

// Parse returns the Set for the given names (see Names).
func Parse(names ...string) (Set, error) {
	s := Set{}
	for _, name := range names {
		feature, onlyProxy := strings.CutPrefix(name, proxyOnlyPrefix)
		p, known := componentsByFeature[feature]
		if !known || onlyProxy && p&Proxy == 0 {
			return nil, fmt.Errorf("cannot disable %q in the reference; choose from %s", name, strings.Join(Names(), ", "))
		}
		if onlyProxy {
			p = Proxy
		}
		s[feature] |= p
	}
	return s, nil
}

// In reports whether component p lacks the feature.
func (s Set) In(p Part, feature string) bool { return s[feature]&p != 0 }

// Has reports whether any component lacks the feature.
func (s Set) Has(feature string) bool { return s[feature] != 0 }

// Features returns the sorted names of the features that any component lacks.
func (s Set) Features() []string { return slices.Sorted(maps.Keys(s)) }
