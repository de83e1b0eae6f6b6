package bug

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Settings describe a Service, its endpoints and a request, as a Set of "name=value". In a file they are a mapping.
type Settings string

// setting is one of the things that can trigger a bug.
type setting struct {
	// values starts with the default, which is not stored.
	values []string
	// incidental marks a setting that many checks use for unrelated reasons. It becomes part of a bug only if the
	// requirement also held in the same run.
	incidental bool
	// detail marks a fine-grained traffic setting. It becomes part of an entry only to exclude a case that passed.
	detail bool
}

func field(values ...string) setting      { return setting{values: values} }
func incidental(values ...string) setting { return setting{values: values, incidental: true} }

// vocabulary defines all settings. Users' files depend on these names and values, so never rename or remove one.
var vocabulary = withDetails(map[string]setting{
	"allocateLoadBalancerNodePorts": field("true", "false"),
	"appProtocol":                   field("unset", "set"),
	"clusterIP":                     field("set", "None"),
	"dryRun":                        field("false", "true"),
	"externalTrafficPolicy":         field("Cluster", "Local"),
	"hints":                         field("unset", "set"),
	"internalTrafficPolicy":         field("Cluster", "Local"),
	"ipMode":                        field("VIP", "Proxy"),
	"loadBalancerSourceRanges":      field("unset", "set"),
	"protocol":                      field("TCP", "UDP", "SCTP"),
	"publishNotReadyAddresses":      field("false", "true"),
	"sessionAffinity":               field("None", "ClientIP"),
	"subresource":                   field("none", "status"),
	"targetPort":                    field("number", "name"),
	"trafficDistribution":           field("unset", "set"),

	"connection":           incidental("new", "reused"),
	"deleted":              incidental("false", "true"),
	"dualStack":            incidental("false", "true"),
	"endpointSlices":       incidental("one", "several"),
	"endpoints":            incidental("some", "none"),
	"endpointsChanged":     incidental("false", "true"),
	"externalIPs":          incidental("unset", "set"),
	"hairpin":              incidental("false", "true"),
	"hostNetwork":          incidental("false", "true"),
	"ipFamily":             incidental("IPv4", "IPv6"),
	"localEndpoints":       incidental("some", "none"),
	"ports":                incidental("one", "several"),
	"recreated":            incidental("false", "true"),
	"terminatingEndpoints": incidental("none", "some"),
	"timeoutSeconds":       incidental("default", "set"),
	"type":                 incidental("ClusterIP", "NodePort", "LoadBalancer", "ExternalName"),
	"unreadyEndpoints":     incidental("none", "some"),
	"updated":              incidental("false", "true"),
})

// details lists the names of the fine-grained settings, keyed by their default and their other value.
var details = map[[2]string]string{
	{"unset", "set"}: `annotations conditions endpointHostname externalName generateName ingress ingressHostname labels loadBalancerIP
		nodeHints nodePorts portName selector serviceProxyName targetRef zoneHints`,
	{"set", "unset"}:   `nodeName`,
	{"one", "several"}: `externalAddresses protocols selectorLabels services servingEndpoints slicePorts sourceRanges`,
	{"false", "true"}: `longName nameStartsWithDigit prefixName longTimeout preferDualStack preferSameNode requestedClusterIP requestedNodePort
		afterFirstPort afterSecondPort longPortName highPort highTargetPort portIsNodePort portIsTargetPort sharedPortNumber
		afterFirstAddress unlistedAddress secondaryFamily toOwnNode toOtherNode loopback unconnected specialTraffic afterFirstNode afterSecondNode
		duplicateEndpoints endpointOnNode endpointOnOtherNode mirrored onlyTerminating unsetConditions wrongNodeName
		endpointAdded endpointRemoved readinessChanged slicesDeletedFirst idle proxyRestarted timedSession
		nodeRemoved nodeZoneChanged nodeAddressAdded inheritedAddress fixedPort fixedTargetPort afterFirstClient afterSecondClient
		ingressWithoutIP manyPorts manyEndpoints emptySlice unnumberedSlicePort unmatchedSlicePort
		allocateLoadBalancerNodePortsChanged externalIPsChanged externalTrafficPolicyChanged ingressChanged internalTrafficPolicyChanged
		ipFamiliesChanged labelsChanged loadBalancerSourceRangesChanged portsChanged publishNotReadyAddressesChanged selectorChanged
		sessionAffinityChanged sessionAffinityConfigChanged trafficDistributionChanged typeChanged`,
}

