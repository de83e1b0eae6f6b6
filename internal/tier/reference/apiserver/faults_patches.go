package apiserver

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/apimachinery/pkg/util/validation/field"
	kjson "sigs.k8s.io/json"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

var patchFaults = []requestFaultEdit{
	{fault.New("patch-from-cache", "Patches are applied to a stale copy of the Service, cached by the first patch.",
		spec.APIConcurrentPatches), func(b *requestBook) {
		var first sync.Map // maps a UID to the Service as it was stored at its first patch
		changeOfLatest.In(b).Wrap(func(right func(*request, object) object) func(*request, object) object {
			return func(rq *request, stored object) object {
				if rq.r.Method != http.MethodPatch {
					return right(rq, stored)
				}
				seen, _ := first.LoadOrStore(stored.GetUID(), stored)
				return seen.(object)
			}
		})
		changePatchResult(func(obj, _ object) { obj.SetResourceVersion("") })(b)
	}},
	{fault.New("patch-malformed-500", "A malformed patch returns 500.",
		spec.APIPatchMalformed, spec.APIResourceVersionClientError), patchApplied.Wrapped(func(right modifyRule) modifyRule {
		return func(rq *request, m modification) error {
			err := right(rq, m)
			if apierrors.IsBadRequest(err) {
				return apierrors.NewInternalError(err)
			}
			return err
		}
	})},
	{fault.New("patch-refusal-lost", "A patch with an invalid result returns the unchanged Service instead of an error.",
		spec.APIPatchValidation, spec.APIStrategicMergeClientError), patchApplied.Wrapped(func(right modifyRule) modifyRule {
		return func(rq *request, m modification) error {
			err := right(rq, m)
			if e := rq.server.store.get(rq.resource, rq.namespace, rq.name); e != nil && apierrors.IsInvalid(err) {
				rq.answer(http.StatusOK, e.view)
				return nil
			}
			return err
		}
	})},
	{fault.New("patched-ports-by-number", "A patch merges ports that have the same number.",
		spec.APIJSONPatchSameNumber, spec.APIMergePatchSameNumber, spec.APIStrategicMergeSameNumber, spec.APIStrategicMergePorts, spec.APIApplyPortKeys,
		spec.APIApplyPortProtocolDefault), changePatchResult(func(obj, _ object) {
		svc := obj.(*corev1.Service)
		seen := map[int32]bool{}
		svc.Spec.Ports = slices.DeleteFunc(svc.Spec.Ports, func(p corev1.ServicePort) bool {
			again := seen[p.Port]
			seen[p.Port] = true
			return again
		})
	})},

	{fault.New("json-patch-value-null", "A missing value in a JSON patch is treated as null.",
		spec.APIJSONPatchValue), func(b *requestBook) { operationsHaveValues.In(b).Off() }},
	{fault.New("json-patch-first-only", "Only the first operation of a JSON patch is applied.",
		spec.APIJSONPatch, spec.APIJSONPatchAtomic), operationsApplied.Wrapped(func(right jsonPatchRule) jsonPatchRule {
		return func(patch jsonpatch.Patch, document []byte) ([]byte, error) {
			return right(patch[:min(1, len(patch))], document)
		}
	})},
	{fault.New("json-patch-partial", "When a JSON patch operation fails, the preceding operations are still applied.",
		spec.APIJSONPatchAtomic), operationsApplied.Wrapped(func(right jsonPatchRule) jsonPatchRule {
		return func(patch jsonpatch.Patch, document []byte) ([]byte, error) {
			patched, err := right(patch, document)
			for err != nil && len(patch) > 0 {
				patch = patch[:len(patch)-1]
				patched, err = right(patch, document)
			}
			return patched, err
		}
	})},
	{fault.New("merge-patch-nulls", "A null value in a JSON merge patch does not remove the field.",
		spec.APIMergePatch), mergeApplied.Wrapped(func(right mergePatchRule) mergePatchRule {
		return func(document, patch []byte) ([]byte, error) {
			content := map[string]any{}
			if _, err := kjson.UnmarshalStrict(patch, &content); err != nil {
				return nil, err
			}
			removeKeys(content, func(_ string, v any) bool { return v == nil })
			without, err := json.Marshal(content)
			if err != nil {
				return nil, err
			}
			return right(document, without)
		}
	})},
	{fault.New("strategic-merge-server-error", "A strategic merge patch that cannot be applied returns a server error.",
		spec.APIStrategicMergeClientError), func(b *requestBook) { strategicMergeRefused.In(b).Replace(asInternalError) }},
	{fault.New("strategic-merge-plain", "A strategic merge patch is treated as a JSON merge patch.",
		spec.APIStrategicMergePorts, spec.APIStrategicMergeSameNumber), func(b *requestBook) { strategicMerge.In(b).Replace((*patcher).mergePatch) }},
	{fault.New("strategic-merge-without-directives", "The directives of a strategic merge patch are dropped.",
		spec.APIStrategicMergePorts), changeStrategicPatch(func(patch map[string]any) {
		removeKeys(patch, func(k string, _ any) bool { return strings.HasPrefix(k, "$") })
	})},
	{fault.New("strategic-merge-map-whole", "A strategic merge patch replaces labels and selector as a whole.",
		spec.APIStrategicMergeMap), changeStrategicPatch(func(patch map[string]any) {
		for parent, child := range map[string]string{"metadata": "labels", "spec": "selector"} {
			if m, ok := patch[parent].(map[string]any); ok {
				if whole, ok := m[child].(map[string]any); ok {
					whole["$patch"] = "replace"
				}
			}
		}
	})},
}

