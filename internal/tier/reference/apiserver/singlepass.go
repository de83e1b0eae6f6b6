package apiserver

import (
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kjson "sigs.k8s.io/json"
)

// singlePass is a strict JSON serializer that parses a valid object of the expected kind only once. The apimachinery serializer parses
// every body twice, first to find its kind. That serializer is the fallback for all other bodies, so error messages are unchanged.
type singlePass struct {
	runtime.Serializer
	objectCreator runtime.ObjectCreater
}

// Decode implements runtime.Decoder.
func (s singlePass) Decode(data []byte, expected *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	if expected != nil && into == nil {
		if obj, err := s.objectCreator.New(*expected); err == nil {
			strictErrs, err := kjson.UnmarshalStrict(data, obj)
			if kind := obj.GetObjectKind().GroupVersionKind(); err == nil && len(strictErrs) == 0 && kind == *expected {
				return obj, &kind, nil
			}
		}
	}
	return s.Serializer.Decode(data, expected, into)
}