func withDetails(all map[string]setting) map[string]setting {
	for values, names := range details {
		for name := range strings.FieldsSeq(names) {
			all[name] = setting{values: values[:], incidental: true, detail: true}
		}
	}
	return all
}

// Set adds a setting, unless the value is its default or invalid.
func (s *Settings) Set(name, value string) {
	if slices.Index(vocabulary[name].values, value) > 0 {
		s.insert(name + "=" + value)
	}
}

// Add adds all settings of other.
func (s *Settings) Add(other Settings) {
	for pair := range strings.SplitSeq(string(other), separator) {
		if pair != "" {
			s.insert(pair)
		}
	}
}

func (s *Settings) insert(pair string) {
	at := 0
	for next := range strings.SplitSeq(string(*s), separator) {
		if next > pair {
			*s = (*s)[:at] + Settings(pair) + separator + (*s)[at:]
		}
		if next >= pair {
			return
		}
		at += len(next) + len(separator)
	}
	*s = Settings(strings.TrimPrefix(string(*s)+separator+pair, separator))
}

// Flag adds a setting that has only one value besides its default, if on is true.
func (s *Settings) Flag(name string, on bool) {
	if on {
		s.Set(name, vocabulary[name].values[1])
	}
}

// Get returns the value of a setting, which may be its default.
func (s Settings) Get(name string) string {
	for pair := range strings.SplitSeq(string(s), separator) {
		if n, value, _ := strings.Cut(pair, "="); n == name {
			return value
		}
	}
	return cmp.Or(vocabulary[name].values...)
}

func (s Settings) all(yield func(name, value string) bool) {
	for pair := range strings.SplitSeq(string(s), separator) {
		if name, value, ok := strings.Cut(pair, "="); ok && !yield(name, value) {
			return
		}
	}
}

// holdIn reports whether other has the same value for each of the settings.
func (s Settings) holdIn(other Settings) bool {
	for name, value := range s.all {
		if other.Get(name) != value {
			return false
		}
	}
	return true
}

func (s Settings) filter(keep func(name, value string) bool) (kept Settings) {
	for name, value := range s.all {
		if keep(name, value) {
			kept.Set(name, value)
		}
	}
	return kept
}

// Essential returns the settings that are not incidental.
func (s Settings) Essential() Settings {
	return s.filter(func(name, _ string) bool { return !vocabulary[name].incidental })
}

// WithoutDetails returns the settings without the fine-grained ones, which reports of revision 5 lack.
func (s Settings) WithoutDetails() Settings {
	return s.filter(func(name, _ string) bool { return !vocabulary[name].detail })
}

// trigger returns the settings without the details, and without those that checks set only to get more addresses.
func (s Settings) trigger() Settings {
	return s.filter(func(name, _ string) bool {
		return !vocabulary[name].detail && name != "ports" && name != "type" && name != "externalIPs"
	})
}

// Common returns the settings that all its arguments share.
func Common(all ...Settings) Settings {
	return cmp.Or(all...).filter(func(name, value string) bool {
		return !slices.ContainsFunc(all, func(s Settings) bool { return s.Get(name) != value })
	})
}

// MarshalJSON implements json.Marshaler.
func (s Settings) MarshalJSON() ([]byte, error) { return json.Marshal(maps.Collect(s.all)) }

// UnmarshalJSON implements json.Unmarshaler.
func (s *Settings) UnmarshalJSON(data []byte) error {
	var values map[string]json.RawMessage
	if json.Unmarshal(data, &values) != nil || values == nil {
		return fmt.Errorf("json: when is %.60s; write a mapping such as {protocol: UDP}, or omit it", data)
	}
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value := scalar(values[name])
		if value == "" || strings.ContainsAny(name, "="+separator) {
			return fmt.Errorf("json: when: %q needs exactly one value, as in {protocol: UDP}", name)
		}
		pairs = append(pairs, name+"="+value)
	}
	*s = Settings(SetOf(pairs...))
	return nil
}
