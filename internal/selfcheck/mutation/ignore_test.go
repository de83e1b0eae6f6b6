package mutation

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/watch"
)

func viewWith(s Scope) *view {
	return newView(func(context.Context, string) (Scope, error) { return s, nil })
}

// A mutation that no sample reaches is never drawn, so only those that the API rules out may be among them.
func TestSamplesReachEveryPossibleCondition(t *testing.T) {
	open := slices.DeleteFunc(All(), func(m *Mutation) bool { return m.Kind != Ignore })
	alwaysTrue := slices.Clone(predicates)
	for _, sample := range richSamples[:200] {
		ns := &namespace{services: map[string]*serviceState{}}
		for _, step := range sample() {
			for _, e := range step {
				ns.follow(e.Object["kind"].(string), e)
			}
			s := ns.services[sampleService]
			open = slices.DeleteFunc(open, func(m *Mutation) bool { return m.alters(s) })
			alwaysTrue = slices.DeleteFunc(alwaysTrue, func(p *predicate) bool { return s.current != nil && !p.holds(s, ignoredFields[0]) })
		}
	}
	for _, p := range alwaysTrue {
		t.Errorf("%q holds in every sample; vary it in richsamples.go, or list it in predicatetables.go", p.name)
	}
	var got []string
	for _, m := range open {
		got = append(got, m.Name)
	}
	if want := []string{
		"ignore sessionAffinity when spec.sessionAffinity was updated later",
		"ignore externalTrafficPolicy when spec.externalTrafficPolicy was updated later",
		"ignore timeoutSeconds when " + timeoutPath + " is 10800",
		"ignore timeoutSeconds when spec.sessionAffinity was updated later",
		"ignore timeoutSeconds when spec.sessionAffinityConfig was updated later",
		"ignore internalTrafficPolicy when spec.internalTrafficPolicy was updated later",
	}; !slices.Equal(got, want) {
		t.Errorf("no sample reaches:\n%s", strings.Join(got, "\n"))
	}
}

func TestEnumsAndNumbersOfTheSpecHaveValues(t *testing.T) {
	for prefix, parent := range map[string]reflect.Type{"spec.": reflect.TypeFor[corev1.ServiceSpec](), "spec.ports.": reflect.TypeFor[corev1.ServicePort]()} {
		for member := range parent.Fields() {
			path, of := prefix+jsonName(member), member.Type
			if of.Kind() == reflect.Pointer || of.Kind() == reflect.Slice {
				of = of.Elem()
			}
			if of.Kind() == reflect.String && of.PkgPath() != "" && enums[path] == nil || of.Kind() == reflect.Int32 && numbers[path].thresholds == nil {
				t.Errorf("%s has no values in predicatetables.go", path)
			}
		}
	}
}

func TestConditions(t *testing.T) {
	const on = "internalTrafficPolicy: Local, "
	// Each step is the spec of the next version, or "" for a deletion. The policy is ignored in those that start with "!".
	for condition, steps := range map[string][]string{
		"spec.type is NodePort":                        {on + "type: ClusterIP", "!" + on + "type: NodePort", "type: NodePort"},
		"spec.selector is unset":                       {"!" + on, on + "selector: {a: b}"},
		"spec.ports has length 2":                      {on + "ports: [{}]", "!" + on + "ports: [{}, {}]", on + "ports: [{}, {}, {}]"},
		"spec.ports.targetPort is a name":              {on + "ports: [{targetPort: 1}]", "!" + on + "ports: [{targetPort: 1}, {targetPort: a}]"},
		"spec.ports.port is above 1023":                {on + "ports: [{port: 1023}]", "!" + on + "ports: [{port: 1024}]"},
		"status.loadBalancer.ingress.ip is unset":      {on},
		"it was set at creation":                       {"!" + on, "type: ClusterIP", on},
		"it was set by an update":                      {on, "type: ClusterIP", "!" + on, "", on},
		"spec.type was updated later":                  {"type: ClusterIP", on + "type: NodePort", on + "type: NodePort", "!" + on + "type: ClusterIP"},
		"the Service was recreated with another value": {on, "", on, "type: ClusterIP", "", "!" + on},
	} {
		m, predicted, everIgnored, uid := Named("ignore internalTrafficPolicy when "+condition), false, false, 0
		applied, recorded := viewWith(Scope{Apply: m}), viewWith(Scope{Reached: func(r *Mutation) { predicted = predicted || r == m }})
		var e event
		for i, step := range steps {
			spec, want := strings.CutPrefix(step, "!")
			if e.Type = watch.Deleted; step != "" {
				e = event{watch.Modified, parse(t, fmt.Sprintf("{metadata: {namespace: ns, name: s, uid: u%d}, spec: {%s}}", uid, spec))}
			} else {
				uid++
			}
			recorded.translate(t.Context(), service, labels.Everything(), e)
			out, _ := applied.translate(t.Context(), service, labels.Everything(), e)
			everIgnored = everIgnored || want
			if got := step != "" && valueAt(out[0].Object, internalPolicyPath) == "Cluster"; got != want || predicted != everIgnored {
				t.Errorf("%s, step %d: ignored: %t, predicted so far: %t", condition, i+1, got, predicted)
			}
		}
	}
}

