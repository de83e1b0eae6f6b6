package mutation

import (
	"slices"
	"strings"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
)

var ignoredFields = slices.DeleteFunc(slices.Clone(fields), func(f *Field) bool { return !slices.Contains(ignoredPaths, f.Path) })

// ignoreMutations crosses the ignored fields with the conditions, and with the positions in lists.
func ignoreMutations() (found []*Mutation) {
	for _, f := range ignoredFields {
		add := func(m Mutation, where string) {
			m.Kind, m.Object, m.Field = Ignore, service, f
			m.Name = string(Ignore) + " " + f.Name() + " " + where
			found = append(found, &m)
		}
		for _, p := range predicates {
			// The enum that turns the field on would make the condition always or never hold.
			if enums[p.path] == nil || !strings.HasPrefix(f.Path, p.path) {
				add(Mutation{condition: p}, "when "+p.name)
			}
		}
		for _, p := range positions() {
			if f.Path != internalPolicyPath || !p.isExternal() { // that policy is about cluster IPs only
				add(Mutation{position: p}, "on "+p.String())
			}
		}
	}
	return found
}

// quickSeconds is the length of the run that Unobservable assumes.
const quickSeconds = 300

// Unobservable says why no run of five minutes can tell m from a correct proxy, or returns "".
func (m *Mutation) Unobservable() string {
	switch {
	case m.condition == nil || m.Field.Path != timeoutPath:
		return ""
	case m.condition.name == oneEndpoint:
		return "with one endpoint, expiry changes nothing"
	case m.condition.path != timeoutPath:
		return ""
	}
	s := &serviceState{current: object{}}
	for seconds := 1; seconds < quickSeconds; seconds++ {
		if m.Field.set(s.current, float64(seconds)); m.alters(s) {
			return ""
		}
	}
	return "neither timeout expires within five minutes"
}

// alters reports whether an Ignore mutation applies to the Service.
func (m *Mutation) alters(s *serviceState) bool {
	switch {
	case m.Field.get(s.current) == nil:
		return false
	case m.Splits():
		return m.position.in(s.current)
	}
	return m.condition.holds(s, m.Field)
}

// ignore follows the Services and EndpointSlices of a namespace, and returns what its Ignore mutation makes of an event.
// Without a mutation, it notes which ones would apply.
func (v *view) ignore(ns *namespace, kind string, e event) []event {
	if kind == node || ns.Apply == nil && ns.Reached == nil || ns.Apply != nil && ns.Apply.Kind != Ignore {
		return []event{e}
	}
	for _, s := range ns.follow(kind, e) {
		switch {
		case ns.Apply == nil:
			for _, m := range all {
				if m.Kind == Ignore && !ns.reached[m] && m.alters(s) {
					ns.reach(m)
				}
			}
		case kind == service:
			return ns.present(s, e)
		case ns.Apply.alters(s) != s.mutated:
			v.invalidate(outdated{ns, s, (&unstructured.Unstructured{Object: e.Object}).GetResourceVersion()})
		}
	}
	if ns.Apply != nil && ns.Apply.Splits() { // kube-proxy ignores the EndpointSlices of a twin that does not exist
		return []event{{e.Type, twinOf(e.Object)}, e}
	}
	return []event{e}
}

// follow takes note of an event, and returns the Services that it concerns.
func (ns *namespace) follow(kind string, e event) (concerned []*serviceState) {
	named := func(name string) *serviceState {
		if ns.services[name] == nil {
			ns.services[name] = &serviceState{slices: map[string]object{}}
		}
		return ns.services[name]
	}
	u := &unstructured.Unstructured{Object: e.Object}
	name := u.GetName()
	if kind == service {
		s := named(name)
		if s.advance(e.Object); e.Type == watch.Deleted {
			s.advance(nil)
		}
		return []*serviceState{s}
	}
	owner := named(u.GetLabels()[discoveryv1.LabelServiceName])
	for _, s := range ns.services {
		if s == owner || s.slices[name] != nil { // the label can change
			delete(s.slices, name)
			concerned = append(concerned, s)
		}
	}
	if e.Type != watch.Deleted {
		owner.slices[name] = e.Object
	}
	return concerned
}

// present returns the events that show the proxy a version of a Service. A twin comes first and goes last, so that each address
// always has rules.
func (ns *namespace) present(s *serviceState, e event) []event {
	m, was := ns.Apply, s.mutated
	if s.mutated = m.alters(s); !s.mutated {
		if was && m.Splits() {
			return []event{e, {watch.Deleted, twinOf(e.Object)}}
		}
		return []event{e}
	}
	ns.reach(m)
	e.Object = runtime.DeepCopyJSON(e.Object)
	events := []event{e}
	if m.Splits() {
		events = []event{{e.Type, m.position.split(e.Object)}, e}
	}
	if !ns.Control {
		m.Field.set(events[0].Object, nil)
	}
	return events
}
