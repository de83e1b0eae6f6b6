package writes

import (
	"bytes"
	"cmp"
	"fmt"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"
	"sigs.k8s.io/structured-merge-diff/v7/merge"
	"sigs.k8s.io/structured-merge-diff/v7/typed"
)

// mergeSchema has the merge strategies that the API reference gives for the spec. Other maps merge by key, and other lists are atomic.
// It also names each field that has a map below it. Otherwise the map would go with its last applied key, although another manager owns that key too.
const mergeSchema = `
types:
- name: service
  map:
    elementType: {namedType: any}
    fields:
    - name: metadata
      type: {map: {elementType: {namedType: any}, fields: [{name: labels, type: {namedType: any}}, {name: annotations, type: {namedType: any}}]}}
    - name: spec
      type:
        map:
          elementType: {namedType: any}
          fields:
          - {name: selector, type: {map: {elementType: {scalar: string}, elementRelationship: atomic}}}
          - {name: ports, type: {list: {elementType: {namedType: port}, elementRelationship: associative, keys: [port, protocol]}}}
          - {name: sessionAffinityConfig, type: {map: {elementType: {namedType: any}, fields: [{name: clientIP, type: {namedType: any}}]}}}
- name: port
  map:
    elementType: {namedType: any}
    fields:
    - {name: port, type: {scalar: numeric}}
    - {name: protocol, type: {scalar: string}, default: TCP}
- name: any
  scalar: untyped
  list: {elementType: {namedType: any}, elementRelationship: atomic}
  map: {elementType: {namedType: any}}
`

var mergeParser = sync.OnceValues(func() (*typed.Parser, error) { return typed.NewParser(mergeSchema) })

// serverSideApply returns the result of a server-side apply. It takes the old Service both as an object, for its managedFields, and as JSON.
func serverSideApply(old *corev1.Service, stored, configuration []byte, manager string) ([]byte, error) {
	parser, err := mergeParser()
	if err != nil {
		return nil, err
	}
	parse := func(text []byte) (*typed.TypedValue, error) {
		var object map[string]any
		text, err := yaml.ToJSON(text)
		if err := cmp.Or(err, json.Unmarshal(text, &object)); err != nil {
			return nil, err
		}
		return parser.Type("service").FromUnstructured(object)
	}
	live, err := parse(stored)
	if err != nil {
		return nil, err
	}
	applied, err := parse(configuration)
	if err != nil {
		return nil, err
	}
	owners := fieldpath.ManagedFields{}
	if old != nil {
		if owners, err = ownersOf(old.ManagedFields); err != nil {
			return nil, err
		}
	}
	updater := (&merge.UpdaterBuilder{Converter: singleVersionConverter{}, ReturnInputOnNoop: true}).BuildUpdater()
	result, _, err := updater.Apply(live, applied, "v1", owners, manager, true)
	if err != nil {
		return nil, err
	}
	return json.Marshal(result.AsValue().Unstructured())
}

func ownersOf(entries []metav1.ManagedFieldsEntry) (fieldpath.ManagedFields, error) {
	owners := fieldpath.ManagedFields{}
	for i, entry := range entries {
		text, err := json.Marshal(entry.FieldsV1)
		if err != nil {
			return nil, err
		}
		fields := &fieldpath.Set{}
		if err := fields.FromJSON(bytes.NewReader(text)); err != nil {
			return nil, err
		}
		name, applied := entry.Manager, entry.Operation == metav1.ManagedFieldsOperationApply
		if !applied || entry.Subresource != "" { // an update or a subresource is a separate owner, even with the same manager name
			name = fmt.Sprint(name, "\x00", i)
		}
		owners[name] = fieldpath.NewVersionedSet(fields, "v1", applied)
	}
	return owners, nil
}

type singleVersionConverter struct{}

func (singleVersionConverter) Convert(v *typed.TypedValue, _ fieldpath.APIVersion) (*typed.TypedValue, error) {
	return v, nil
}

func (singleVersionConverter) IsMissingVersionError(error) bool { return false }
