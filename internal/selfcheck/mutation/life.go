package mutation

import (
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
)

// life is what the mutations that drop an event know about one object.
type life struct {
	predecessor    []*Field // the conditions that held when the last object with this name was deleted
	current, stale object   // the latest version, and the one before the latest change
	changes        map[*Field]int
	latest         []*Field // the conditions under which the latest change counts
}

// conditionsIn returns the values of When that hold for o.
func conditionsIn(kind string, o object) []*Field {
	return slices.DeleteFunc(slices.Clone(conditions[kind]), func(when *Field) bool { return !isSet(when, o) })
}

// advance takes note of the next version of the object.
func (l *life) advance(kind string, o object) {
	if l.current == nil {
		l.changes = map[*Field]int{}
	} else if changed(kind, l.current, o) {
		l.stale, l.latest = l.current, nil
		for _, when := range conditions[kind] {
			if isSet(when, l.current) || isSet(when, o) {
				l.changes[when]++
				l.latest = append(l.latest, when)
			}
		}
	}
	l.current = runtime.DeepCopyJSON(o)
}

// changed reports whether two versions differ in a field that kube-proxy reads.
func changed(kind string, a, b object) bool {
	return slices.ContainsFunc(fields, func(f *Field) bool {
		if f.Kind != kind {
			return false
		}
		if _, itemized := listKeys[f.String()]; itemized { // its items have excluded fields too
			return false
		}
		return !slices.EqualFunc(f.holders(a), f.holders(b), func(x, y object) bool { return reflect.DeepEqual(f.get(x), f.get(y)) })
	})
}

// drops reports whether m drops the latest event.
func (l *life) drops(m *Mutation, deleted bool) bool {
	switch m.Kind {
	case DropDeletion:
		return deleted && isSet(m.When, l.current)
	case DropRecreation:
		return !deleted && slices.Contains(l.predecessor, m.When)
	default:
		return !deleted && l.changes[m.When] == m.N && slices.Contains(l.latest, m.When)
	}
}

// instead returns the version that the proxy has if m drops the latest event, or nil.
func (l *life) instead(m *Mutation) object {
	switch m.Kind {
	case DropDeletion:
		return l.current
	case DropChange:
		return l.stale
	default:
		return nil
	}
}
