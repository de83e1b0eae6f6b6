package plan

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/internal/model/writes"
)

func TestEveryKindMeetsEveryChangeByEveryVerb(t *testing.T) {
	for _, change := range Changes {
		kinds := 0
		for _, k := range Kinds {
			if !change.AppliesTo(k.Manifest(Placeholders())) {
				continue
			}
			kinds++
			verbs := func(persistAll bool, is func(Case) bool) int {
				seen := map[Verb]bool{}
				for _, c := range Cases(k, persistAll) {
					if c.Change == change && c.Verb != StatusPatch && is(c) {
						seen[c.Verb] = true
					}
				}
				return len(seen)
			}
			dryRuns, rejected := verbs(false, func(c Case) bool { return c.Obstacle == DryRun }), verbs(false, func(c Case) bool { return c.Obstacle > DryRun })
			if all := len(change.Verbs()); dryRuns != all || rejected == 0 || verbs(false, Case.Persists) == 0 || verbs(true, Case.Persists) != all {
				t.Errorf("%s: %s lacks a verb or an outcome", k.Name, change.Name)
			}
		}
		if kinds == 0 {
			t.Errorf("%s applies to no kind", change.Name)
		}
	}
}

func beforeAndAfter(c Case) (before, after *corev1.Service) {
	before = c.Kind.Manifest(Placeholders())
	return before, c.Change.Of(before, PlaceholdersFor(before))
}

// With each update verb, some Service gains, keeps and loses each type of IP and node port. Also, each Service type changes to every other.
func TestEveryTransitionIsPersisted(t *testing.T) {
	valueTypes := map[string]condition{
		"a cluster IP": hasClusterIP, "a secondary cluster IP": allOf(hasClusterIP, isDualStack), "a node port": allOf(hasNodePortType, hasNodePort), "a health check node port": hasHealthCheck,
	}
	seen, typeChanges := map[string]bool{}, map[string]bool{}
	for _, k := range Kinds {
		for _, c := range slices.DeleteFunc(Cases(k, false), func(c Case) bool { return !c.Persists() }) {
			before, after := beforeAndAfter(c)
			typeChanges[fmt.Sprint(before.Spec.Type, after.Spec.Type)] = true
			for valueType, has := range valueTypes {
				seen[fmt.Sprint(valueType, has(before), has(after), c.Verb)] = true
			}
		}
	}
	if len(typeChanges) != 4*4 {
		t.Errorf("changes of type: %v", typeChanges)
	}
	for valueType := range valueTypes {
		for what, has := range map[string][2]bool{"gains": {false, true}, "keeps": {true, true}, "loses": {true, false}} {
			for _, verb := range UpdateVerbs {
				if !seen[fmt.Sprint(valueType, has[0], has[1], verb)] {
					t.Errorf("no %s %s %s", verb, what, valueType)
				}
			}
		}
	}
}

// If Kubernetes adds a field to ServiceSpec, this test fails until some change in the plan sets that field.
func TestEveryFieldOfTheSpecChanges(t *testing.T) {
	changed := map[string]bool{}
	for _, k := range Kinds {
		for _, c := range applicableCases(k, slices.Concat(Changes, Options, optionChanges)) {
			before, after := beforeAndAfter(c)
			for _, d := range writes.Changed(before, after, "") {
				changed[d.Field] = true
			}
		}
	}
	if want := reflect.TypeFor[corev1.ServiceSpec]().NumField(); len(changed) != want {
		t.Errorf("%d of %d fields change: %v", len(changed), want, changed)
	}
}

func TestEveryRivalRequestsTheValue(t *testing.T) {
	e := Placeholders()
	for _, v := range []writes.Value{{Port: e.Port(New)}, {IP: netip.MustParseAddr(e.IP(New, corev1.IPv4Protocol))}, {IP: netip.MustParseAddr(e.IP(New, corev1.IPv6Protocol))}} {
		for _, way := range WaysToRequest(v, corev1.IPv4Protocol) {
			e.Stored = way.Kind.Manifest(e)
			request, err := way.Request(e.Stored, e)
			if err != nil {
				t.Fatal(err)
			}
			if w, err := request.Resolve(e.Stored); err != nil || !slices.Contains(writes.Held(w.Requested), v) {
				t.Errorf("%s does not request %s: %v", request.Body, v, err)
			}
		}
	}
}

func TestEveryKindIsRejectedAfterItHasRequestedItsValues(t *testing.T) {
	for _, k := range Kinds {
		for _, o := range []Obstacle{InvalidField, PortInUse} {
			planned := slices.ContainsFunc(Cases(k, false), func(c Case) bool {
				_, after := beforeAndAfter(c)
				return c.Verb == Create && c.Obstacle == o && after.Spec.ClusterIP != ""
			})
			if planned != hasClusterIP(k.Manifest(Placeholders())) {
				t.Errorf("%s, obstacle %d: planned = %t", k.Name, o, planned)
			}
		}
	}
}
