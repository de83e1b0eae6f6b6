package apiserver

import (
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/structured-merge-diff/v7/schema"
)

// applySchemaRoots returns the root types of the server-side apply schema: the served kinds and DeleteOptions, which OpenAPI also lists.
func applySchemaRoots() []reflect.Type {
	roots := []reflect.Type{reflect.TypeFor[metav1.DeleteOptions]()}
	for _, res := range resources {
		roots = append(roots, reflect.TypeOf(res.newObject()).Elem())
	}
	return roots
}

// structure returns the server-side apply schema of the served kinds and all types that they refer to. It omits unions,
// which structured-merge-diff ignores.
func structure() []schema.TypeDef {
	b := applySchemaBuilder{types: map[string]schema.Atom{}}
	for _, t := range applySchemaRoots() {
		b.addStruct(t)
	}
	b.types[untypedAtomicTypeName] = untypedSchema(untypedAtomicTypeName, schema.Atomic)
	b.types[untypedDeducedTypeName] = untypedSchema(untypedDeducedTypeName, schema.Separable)
	definitions := make([]schema.TypeDef, 0, len(b.types))
	for name, atom := range b.types {
		definitions = append(definitions, schema.TypeDef{Name: name, Atom: atom})
	}
	return definitions
}

// The type names that structured-merge-diff uses for untyped values. An atomic value has one owner; in a deduced value, each field has an owner.
const (
	untypedAtomicTypeName  = "__untyped_atomic_"
	untypedDeducedTypeName = "__untyped_deduced_"
)

// untypedSchema describes an untyped value: a scalar, an atomic list, or a map with the given element type and relationship.
func untypedSchema(elements string, relationship schema.ElementRelationship) schema.Atom {
	atomic := untypedAtomicTypeName
	return schema.Atom{
		Scalar: new(schema.Untyped),
		List:   &schema.List{ElementType: schema.TypeRef{NamedType: &atomic}, ElementRelationship: schema.Atomic},
		Map:    &schema.Map{ElementType: schema.TypeRef{NamedType: &elements}, ElementRelationship: relationship},
	}
}

// applySchemaBuilder derives the server-side apply schema from Go types and their json and patchStrategy tags.
// The tables in structurerules.go supply the markers, such as +listType, that reflection cannot read.
type applySchemaBuilder struct {
	types map[string]schema.Atom
}

// addStruct adds the struct type t, and every type that it refers to, to the schema. It returns t's name in the schema.
func (b applySchemaBuilder) addStruct(t reflect.Type) string {
	name := modelName(t)
	if _, done := b.types[name]; done {
		return name
	}
	switch {
	case isEncodedAsScalar(t):
		b.types[name] = schema.Atom{Scalar: new(schema.Untyped)}
	case isFreeForm(t):
		b.types[name] = schema.Atom{Map: &schema.Map{ElementType: schema.TypeRef{Inlined: untypedSchema(untypedDeducedTypeName, schema.Separable)}}}
	default:
		m := &schema.Map{}
		b.types[name] = schema.Atom{Map: m} // register the type before adding its fields, because types may be recursive
		if slices.Contains(atomicStructs, t) {
			m.ElementRelationship = schema.Atomic
		}
		b.addFields(m, t)
	}
	return name
}

func (b applySchemaBuilder) addFields(m *schema.Map, t reflect.Type) {
	for f := range t.Fields() {
		name, options, encoded := jsonField(f)
		switch {
		case !encoded:
		case name == "":
			b.addFields(m, f.Type)
		default:
			m.Fields = append(m.Fields, schema.StructField{Name: name, Type: b.fieldTypeRef(t, f, name), Default: fieldDefault(t, f, name, options)})
		}
	}
}

// fieldTypeRef returns the schema type of field f of the struct type parent, including its merge rule. name is the field's JSON name.
func (b applySchemaBuilder) fieldTypeRef(parent reflect.Type, f reflect.StructField, name string) schema.TypeRef {
	ref := b.typeRef(f.Type)
	rule, hasRule := mergeRules[parent][name]
	if list := ref.Inlined.List; list != nil {
		if !hasRule {
			rule = mergeRuleFromPatchTags(f)
		}
		list.ElementRelationship, list.Keys = rule.relationship, rule.keys
	}
	if m := ref.Inlined.Map; m != nil {
		m.ElementRelationship = rule.relationship
	}
	return ref
}

// mergeRuleFromPatchTags derives a list's server-side apply rule from its patchStrategy and patchMergeKey tags.
func mergeRuleFromPatchTags(f reflect.StructField) mergeRule {
	if !slices.Contains(strings.Split(f.Tag.Get("patchStrategy"), ","), "merge") {
		return atomicMergeRule
	}
	if key := f.Tag.Get("patchMergeKey"); key != "" {
		return keyedMergeRule(key)
	}
	return setListMergeRule
}

// typeRef returns the schema type for t, the Go type of a field or of the elements of a list or map.
func (b applySchemaBuilder) typeRef(t reflect.Type) schema.TypeRef {
	switch t.Kind() {
	case reflect.Pointer:
		return b.typeRef(t.Elem())
	case reflect.Struct:
		name := b.addStruct(t)
		return schema.TypeRef{NamedType: &name}
	case reflect.Slice:
		if t.Elem().Kind() != reflect.Uint8 { // []byte is encoded as a string
			return schema.TypeRef{Inlined: schema.Atom{List: &schema.List{ElementType: b.typeRef(t.Elem()), ElementRelationship: schema.Atomic}}}
		}
	case reflect.Map:
		return schema.TypeRef{Inlined: schema.Atom{Map: &schema.Map{ElementType: b.typeRef(t.Elem())}}}
	case reflect.Bool:
		return schema.TypeRef{Inlined: schema.Atom{Scalar: new(schema.Boolean)}}
	case reflect.String:
	default:
		return schema.TypeRef{Inlined: schema.Atom{Scalar: new(schema.Numeric)}}
	}
	return schema.TypeRef{Inlined: schema.Atom{Scalar: new(schema.String)}}
}

// fieldDefault returns a field's default: its entry in fieldDefaults or, if the field is always encoded, its zero value. Apply
// needs the default to match a list element when the client omits a key field.
func fieldDefault(parent reflect.Type, f reflect.StructField, name, options string) any {
	if value, ok := fieldDefaults[parent][name]; ok {
		return value
	}
	kind := f.Type.Kind()
	if kind == reflect.Struct && !isEncodedAsScalar(f.Type) && !isFreeForm(f.Type) {
		return map[string]any{}
	}
	if strings.Contains(options, "omitempty") || strings.Contains(options, "omitzero") {
		return nil
	}
	switch kind {
	case reflect.String:
		return ""
	case reflect.Bool:
		return false
	case reflect.Int, reflect.Int32, reflect.Int64:
		return 0
	}
	return nil
}
