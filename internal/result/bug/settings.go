package bug

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Settings describe a Service, its endpoints and a request, as a Set of "name=value" pairs. In JSON and YAML they are a mapping.
type Settings string

// settingDefinition describes a property of a Service, its endpoints or a request that can trigger a bug.
type settingDefinition struct {
	// values lists the valid values. The first is the default, which Settings does not store.
	values []string
	// isIncidental marks a setting that many checks use for unrelated reasons. It becomes part of a traffic bug's pattern only if the requirement, or a case
	// without the setting, passed in the same run.
	isIncidental bool
}

func essentialSetting(values ...string) settingDefinition { return settingDefinition{values: values} }
func incidentalSetting(values ...string) settingDefinition {
	return settingDefinition{values: values, isIncidental: true}
}

// settingDefinitions defines all settings. Users' files depend on these names and values, so never rename or remove one.
var settingDefinitions = map[string]settingDefinition{
	"allocateLoadBalancerNodePorts": essentialSetting("true", "false"),
	"appProtocol":                   essentialSetting("unset", "set"),
	"clusterIP":                     essentialSetting("set", "None"),
	"dryRun":                        essentialSetting("false", "true"),
	"externalTrafficPolicy":         essentialSetting("Cluster", "Local"),
	"hints":                         essentialSetting("unset", "set"),
	"internalTrafficPolicy":         essentialSetting("Cluster", "Local"),
	"ipMode":                        essentialSetting("VIP", "Proxy"),
	"loadBalancerSourceRanges":      essentialSetting("unset", "set"),
	"protocol":                      essentialSetting("TCP", "UDP", "SCTP"),
	"publishNotReadyAddresses":      essentialSetting("false", "true"),
	"sessionAffinity":               essentialSetting("None", "ClientIP"),
	"subresource":                   essentialSetting("none", "status"),
	"targetPort":                    essentialSetting("number", "name"),
	"trafficDistribution":           essentialSetting("unset", "set"),

	"connection":           incidentalSetting("new", "reused"),
	"deleted":              incidentalSetting("false", "true"),
	"dualStack":            incidentalSetting("false", "true"),
	"endpointSlices":       incidentalSetting("one", "several"),
	"endpoints":            incidentalSetting("some", "none"),
	"endpointsChanged":     incidentalSetting("false", "true"),
	"externalIPs":          incidentalSetting("unset", "set"),
	"hairpin":              incidentalSetting("false", "true"),
	"hostNetwork":          incidentalSetting("false", "true"),
	"ipFamily":             incidentalSetting("IPv4", "IPv6"),
	"localEndpoints":       incidentalSetting("some", "none"),
	"ports":                incidentalSetting("one", "several"),
	"recreated":            incidentalSetting("false", "true"),
	"terminatingEndpoints": incidentalSetting("none", "some"),
	"timeoutSeconds":       incidentalSetting("default", "set"),
	"type":                 incidentalSetting("ClusterIP", "NodePort", "LoadBalancer", "ExternalName"),
	"unreadyEndpoints":     incidentalSetting("none", "some"),
	"updated":              incidentalSetting("false", "true"),
}

// Set adds a setting, unless the value is its default or invalid.
func (s *Settings) Set(name, value string) {
	if slices.Index(settingDefinitions[name].values, value) > 0 {
		s.insert(name + "=" + value)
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

// Flag sets the named two-valued setting to its non-default value if the parameter on is true. Otherwise it does nothing.
func (s *Settings) Flag(name string, on bool) {
	if on {
		s.Set(name, settingDefinitions[name].values[1])
	}
}

// Get returns the value of a setting, which may be its default.
func (s Settings) Get(name string) string {
	for pair := range strings.SplitSeq(string(s), separator) {
		if n, value, _ := strings.Cut(pair, "="); n == name {
			return value
		}
	}
	return cmp.Or(settingDefinitions[name].values...)
}

func (s Settings) all(yield func(name, value string) bool) {
	for pair := range strings.SplitSeq(string(s), separator) {
		if name, value, ok := strings.Cut(pair, "="); ok && !yield(name, value) {
			return
		}
	}
}

func (s Settings) areSatisfiedBy(other Settings) bool {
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

// Essential returns s without the incidental settings, which many checks use for unrelated reasons and which therefore say little about a bug.
func (s Settings) Essential() Settings {
	return s.filter(func(name, _ string) bool { return !settingDefinitions[name].isIncidental })
}

// Defined returns s without the settings that only earlier releases had.
func (s Settings) Defined() (kept Settings) {
	for name, value := range s.all {
		if settingDefinitions[name].values != nil {
			kept.insert(name + "=" + value)
		}
	}
	return kept
}

// triggeringSettings returns the settings that can trigger a bug. It omits ports, type and externalIPs, which only add addresses.
func (s Settings) triggeringSettings() Settings {
	return s.filter(func(name, _ string) bool {
		return name != "ports" && name != "type" && name != "externalIPs"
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
		value := scalarText(values[name])
		if value == "" || strings.ContainsAny(name, "="+separator) {
			return fmt.Errorf("json: when: %q needs exactly one value, as in {protocol: UDP}", name)
		}
		pairs = append(pairs, name+"="+value)
	}
	*s = Settings(SetOf(pairs...))
	return nil
}
