package apiserver

import (
	"reflect"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// Optional methods through which API types describe their OpenAPI schema.
type (
	modelNamed     interface{ OpenAPIModelName() string }
	schemaTyped    interface{ OpenAPISchemaType() []string }
	schemaFormated interface{ OpenAPISchemaFormat() string }
	documented     interface{ SwaggerDoc() map[string]string }
)

// modelName returns the name of a struct type in OpenAPI and apply schemas.
func modelName(t reflect.Type) string {
	if named, ok := reflect.TypeAssert[modelNamed](reflect.Zero(t)); ok {
		return named.OpenAPIModelName()
	}
	return strings.ReplaceAll(t.PkgPath()+"."+t.Name(), "/", ".")
}

// jsonField returns a field's JSON name, which is empty if it is inlined, its tag options, and whether it is encoded at all.
func jsonField(f reflect.StructField) (name, options string, encoded bool) {
	name, options, _ = strings.Cut(f.Tag.Get("json"), ",")
	return name, options, name != "-" && f.IsExported()
}

// isScalar reports whether JSON encodes a struct type as a string or number.
func isScalar(t reflect.Type) bool {
	return t.Implements(reflect.TypeFor[schemaTyped]())
}

// isFreeForm reports whether a struct type holds an arbitrary object.
func isFreeForm(t reflect.Type) bool {
	return t == reflect.TypeFor[runtime.RawExtension]() || t == reflect.TypeFor[metav1.FieldsV1]()
}
