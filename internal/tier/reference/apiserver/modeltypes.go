package apiserver

import (
	"reflect"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// An API type may implement these interfaces to supply its OpenAPI model name, type, format and field descriptions, respectively.
type (
	modelNamer     interface{ OpenAPIModelName() string }
	schemaTyped    interface{ OpenAPISchemaType() []string }
	schemaFormated interface{ OpenAPISchemaFormat() string }
	documented     interface{ SwaggerDoc() map[string]string }
)

// modelName returns the name of a struct type in OpenAPI and apply schemas.
func modelName(t reflect.Type) string {
	if named, ok := reflect.TypeAssert[modelNamer](reflect.Zero(t)); ok {
		return named.OpenAPIModelName()
	}
	return strings.ReplaceAll(t.PkgPath()+"."+t.Name(), "/", ".")
}

// jsonField parses f's json tag. The name is empty for an inlined field. The bool is false if the field is never encoded.
func jsonField(f reflect.StructField) (name, options string, encoded bool) {
	name, options, _ = strings.Cut(f.Tag.Get("json"), ",")
	return name, options, name != "-" && f.IsExported()
}

// isEncodedAsScalar reports whether JSON encodes a struct type as a string or number.
func isEncodedAsScalar(t reflect.Type) bool {
	return t.Implements(reflect.TypeFor[schemaTyped]())
}

// isFreeForm reports whether a struct type holds an arbitrary object.
func isFreeForm(t reflect.Type) bool {
	return t == reflect.TypeFor[runtime.RawExtension]() || t == reflect.TypeFor[metav1.FieldsV1]()
}
