package scenario

import (
	"encoding/json"
	"maps"
	"slices"
)

// Traits returns the settings that affect the probe in the last state of s, as sorted strings such as "port.number=80". s must be a result of Focus.
// IDs and indexes are omitted, so that traits can be compared across scenarios.
func Traits(s Scenario) []string {
	last := &s.States[len(s.States)-1]
	probe := last.Probes[0]
	found := last.Service(probe.Service)
	if found == nil || probe.Port >= len(found.Ports) {
		return nil
	}
	traits := map[string]bool{}
	add := func(kind string, part any) {
		var node any
		data, _ := json.Marshal(part) // parts of scenarios always encode
		_ = json.Unmarshal(data, &node)
		collectLeafValues(kind, node, traits)
	}
	add("port", found.Ports[probe.Port])
	for _, l := range last.Slices {
		if l.Service != found.ID {
			continue
		}
		for _, port := range l.Ports {
			add("slicePort", port)
		}
		for _, e := range l.Endpoints {
			e.Pod /= Backends // keep only whether the pod is in the host network
			add("endpoint", e)
		}
	}
	service := *found
	service.ID, service.Ports = 0, nil
	add("service", service)
	probe.Service, probe.Port, probe.Node, probe.At = 0, 0, 0, 0
	add("probe", probe)
	return slices.Sorted(maps.Keys(traits))
}

// Trigger returns the settings (see Traits) that the minimized scenario s needs in order to fail, by comparing s with its passing variants. It returns
// nil if settings alone do not explain the failure, for example if it needs an earlier state or another Service.
func Trigger(s Scenario, passing []Scenario) (needed []string) {
	if len(s.States) > 1 || len(s.States[0].Services) > 1 {
		return nil
	}
	for _, variant := range passing {
		if LosesEndpoints(s, variant) {
			continue
		}
		lost := subtractTraits(Traits(s), Traits(variant))
		if len(lost) == 0 {
			return nil
		}
		needed = append(needed, lost...)
	}
	slices.Sort(needed)
	return slices.Compact(needed)
}

// WithoutTrigger returns, for each setting in trigger (such as "port.number=80"; see Traits), the variant of s that loses that setting and the fewest
// other settings. Only variants that the callback admit accepts are considered. It returns nil if s lacks any setting in trigger.
func WithoutTrigger(s Scenario, trigger []string, admit func(current, smaller Scenario) bool) (variants []Scenario) {
	traits := Traits(s)
	if len(subtractTraits(trigger, traits)) > 0 {
		return nil
	}
	closest, losses := map[string]Scenario{}, map[string]int{}
	for _, e := range slices.Concat(simplifyingEdits, removalEdits(s)) {
		smaller, valid := e.apply(s)
		if !valid || !admit(s, smaller) {
			continue
		}
		lost := subtractTraits(traits, Traits(smaller))
		for _, trait := range lost {
			// On a tie, keep the earlier variant: edits that remove a setting from all states come before edits that remove it from a single state.
			if fewest, found := losses[trait]; !found || len(lost) < fewest {
				closest[trait], losses[trait] = smaller, len(lost)
			}
		}
	}
	for _, trait := range trigger {
		if variant, found := closest[trait]; found {
			variants = append(variants, variant)
		}
	}
	return variants
}

func subtractTraits(all, others []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(trait string) bool { return slices.Contains(others, trait) })
}
