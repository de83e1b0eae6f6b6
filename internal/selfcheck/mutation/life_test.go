package mutation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/watch"
)

// send translates events for Services, each given as "TYPE NAMESPACE UID PORT AFFINITY TARGET-PORT" and numbered from first.
// It returns what the proxy gets, as "TYPE UID:PORT@VERSION".
func send(t *testing.T, v *view, first int, lines ...string) (got []string) {
	t.Helper()
	for i, line := range lines {
		w := strings.Fields(line)
		o := parse(t, fmt.Sprintf(`{apiVersion: v1, kind: Service, metadata: {namespace: %s, name: s, uid: %s, resourceVersion: "%d"},
  spec: {ports: [{port: %s, targetPort: %s}], sessionAffinity: %s}}`, w[1], w[2], first+i, w[3], w[5], w[4]))
		events, err := v.translate(t.Context(), service, labels.Everything(), event{watch.EventType(w[0]), o})
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range events {
			u := unstructured.Unstructured{Object: e.Object}
			ports, _, _ := unstructured.NestedSlice(e.Object, "spec", "ports")
			got = append(got, fmt.Sprintf("%s %s:%v@%s", e.Type, u.GetUID(), objectsIn(ports)[0]["port"], u.GetResourceVersion()))
		}
	}
	return got
}

func TestDroppedEvents(t *testing.T) {
	const when = " of Service when spec.sessionAffinity"
	for name, c := range map[string]struct {
		mutation   string
		sent, seen []string
		reached    bool
	}{
		"a deletion with the field": {
			"drop deletion" + when,
			[]string{"ADDED ns a 80 ClientIP 1", "DELETED ns a 80 ClientIP 1"},
			[]string{"ADDED a:80@1"}, true,
		},
		"a deletion after the field was cleared": {
			"drop deletion" + when,
			[]string{"ADDED ns a 80 ClientIP 1", "MODIFIED ns a 80 None 1", "DELETED ns a 80 None 1"},
			[]string{"ADDED a:80@1", "MODIFIED a:80@2", "DELETED a:80@3"}, false,
		},
		"a recreation, for the life of the object": {
			"drop recreation" + when,
			[]string{"ADDED ns a 80 ClientIP 1", "DELETED ns a 80 ClientIP 1", "ADDED ns b 80 None 1", "MODIFIED ns b 81 None 1", "DELETED ns b 81 None 1", "ADDED ns c 80 ClientIP 1"},
			[]string{"ADDED a:80@1", "DELETED a:80@2", "ADDED c:80@6"}, true,
		},
		"the same name in another namespace": {
			"drop recreation of Service",
			[]string{"ADDED ns a 80 None 1", "DELETED ns a 80 None 1", "ADDED other b 80 None 1"},
			[]string{"ADDED a:80@1", "DELETED a:80@2", "ADDED b:80@3"}, false,
		},
		"the second change, until the third": {
			"drop change 2 of Service",
			[]string{"ADDED ns a 80 None 1", "MODIFIED ns a 81 None 1", "MODIFIED ns a 82 None 1", "MODIFIED ns a 82 None 2", "MODIFIED ns a 83 None 2"},
			[]string{"ADDED a:80@1", "MODIFIED a:81@2", "MODIFIED a:81@3", "MODIFIED a:81@4", "MODIFIED a:83@5"}, true,
		},
		"only changes with the field before or after": {
			"drop change 2" + when,
			[]string{"ADDED ns a 80 None 1", "MODIFIED ns a 81 None 1", "MODIFIED ns a 82 ClientIP 1", "MODIFIED ns a 83 None 1", "MODIFIED ns a 84 None 1"},
			[]string{"ADDED a:80@1", "MODIFIED a:81@2", "MODIFIED a:82@3", "MODIFIED a:82@4", "MODIFIED a:84@5"}, true,
		},
		"neither a new list nor an excluded field": {
			"drop change 2 of Service",
			[]string{"ADDED ns a 80 None 1", "ADDED ns a 80 None 1", "MODIFIED ns a 80 None 2", "MODIFIED ns a 81 None 2"},
			[]string{"ADDED a:80@1", "ADDED a:80@2", "MODIFIED a:80@3", "MODIFIED a:81@4"}, false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := Named(c.mutation)
			for _, apply := range []*Mutation{m, nil} { // a recording must predict whether the mutation alters anything
				reached := false
				got := send(t, newView(func(context.Context, string) (Scope, error) {
					return Scope{Apply: apply, Reached: func(r *Mutation) { reached = reached || r == m }}, nil
				}), 1, c.sent...)
				if reached != c.reached || apply != nil && !slices.Equal(got, c.seen) {
					t.Errorf("applied: %t; got %q (reached: %t), want %q", apply != nil, got, reached, c.seen)
				}
			}
		})
	}
}

func TestDroppedDeletionEndsWithItsNamespace(t *testing.T) {
	ended := false
	v := newView(func(_ context.Context, namespace string) (Scope, error) {
		if namespace == "other" {
			return Scope{}, nil
		}
		return Scope{Apply: Named("drop deletion of Service"), Ended: func(context.Context) bool { return ended }}, nil
	})
	got := send(t, v, 1, "ADDED ns a 80 None 1", "DELETED ns a 80 None 1", "ADDED other b 80 None 1",
		"ADDED again c 80 None 1", "DELETED again c 80 None 1", "ADDED again d 80 None 1")
	ended = true
	got = append(got, send(t, v, 7, "MODIFIED other b 81 None 1", "MODIFIED other b 82 None 1")...)
	want := []string{"ADDED a:80@1", "ADDED b:80@3", "ADDED c:80@4", "ADDED d:80@6", "DELETED a:80@6", "MODIFIED b:81@7", "MODIFIED b:82@8"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
