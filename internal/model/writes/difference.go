package writes

import (
	"encoding/json"
	"reflect"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
)

// Difference is a field whose stored value differs from the value that the model expects.
type Difference struct {
	// Breaks lists the violated requirements, the most specific first.
	Breaks []spec.ID
	Field  string
	// Want and Got are empty for a field that is unset. Why is the reason for Want.
	Want, Got, Why string
}

// Changed returns the fields of the spec that differ between two states of a Service.
func Changed(old, now *corev1.Service, why string, breaks ...spec.ID) []Difference {
	var c comparison
	before, after := reflect.ValueOf(old.Spec), reflect.ValueOf(now.Spec)
	for i := range before.NumField() {
		name, _, _ := strings.Cut(before.Type().Field(i).Tag.Get("json"), ",")
		if name != "internalTrafficPolicy" || hasClusterIP(&old.Spec) { // kube-apiserver may hide that field of an ExternalName Service
			c.expect("spec."+name, before.Field(i).Interface(), after.Field(i).Interface(), why, breaks...)
		}
	}
	return c.differences
}

// Rewritten is like Changed, but also compares the metadata that clients write, except annotations, which controllers keep changing.
func Rewritten(old, now *corev1.Service, breaks ...spec.ID) []Difference {
	c := comparison{differences: Changed(old, now, reasonAsBefore, breaks...)}
	c.expect("metadata.labels", old.Labels, now.Labels, reasonAsBefore, breaks...)
	c.expect("metadata.finalizers", old.Finalizers, now.Finalizers, reasonAsBefore, breaks...)
	c.expect("metadata.deletionTimestamp", old.DeletionTimestamp, now.DeletionTimestamp, reasonAsBefore, breaks...)
	return c.differences
}

func (c *comparison) expect(field string, want, got any, why string, breaks ...spec.ID) {
	if !sameValue(want, got) {
		c.differences = append(c.differences, Difference{breaks, field, formatValue(want), formatValue(got), why})
	}
}

func isUnset(value any) bool {
	v := reflect.ValueOf(value)
	return !v.IsValid() || v.IsZero() || (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.Len() == 0
}

func sameValue(a, b any) bool { return isUnset(a) && isUnset(b) || reflect.DeepEqual(a, b) }

func formatValue(value any) string {
	if isUnset(value) {
		return ""
	}
	data, _ := json.Marshal(value) // the value was decoded from JSON, so it encodes
	if string(data) == `""` {
		return string(data)
	}
	return strings.NewReplacer(`":`, ": ", `"`, "", ",", ", ").Replace(string(data))
}
