package bug

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/internal/catalogue/servicefield"
)

// Settings describe a Service, its endpoints and a request, as a Set of "name=value" pairs. In JSON and YAML they are a mapping.
type Settings string

// settingDefinitions defines all settings by name: those of a Service's fields, and the following ones of its history, its endpoints
// and the request. Users' files depend on these names and values, so never rename or remove one.
var settingDefinitions = withFieldSettings([]servicefield.Setting{
	essentialSetting("dryRun", "false", "true"),
	essentialSetting("hints", "unset", "set"),
	essentialSetting("protocol", "TCP", "UDP", "SCTP"),
	essentialSetting("subresource", "none", "status"),

	incidentalSetting("connection", "new", "reused"),
	incidentalSetting("deleted", "false", "true"),
	incidentalSetting("endpointSlices", "one", "several"),
	incidentalSetting("endpoints", "some", "none"),
	incidentalSetting("endpointsChanged", "false", "true"),
	incidentalSetting("hairpin", "false", "true"),
	incidentalSetting("hostNetwork", "false", "true"),
	incidentalSetting("ipFamily", "IPv4", "IPv6"),
	incidentalSetting("localEndpoints", "some", "none"),
	incidentalSetting("recreated", "false", "true"),
	incidentalSetting("terminatingEndpoints", "none", "some"),
	incidentalSetting("unreadyEndpoints", "none", "some"),
	incidentalSetting("updated", "false", "true"),
})

func essentialSetting(name string, values ...string) servicefield.Setting {
	return servicefield.Setting{Name: name, Values: values}
}

func incidentalSetting(name string, values ...string) servicefield.Setting {
	return servicefield.Setting{Name: name, Values: values, Incidental: true}
}

func withFieldSettings(settings []servicefield.Setting) map[string]servicefield.Setting {
	byName := map[string]servicefield.Setting{}
	for _, s := range settings {
		byName[s.Name] = s
	}
	for _, f := range servicefield.All {
		if f.Setting.Name != "" {
			byName[f.Setting.Name] = f.Setting
		}
	}
	return byName
}

// SettingsOf returns the settings of svc that can trigger a bug, such as its type and traffic policies.
func SettingsOf(svc *corev1.Service) (s Settings) {
	for _, f := range servicefield.All {
		s.Set(f.Setting.Name, f.SettingOf(svc))
	}
	return s
}

// Set adds a setting, unless the value is its default or invalid.
func (s *Settings) Set(name, value string) {
	if slices.Index(settingDefinitions[name].Values, value) > 0 {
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
		s.Set(name, settingDefinitions[name].Values[1])
	}
}

// Get returns the value of a setting, which may be its default.
func (s Settings) Get(name string) string {
	for pair := range strings.SplitSeq(string(s), separator) {
		if n, value, _ := strings.Cut(pair, "="); n == name {
			return value
		}
	}
	return cmp.Or(settingDefinitions[name].Values...)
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
	return s.filter(func(name, _ string) bool { return !settingDefinitions[name].Incidental })
}

// Defined returns s without the settings that only earlier releases had.
func (s Settings) Defined() (kept Settings) {
	for name, value := range s.all {
		if settingDefinitions[name].Values != nil {
			kept.insert(name + "=" + value)
		}
	}
	return kept
}

// Triggering returns the settings that can trigger a bug. It omits ports, type and externalIPs, which only add addresses.
func (s Settings) Triggering() Settings {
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