func TestEndpointSliceUpdatesTheWatchOfServices(t *testing.T) {
	f := &filter{view: viewWith(Scope{Apply: Named("ignore internalTrafficPolicy when the number of endpoints is 2")})}
	upstream, server := io.Pipe()
	defer server.Close()
	proxy, downstream := io.Pipe()
	go f.copyWatch(t.Context(), service, "3", labels.Everything(), json.NewDecoder(upstream), json.NewEncoder(downstream))
	received := json.NewDecoder(proxy)
	expect := func(lines ...string) {
		t.Helper()
		for _, want := range lines {
			var e event
			received.Decode(&e)
			if got := fmt.Sprintln(e.Type, e.Object["kind"], valueAt(e.Object, "metadata.resourceVersion"), valueAt(e.Object, internalPolicyPath)); got != want+"\n" {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
	}
	slice := func(version int, owner string) {
		f.view.translate(t.Context(), endpointSlice, labels.Everything(), event{watch.Modified, parse(t, fmt.Sprintf(`{addressType: IPv4, endpoints: [{}, {}],
  metadata: {namespace: ns, name: e, uid: e, resourceVersion: "%d", labels: {kubernetes.io/service-name: %s}}}`, version, owner))})
	}
	json.NewEncoder(server).Encode(event{watch.Added, parse(t, `{kind: Service, metadata: {namespace: ns, name: s, uid: s, resourceVersion: "4"}, spec: {internalTrafficPolicy: Local}}`)})
	expect("ADDED Service 4 Local")
	slice(7, "s")
	expect("MODIFIED Service 7 Cluster", "BOOKMARK Service 4 <nil>")
	slice(9, "other")
	expect("MODIFIED Service 9 Local", "BOOKMARK Service 4 <nil>")
}

func TestPositions(t *testing.T) {
	const whole = `{metadata: {namespace: ns, name: s, uid: u}, spec: {externalTrafficPolicy: Local, healthCheckNodePort: 9, clusterIP: 10.0.0.1,
  clusterIPs: [10.0.0.1, "fd00::1"], ipFamilies: [IPv4, IPv6], externalIPs: [a, b], ports: [{nodePort: 1}, {nodePort: 2}]}}`
	const ports = "[map[nodePort:1] map[nodePort:2]]"
	for where, want := range map[string][]string{
		"item 2 of spec.ports":       {"s.twin Cluster <nil> 10.0 [IPv4 IPv6] [a b] [map[nodePort:2]]", "s Local 9 10.0 [IPv4 IPv6] [a b] [map[nodePort:1]]"},
		"item 3 of spec.ports":       {"s Local 9 10.0 [IPv4 IPv6] [a b] " + ports},
		"item 1 of spec.ipFamilies":  {"s.twin Cluster 9 10.0 [IPv4] [a b] " + ports, "s Local 9 fd00 [IPv6] [a b] " + ports},
		"item 2 of spec.externalIPs": {"s.twin Cluster <nil> 240. [IPv4 IPv6] [b] [map[] map[]]", "s Local 9 10.0 [IPv4 IPv6] [a] " + ports},
	} {
		for _, control := range []bool{false, true} {
			if control {
				want[0] = strings.Replace(want[0], "Cluster", "Local", 1)
			}
			v := viewWith(Scope{Apply: Named("ignore externalTrafficPolicy on " + where), Control: control})
			added, _ := v.translate(t.Context(), service, labels.Everything(), event{watch.Added, parse(t, whole)})
			var got []string
			for _, e := range added {
				s := e.Object["spec"].(object)
				got = append(got, fmt.Sprintf("%s %s %v %.4s %v %v %v", valueAt(e.Object, "metadata.name"),
					s["externalTrafficPolicy"], s["healthCheckNodePort"], s["clusterIP"], s["ipFamilies"], s["externalIPs"], s["ports"]))
			}
			deleted, _ := v.translate(t.Context(), service, labels.Everything(), event{watch.Deleted, parse(t, whole)})
			left := store{}
			if left.note(append(added, deleted...)...); !slices.Equal(got, want) || len(left) > 0 {
				t.Errorf("%s: got %q, want %q; left after the deletion: %v", where, got, want, left)
			}
		}
	}
}

func TestUnobservable(t *testing.T) {
	const when = " when " + timeoutPath
	for name, want := range map[string]bool{
		"timeoutSeconds" + when + " is 180": false, "timeoutSeconds" + when + " is 300": true,
		"timeoutSeconds" + when + " is above 127": false, "timeoutSeconds" + when + " is above 3600": true,
		"timeoutSeconds when " + oneEndpoint: true, "timeoutSeconds when spec.type is NodePort": false,
		"sessionAffinity" + when + " is 86400": false,
	} {
		if got := Named("ignore " + name).Unobservable(); (got != "") != want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