func asInternalError(err error) error { return apierrors.NewInternalError(err) }

func changePatchResult(change func(obj, old object)) func(*requestBook) {
	return changeObjectBeforeUpdate(func(rq *request, obj, old object) {
		if rq.r.Method == http.MethodPatch {
			change(obj, old)
		}
	})
}

func changeStrategicPatch(change func(patch map[string]any)) func(*requestBook) {
	return strategicMergeApplied.Wrapped(func(right strategicMergeRule) strategicMergeRule {
		return func(document, patch map[string]any, lookup strategicpatch.LookupPatchMeta) (map[string]any, error) {
			change(patch)
			return right(document, patch, lookup)
		}
	})
}

var serverSideApplyFaults = []requestFaultEdit{
	{fault.New("apply-needs-object", "Server-side apply cannot create a Service.",
		spec.APIApplyCreates, spec.APIApplyYaml), func(b *requestBook) { applyCreates.In(b).Off() }},
	{fault.New("apply-manager-optional", "A server-side apply without a fieldManager is attributed to \"unknown\".",
		spec.APIApplyManagerRequired), applyManagerNamed.Replaced(func(o *metav1.PatchOptions, _ types.PatchType) field.ErrorList {
		o.FieldManager = cmp.Or(o.FieldManager, "unknown")
		return nil
	})},
	{fault.New("apply-json-only", "Server-side apply accepts only JSON.",
		spec.APIApplyYaml), configurationRead.Wrapped(func(right func([]byte) (map[string]any, error)) func([]byte) (map[string]any, error) {
		return func(data []byte) (map[string]any, error) {
			configuration, err := right(data)
			if err == nil && !json.Valid(data) {
				return nil, apierrors.NewBadRequest("the configuration is not JSON")
			}
			return configuration, err
		}
	})},
	{fault.New("apply-protocol-required", "Server-side apply rejects ports that do not specify a protocol.",
		spec.APIApplyPortProtocolDefault, spec.APIApplyCreates,
		spec.APIApplyYaml), configurationTyped.Wrapped(func(right func(*unstructured.Unstructured) error) func(*unstructured.Unstructured) error {
		return func(configuration *unstructured.Unstructured) error {
			ports, _, _ := unstructured.NestedSlice(configuration.Object, "spec", "ports")
			for _, p := range ports {
				if port, is := p.(map[string]any); is && port["protocol"] == nil {
					return errors.New("associative list with keys has an element that omits key field \"protocol\"")
				}
			}
			return right(configuration)
		}
	})},
	{fault.New("apply-duplicate-last-wins", "Server-side apply accepts duplicate ports and keeps the last one.",
		spec.APIApplyPortDuplicate), configurationTyped.Wrapped(func(right func(*unstructured.Unstructured) error) func(*unstructured.Unstructured) error {
		return func(configuration *unstructured.Unstructured) error {
			removeEarlierDuplicatePorts(configuration.Object)
			return right(configuration)
		}
	})},
	{fault.New("apply-server-error", "A server-side apply that does not match the schema returns a server error.",
		spec.APIApplyClientError), configurationRefused.Replaced(func(message string) error { return asInternalError(errors.New(message)) })},
	{fault.New("apply-forces", "Every server-side apply is forced.",
		spec.APIApplyConflict, spec.APIApplyForce, spec.APIApplyUpdateConflict, spec.APIApplyAtomicLists, spec.APIApplyPortKeys, spec.APIApplyConditionsKeys),
		changeApplyRequest(func(a *application) { a.force = true })},
	{fault.New("apply-force-ignored", "Server-side apply ignores the force option.",
		spec.APIApplyForce, spec.APIApplyAtomicLists), changeApplyRequest(func(a *application) { a.force = false })},
	{fault.New("apply-one-manager", "Every server-side apply is attributed to the same field manager.",
		spec.APIApplyManagedFields, spec.APIApplyConflict, spec.APIApplyForce, spec.APIApplyShared, spec.APIApplyRemovesOwn, spec.APIApplyPortKeys,
		spec.APIApplyConditionsKeys), changeApplyRequest(func(a *application) { a.manager = "apply" })},
	{fault.New("apply-keeps-own", "Fields that a field manager omits from its configuration are not removed.",
		spec.APIApplyShared, spec.APIApplyRemovesOwn, spec.APIApplyPortKeys, spec.APIApplyPortProtocolDefault), changeApplyRequest(func(a *application) {
		a.live.SetManagedFields(slices.DeleteFunc(a.live.GetManagedFields(), func(e metav1.ManagedFieldsEntry) bool {
			return e.Manager == a.manager && e.Operation == metav1.ManagedFieldsOperationApply
		}))
	})},
	{fault.New("apply-selectors-granular", "Server-side apply merges the selector with the stored one.",
		spec.APIApplyAtomicLists), changePatchResult(func(obj, old object) {
		svc := obj.(*corev1.Service)
		for k, v := range old.(*corev1.Service).Spec.Selector {
			if _, ok := svc.Spec.Selector[k]; !ok && svc.Spec.Selector != nil {
				svc.Spec.Selector[k] = v
			}
		}
	})},
}

// changeApplyRequest returns an edit that modifies a server-side apply request before it is merged.
func changeApplyRequest(change func(*application)) func(*requestBook) {
	return configurationApplied.Wrapped(func(right applyRule) applyRule {
		return func(a application) (runtime.Object, error) {
			change(&a)
			return right(a)
		}
	})
}

// removeEarlierDuplicatePorts removes each port that differs from the last port with the same number and protocol. Identical copies of that port stay.
func removeEarlierDuplicatePorts(configuration map[string]any) {
	spec, _ := configuration["spec"].(map[string]any)
	ports, _ := spec["ports"].([]any)
	if len(ports) == 0 {
		return
	}
	last := map[string]any{}
	for _, p := range ports {
		last[portKey(p)] = p
	}
	spec["ports"] = slices.DeleteFunc(ports, func(p any) bool { return fmt.Sprint(last[portKey(p)]) != fmt.Sprint(p) })
}

func portKey(port any) string {
	p, _ := port.(map[string]any)
	protocol := p["protocol"]
	if protocol == nil {
		protocol = "TCP"
	}
	return fmt.Sprint(p["port"], "/", protocol)
}
