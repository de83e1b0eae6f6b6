// Package environment describes what a run finds out about the cluster under test, or is told of it: admission control, shared ranges,
// proxy settings and leftovers. Only the built-in tiers fill these in.
package environment

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Admission describes how a cluster's admission plugins, policies and webhooks treat Services, beyond what an API server does itself.
type Admission struct {
	// Labels, Annotations and Finalizers are the keys that admission control adds to Services, sorted.
	Labels      []string `json:"labels,omitempty"`
	Annotations []string `json:"annotations,omitempty"`
	Finalizers  []string `json:"finalizers,omitempty"`
	// Refused maps each feature that admission control rejects to the rejection message.
	Refused map[string]string `json:"refused,omitempty"`
	// Restrictions maps each Restriction that the cluster has to the response or value that revealed it.
	Restrictions map[Restriction]string `json:"restrictions,omitempty"`
	// Warnings are the warnings that an ordinary Service gets. No result depends on them, so reports leave them out.
	Warnings []string `json:"-"`
}

// Nothing reports whether admission control neither changes nor rejects anything.
func (a *Admission) Nothing() bool {
	return a == nil || len(a.Labels)+len(a.Annotations)+len(a.Finalizers)+len(a.Refused)+len(a.Restrictions) == 0
}

// Lines returns a human-readable description of the effects of admission control, one effect per line.
func (a *Admission) Lines() (lines []string) {
	if a == nil {
		return nil
	}
	var added []string
	for _, kind := range []struct {
		name string
		keys []string
	}{{"label", a.Labels}, {"annotation", a.Annotations}, {"finalizer", a.Finalizers}} {
		for _, key := range kind.keys {
			added = append(added, kind.name+" "+key)
		}
	}
	if len(added) > 0 {
		lines = append(lines, fmt.Sprintf("admission adds to Services: %s; the checks tolerate these additions", strings.Join(added, ", ")))
	}
	for _, text := range a.Warnings {
		lines = append(lines, fmt.Sprintf("admission warns about an ordinary Service, which the checks tolerate: %q", text))
	}
	for _, feature := range slices.Sorted(maps.Keys(a.Refused)) {
		lines = append(lines, fmt.Sprintf("admission rejects %s, so it is not tested: %s", feature, a.Refused[feature]))
	}
	for _, r := range slices.Sorted(maps.Keys(a.Restrictions)) {
		lines = append(lines, fmt.Sprintf("%s, so %s are not tested: %s", r.Cause(), r.Cases(), a.Restrictions[r]))
	}
	return lines
}
