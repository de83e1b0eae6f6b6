// Package servicefield declares the fields of a Service in one table, All. The features that a request needs, the settings that identify
// a bug, and the defaults that a failure omits derive from it. See docs/contributing/add-a-field.md.
package servicefield

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// Field is a field of a Service.
type Field struct {
	// Path is the JSON path, without list indexes.
	Path string
	// Get returns the values of the field: none if it is unset, and several if it is a list or lies within one.
	Get func(*corev1.Service) []string
	// Default is the value that the API server fills in, as YAML.
	Default string
	// Feature is the optional feature that any value needs. FeatureByValue is for a field of which only some values need one.
	Feature        string
	FeatureByValue map[string]string
	// Setting is how the field appears in the identity of a bug. It has no Name if the field does not.
	Setting Setting
}

// Setting is a property of a Service, its endpoints or a request that can trigger a bug.
type Setting struct {
	Name string
	// Values lists the valid values, the default first. They are those of the field, unless When is set.
	Values []string
	// When reports whether a setting with two values has the second.
	When func(f *Field, values []string) bool
	// Incidental marks a setting that many checks use for unrelated reasons. It becomes part of a traffic bug's pattern only if the
	// requirement, or a case without the setting, passed in the same run.
	Incidental bool
}

func isSet(_ *Field, values []string) bool        { return len(values) > 0 }
func hasSeveral(_ *Field, values []string) bool   { return len(values) > 1 }
func isNotDefault(f *Field, values []string) bool { return len(values) > 0 && values[0] != f.Default }

// SettingOf returns the value that the field's setting has in svc, or "" for its default.
func (f *Field) SettingOf(svc *corev1.Service) string {
	if f.Setting.Name == "" {
		return ""
	}
	values, others := f.Get(svc), f.Setting.Values[1:]
	if f.Setting.When != nil {
		if f.Setting.When(f, values) {
			return others[0]
		}
	} else if i := slices.IndexFunc(values, func(v string) bool { return slices.Contains(others, v) }); i >= 0 {
		return values[i]
	}
	return ""
}

// Features returns the optional features that the fields of the Services need, sorted.
func Features(services ...*corev1.Service) (features []string) {
	for _, svc := range services {
		for _, f := range All {
			for _, v := range f.Get(svc) {
				features = append(features, f.Feature, f.FeatureByValue[v])
			}
		}
	}
	slices.Sort(features)
	return slices.DeleteFunc(slices.Compact(features), func(feature string) bool { return feature == "" })
}

// value reads a field that is unset if it has the zero value.
func value[T comparable](v T) []string {
	if v == *new(T) {
		return nil
	}
	return optional(&v)
}

// optional reads a field that is unset if it is nil.
func optional[T any](v *T) []string {
	if v == nil {
		return nil
	}
	return []string{fmt.Sprint(*v)}
}

func each[E any](list []E, get func(E) []string) (values []string) {
	for _, e := range list {
		values = append(values, get(e)...)
	}
	return values
}

func ofPorts(get func(corev1.ServicePort) []string) func(*corev1.Service) []string {
	return func(s *corev1.Service) []string { return each(s.Spec.Ports, get) }
}
