package servicefield

import (
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// Decode returns what a request body in JSON or YAML sets in a Service: one Service for an object or a merge patch, and one for each
// operation of a JSON patch. It skips whatever is malformed, because checks send invalid requests too.
func Decode(body []byte) (services []*corev1.Service) {
	if !json.Valid(body) {
		body, _ = yaml.YAMLToJSON(body)
	}
	var operations []struct {
		Path  string
		Value any
	}
	if json.Unmarshal(body, &operations) != nil {
		return []*corev1.Service{decodeObject(body)}
	}
	for _, o := range operations {
		data, _ := json.Marshal(objectWith(o.Path, o.Value)) // it was decoded from JSON
		services = append(services, decodeObject(data))
	}
	return services
}

func decodeObject(data []byte) *corev1.Service {
	var svc corev1.Service
	_ = json.Unmarshal(data, &svc) // the other fields are decoded even if one has the wrong type
	return &svc
}

// objectWith returns an object that has only the given value, at a JSON pointer such as /spec/ports/0/nodePort.
func objectWith(pointer string, v any) any {
	for _, key := range slices.Backward(strings.Split(pointer, "/")[1:]) {
		if isIndex := strings.Trim(key, "-0123456789") == ""; isIndex {
			v = []any{v}
		} else {
			v = map[string]any{strings.NewReplacer("~1", "/", "~0", "~").Replace(key): v}
		}
	}
	return v
}
