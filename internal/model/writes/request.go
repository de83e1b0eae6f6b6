// Package writes models what an API server stores when it accepts a write of a Service: the previous Service, plus the request, the
// documented defaults and cleared fields. It sends nothing, and shares no code with the reference implementation. Start at Cluster.Compare.
package writes

import (
	"fmt"
	"net/http"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/spec"
)

// Request is a create, update or patch of a Service.
type Request struct {
	Method, ContentType string
	Body                []byte
	// FieldManager is the field manager of a server-side apply.
	FieldManager string
}

// Write is the effect that a request asks for, whichever verb or patch type it uses.
type Write struct {
	// Old is the Service before the write, or nil for a create.
	Old *corev1.Service
	// Requested is the Service that the request describes, before defaults are applied.
	Requested *corev1.Service
	// Verb lists the requirements that define the verb or patch type of the request.
	Verb []spec.ID
}

// Resolve returns the Write that results from applying the request to the old Service, which is nil for a create.
func (r Request) Resolve(old *corev1.Service) (Write, error) {
	w := Write{Old: old, Requested: &corev1.Service{}, Verb: []spec.ID{spec.APIUpdateReplaces}}
	body, stored := r.Body, []byte("{}")
	var err error
	if r.Method == http.MethodPatch && old != nil {
		bare := *old
		bare.ManagedFields = nil
		if stored, err = json.Marshal(&bare); err != nil {
			return w, err
		}
	}
	switch types.PatchType(r.ContentType) {
	case types.PatchType(runtime.ContentTypeJSON):
	case types.PatchType(runtime.ContentTypeYAML):
		body, err = yaml.YAMLToJSON(body)
	case types.MergePatchType:
		w.Verb = []spec.ID{spec.APIMergePatch}
		body, err = jsonpatch.MergePatch(stored, body)
	case types.StrategicMergePatchType:
		w.Verb = []spec.ID{spec.APIStrategicMergeMap, spec.APIStrategicMergePorts}
		body, err = strategicpatch.StrategicMergePatch(stored, body, corev1.Service{})
	case types.JSONPatchType:
		w.Verb = []spec.ID{spec.APIJSONPatch}
		var patch jsonpatch.Patch
		if patch, err = jsonpatch.DecodePatch(body); err == nil {
			body, err = patch.Apply(stored)
		}
	case types.ApplyPatchType:
		w.Verb = []spec.ID{spec.APIApplyRemovesOwn}
		body, err = serverSideApply(old, stored, body, r.FieldManager)
	default:
		err = fmt.Errorf("unknown content type %q", r.ContentType)
	}
	if err != nil {
		return w, err
	}
	return w, json.Unmarshal(body, w.Requested)
}
