package apiserver

import (
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kjson "sigs.k8s.io/json"
)

// singlePass is a strict JSON serializer that parses a flawless object of the expected kind once. The serializer of
// apimachinery parses every body twice, first to find its kind. It still decodes all other bodies, so errors are its own.
type singlePass struct {
	runtime.Serializer
	objects runtime.ObjectCreater
}

// Decode implements runtime.Decoder.
func (s singlePass) Decode(data []byte, expected *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	if expected != nil && into == nil {
		if obj, err := s.objects.New(*expected); err == nil {
			flaws, err := kjson.UnmarshalStrict(data, obj)
			if kind := obj.GetObjectKind().GroupVersionKind(); err == nil && len(flaws) == 0 && kind == *expected {
				return obj, &kind, nil
			}
		}
	}
	return s.Serializer.Decode(data, expected, into)
}
