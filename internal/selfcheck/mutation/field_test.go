package mutation

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
)

// reviewed lists the fields that are mutated because kube-proxy reads them.
var reviewed = map[string]string{
	service: `metadata.labels[service.kubernetes.io/service-proxy-name] spec.ports spec.ports.name spec.ports.protocol spec.ports.port
		spec.ports.nodePort spec.clusterIP spec.clusterIPs spec.type spec.externalIPs spec.sessionAffinity spec.loadBalancerSourceRanges
		spec.externalTrafficPolicy spec.healthCheckNodePort spec.sessionAffinityConfig.clientIP.timeoutSeconds spec.ipFamilies
		spec.internalTrafficPolicy status.loadBalancer.ingress status.loadBalancer.ingress.ip status.loadBalancer.ingress.ipMode`,
	endpointSlice: `metadata.labels[kubernetes.io/service-name] metadata.labels[service.kubernetes.io/headless]
		metadata.annotations[endpoints.kubernetes.io/last-change-trigger-time] addressType endpoints endpoints.addresses
		endpoints.conditions.ready endpoints.conditions.serving endpoints.conditions.terminating endpoints.nodeName
		endpoints.hints.forZones endpoints.hints.forNodes ports ports.name ports.protocol ports.port`,
	node: `metadata.deletionTimestamp metadata.labels[topology.kubernetes.io/zone] spec.podCIDRs spec.taints status.addresses`,
}

func TestEveryAPIFieldIsReviewedOrExcluded(t *testing.T) {
	want := map[string]bool{}
	for kind, paths := range reviewed {
		for path := range strings.FieldsSeq(paths) {
			want[kind+" "+path] = true
		}
	}
	for _, f := range fields {
		if !want[f.String()] {
			t.Errorf("%s is new: add it to reviewed, with its default in tables.go, or exclude it there with a reason", f)
		}
		delete(want, f.String())
	}
	for name := range want {
		t.Errorf("%s is no longer enumerated", name)
	}
}

func TestNewFieldIsEnumerated(t *testing.T) {
	type Service struct {
		Spec struct {
			Selector map[string]string `json:"selector"`
			Novel    *struct {
				Weight int `json:"weight,omitempty"`
			} `json:"novel"`
		} `json:"spec"`
	}
	if got := fieldsOf(reflect.TypeFor[Service]()); len(got) != 1 || got[0].String() != "Service spec.novel.weight" {
		t.Errorf("got %v, want only Service spec.novel.weight", got)
	}
}

func TestTablesNameExistingFields(t *testing.T) {
	enumerated := func(in []*Field, name string) bool {
		return slices.ContainsFunc(in, func(f *Field) bool {
			rest, found := strings.CutPrefix(f.String(), name)
			return found && (rest == "" || rest[0] == '.' || rest[0] == '[')
		})
	}
	for _, name := range slices.Concat(slices.Collect(maps.Keys(mapKeys)), slices.Collect(maps.Keys(listKeys)), slices.Collect(maps.Keys(defaults)), slices.Collect(maps.Keys(roles)), onePerFamily) {
		if !enumerated(fields, name) {
			t.Errorf("%s is in a table, but is not enumerated", name)
		}
	}
	exclusions := excluded
	excluded = nil
	t.Cleanup(func() { excluded = exclusions })
	every := slices.Concat(fieldsOf(reflect.TypeFor[corev1.Service]()), fieldsOf(reflect.TypeFor[discoveryv1.EndpointSlice]()), fieldsOf(reflect.TypeFor[corev1.Node]()))
	for _, byKind := range exclusions {
		for kind, paths := range byKind {
			for _, path := range paths {
				if !enumerated(every, strings.Replace(kind, anyKind, service, 1)+" "+path) {
					t.Errorf("%s %s is excluded, but the API has no such field", kind, path)
				}
			}
		}
	}
}
