package apiserver

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"k8s.io/client-go/applyconfigurations"
	"sigs.k8s.io/structured-merge-diff/v7/schema"
)

// TestStructureIsThatOfClientGo compares the fields, merge rules and defaults of every type in the apply schema with client-go's. No
// type can be missing, because the builder adds every referenced type. Unions are not compared, because structure() omits them.
func TestStructureIsThatOfClientGo(t *testing.T) {
	example := namespaces.newObject()
	example.GetObjectKind().SetGroupVersionKind(namespaces.gvk)
	all, err := applyconfigurations.NewTypeConverter(codecs().scheme).ObjectToTyped(example)
	if err != nil {
		t.Fatal(err)
	}
	made := structure()
	var known []schema.TypeDef
	for _, definition := range made {
		if k, ok := all.Schema().FindNamedType(definition.Name); ok {
			known = append(known, k)
		}
	}
	got, want := describeSchema(made), describeSchema(known)
	either := maps.Clone(got)
	maps.Copy(either, want)
	for _, of := range slices.Sorted(maps.Keys(either)) {
		if got[of] != want[of] {
			t.Errorf("%s is %q, but for client-go %q", of, got[of], want[of])
		}
	}
}

// TestStructureRulesAreNeeded removes each entry of structurerules.go in turn, and expects the apply schema to change. This finds needless entries.
func TestStructureRulesAreNeeded(t *testing.T) {
	now := describeSchema(structure())
	expectChange := func(without string) {
		t.Helper()
		if maps.Equal(now, describeSchema(structure())) {
			t.Errorf("the structure is the same without the rule of %s", without)
		}
	}
	for of, rules := range mergeRules {
		for name, rule := range maps.Clone(rules) {
			delete(rules, name)
			expectChange(of.String() + "." + name)
			rules[name] = rule
		}
	}
	for of, values := range fieldDefaults {
		for name, value := range maps.Clone(values) {
			delete(values, name)
			expectChange(of.String() + "." + name)
			values[name] = value
		}
	}
	all := atomicStructs
	defer func() { atomicStructs = all }()
	for i, of := range all {
		atomicStructs = slices.Delete(slices.Clone(all), i, i+1)
		expectChange(of.String())
	}
}

// BenchmarkStructure measures building the apply schema, which the first apply waits for.
func BenchmarkStructure(b *testing.B) {
	for b.Loop() {
		structure()
	}
}

// schemaDescriptions maps each type name, and each "type.field", to a comparable description.
type schemaDescriptions map[string]string

func describeSchema(types []schema.TypeDef) schemaDescriptions {
	all := schemaDescriptions{}
	for _, definition := range types {
		all[definition.Name] = describeAtom(definition.Atom)
		if definition.Map == nil {
			continue
		}
		for _, field := range definition.Map.Fields {
			fact := describeTypeRef(field.Type)
			if value := reflect.ValueOf(field.Default); value.IsValid() {
				fact += fmt.Sprintf(", default %s %v", value.Kind(), value)
			}
			all[definition.Name+"."+field.Name] = fact
		}
	}
	return all
}

func describeTypeRef(r schema.TypeRef) (text string) {
	if r.NamedType != nil {
		text = *r.NamedType
	}
	if r.ElementRelationship != nil {
		text += " made " + string(*r.ElementRelationship)
	}
	return text + describeAtom(r.Inlined)
}

func describeAtom(a schema.Atom) (text string) {
	if a.Scalar != nil {
		text += string(*a.Scalar)
	}
	if a.List != nil {
		text += fmt.Sprintf("(%s list by %s of %s)", a.List.ElementRelationship, a.List.Keys, describeTypeRef(a.List.ElementType))
	}
	if a.Map != nil {
		text += fmt.Sprintf("(%s map of %s)", a.Map.ElementRelationship, describeTypeRef(a.Map.ElementType))
	}
	return text
}
