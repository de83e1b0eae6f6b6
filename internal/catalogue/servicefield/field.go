// Package servicefield declares the fields of a Service in one table, All. The features that a request needs, the settings that identify
// a bug, the defaults that a failure omits, and the generated writes of plain fields derive from it. The reference must not use it.
// See docs/contributing/add-a-field.md.
package servicefield

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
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
	// Effects lists the requirements that the oracle names for the field's effect on traffic. A generated check can fail each of them.
	Effects []spec.ID
	// Plain is set for a field with one value, which the server stores as it is sent. The model of writes then needs no code for it.
	Plain *Plain
}

// Plain tells the model of writes how to try a field, and which requirement a wrong result breaks.
type Plain struct {
	// Set gives the field a value. The empty one unsets it.
	Set func(*corev1.Service, string)
	// NeedsClusterIP keeps the field off ExternalName Services.
	NeedsClusterIP bool
	// Valid must be stored, and Invalid, if there is one, rejected. Unset is the requirement that the field may be omitted.
	Valid, Invalid Example
	Unset          spec.ID
}

// Example is a value of a field, with the requirement that says how a server must treat it.
type Example struct {
	Value       string
	Requirement spec.ID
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

// PlainFields returns the fields that have Plain set.
func PlainFields() []Field {
	return slices.DeleteFunc(slices.Clone(All), func(f Field) bool { return f.Plain == nil })
}

// Effects returns the Effects of all fields.
func Effects() (ids []spec.ID) {
	for _, f := range All {
		ids = append(ids, f.Effects...)
	}
	return ids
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

func nilIfEmpty(v string) *string {
	if v == "" {
		return nil
	}
	return &v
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
