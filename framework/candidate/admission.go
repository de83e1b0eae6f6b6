package candidate

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Admission is what the admission of a candidate does to Services beyond what an API server does by itself. Its
// operators may have configured plugins, policies and webhooks.
type Admission struct {
	// Labels, Annotations and Finalizers are what it adds to every Service: keys, sorted.
	Labels      []string `json:"labels,omitempty"`
	Annotations []string `json:"annotations,omitempty"`
	Finalizers  []string `json:"finalizers,omitempty"`
	// Refused are the features whose Services it refuses, with what it says.
	Refused map[string]string `json:"refused,omitempty"`
	// Restrictions are what else the cluster keeps checks from doing, with the evidence.
	Restrictions map[Restriction]string `json:"restrictions,omitempty"`
	// Warnings are those that an ordinary Service gets. No result depends on them, so reports leave them out.
	Warnings []string `json:"-"`
}

// Nothing reports whether it neither changes nor refuses Services.
func (a *Admission) Nothing() bool {
	return a == nil || len(a.Labels)+len(a.Annotations)+len(a.Finalizers)+len(a.Refused)+len(a.Restrictions) == 0
}

// Lines tell a person what it does, one line for each kind.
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
