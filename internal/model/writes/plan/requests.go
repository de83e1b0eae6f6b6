package plan

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/strategicpatch"

	"github.com/service-conformance/conformance/internal/model/writes"
)

// Verb is a way to send a change.
type Verb string

// Update and Replace are both a PUT. Update sends the object that was read. Replace and Apply send the manifest, without the values that the server chose.
const (
	Create           Verb = "create"
	Update           Verb = "update"
	Replace          Verb = "replace"
	MergePatch       Verb = "merge patch"
	StrategicPatch   Verb = "strategic merge patch"
	JSONPatch        Verb = "JSON patch"
	Apply            Verb = "server-side apply"
	StatusPatch      Verb = "patch of the status"
	Delete           Verb = "delete"
	DeleteCollection Verb = "deletecollection"
)

// UpdateVerbs change an existing Service.
var UpdateVerbs = []Verb{Update, MergePatch, Replace, StrategicPatch, Apply, JSONPatch}

// Obstacle is what keeps a valid change from being stored, such as a dry run or a stale resourceVersion.
type Obstacle int

// StatusOnly sends the change to the status subresource. OtherManager applies it as a second field manager, whose labels conflict with the first's.
const (
	None Obstacle = iota
	DryRun
	InvalidField
	PortInUse
	StaleVersion
	WrongUID
	StatusOnly
	OtherManager
	// ValueInUse means that the change requests a cluster IP or node port that another Service holds.
	ValueInUse
)

// Request is a write to a Service, or to the collection if Path is empty.
type Request struct {
	writes.Request
	Path  string
	Query url.Values
}

// Creation returns the request that creates a Service from manifest. next is the verb that will later update that Service.
func Creation(manifest *corev1.Service, next Verb) (Request, error) {
	if next != Apply { // an apply removes only the fields of an earlier apply, so a Service to be updated by apply must be created by apply
		next = Create
	}
	return newCase(nil, noChange, next).Request(manifest, &Env{Stored: manifest})
}

// Request returns the HTTP request of the case. The request targets e.Stored, which was created from the given manifest.
func (c Case) Request(manifest *corev1.Service, e *Env) (r Request, err error) {
	from := e.Stored
	if c.Verb == Create || c.Verb == Replace || c.Verb == Apply {
		from = manifest
	}
	to := c.Change.Of(from, e)
	if c.Verb == Replace {
		to.ResourceVersion = e.Stored.ResourceVersion
	}
	r = Request{Request: writes.Request{Method: http.MethodPatch}, Path: "/" + to.Name, Query: url.Values{}}
	c.addObstacle(&r, to, e)
	switch c.Verb {
	case Create:
		r.Method, r.Path, r.ContentType, r.Body = http.MethodPost, "", runtime.ContentTypeJSON, encode(to)
	case Update, Replace:
		r.Method, r.ContentType, r.Body = http.MethodPut, runtime.ContentTypeJSON, encode(to)
	case Apply:
		r.ContentType, r.Body, r.FieldManager = string(types.ApplyPatchType), encode(to), "another"
		if c.Obstacle != OtherManager {
			r.FieldManager = "owner"
			r.Query.Set("force", "true")
		}
		r.Query.Set("fieldManager", r.FieldManager)
	case MergePatch, StatusPatch:
		r.ContentType = string(types.MergePatchType)
		r.Body, err = jsonpatch.CreateMergePatch(encode(from), encode(to))
	case StrategicPatch:
		r.ContentType = string(types.StrategicMergePatchType)
		r.Body, err = strategicPatch(from, to)
	case JSONPatch:
		r.ContentType = string(types.JSONPatchType)
		r.Body, err = json.Marshal(jsonPatch(toServiceJSON(from), toServiceJSON(to)))
	case Delete:
		r.Method = http.MethodDelete
		if c.Obstacle == StaleVersion {
			r.ContentType, r.Body = runtime.ContentTypeJSON, []byte(`{"preconditions":{"resourceVersion":"1"}}`)
		}
	case DeleteCollection:
		r.Method, r.Path = http.MethodDelete, ""
		r.Query.Set("fieldSelector", "metadata.name="+to.Name)
	}
	return r, err
}

func (c Case) addObstacle(r *Request, to *corev1.Service, e *Env) {
	switch c.Obstacle {
	case DryRun:
		r.Query.Set("dryRun", "All")
	case InvalidField: // two invalid fields, so that a server that lacks one validation still rejects the request
		to.Labels, to.Spec.SessionAffinity = labels.Merge(to.Labels, labels.Set{"invalid": "a b"}), "Cookie"
	case PortInUse:
		if !hasNodePortType(to) {
			toNodePort(to, e)
		}
		to.Spec.Ports = append(to.Spec.Ports, corev1.ServicePort{Name: "taken", Port: 99, NodePort: e.Port(Taken)})
	case StaleVersion:
		to.ResourceVersion = "1"
	case WrongUID:
		to.UID = "8c1b7e52-0000-4000-8000-000000000000"
	case OtherManager:
		for key := range to.Labels {
			to.Labels[key] += "-too"
		}
	}
	if c.Obstacle == StatusOnly || c.Verb == StatusPatch {
		r.Path += "/status"
	}
}

// zeroValueRemover removes the unset fields that encoding/json does not omit.
var zeroValueRemover = strings.NewReplacer(`,"targetPort":0`, "", `,"status":{"loadBalancer":{}}`, "")

func encode(s *corev1.Service) []byte {
	bare := *s
	bare.ManagedFields = nil
	data, _ := json.Marshal(&bare) // a Service always encodes
	return []byte(zeroValueRemover.Replace(string(data)))
}

type serviceJSON struct {
	Metadata map[string]any `json:"metadata,omitempty"`
	Spec     map[string]any `json:"spec,omitempty"`
}

func toServiceJSON(s *corev1.Service) (p serviceJSON) {
	_ = json.Unmarshal(encode(s), &p) // valid JSON always decodes
	return p
}

// jsonPatch returns the JSON patch between two Services, field by field.
func jsonPatch(from, to serviceJSON) []map[string]any {
	patch := []map[string]any{}
	diff := func(path string, from, to map[string]any) {
		for _, name := range slices.Sorted(maps.Keys(from)) {
			if to[name] == nil {
				patch = append(patch, map[string]any{"op": "remove", "path": path + name})
			}
		}
		for _, name := range slices.Sorted(maps.Keys(to)) {
			if !reflect.DeepEqual(from[name], to[name]) {
				patch = append(patch, map[string]any{"op": "add", "path": path + name, "value": to[name]})
			}
		}
	}
	diff("/metadata/", from.Metadata, to.Metadata)
	diff("/spec/", from.Spec, to.Spec)
	return patch
}

// strategicPatch returns a strategic merge patch. It replaces the list of ports if two have the same number, which is the merge key.
func strategicPatch(from, to *corev1.Service) ([]byte, error) {
	if !hasDuplicatePortNumber(from) && !hasDuplicatePortNumber(to) {
		return strategicpatch.CreateTwoWayMergePatch(encode(from), encode(to), corev1.Service{})
	}
	var patch serviceJSON
	data, err := jsonpatch.CreateMergePatch(encode(from), encode(to))
	if err := errors.Join(err, json.Unmarshal(data, &patch)); err != nil {
		return nil, err
	}
	if ports, ok := patch.Spec["ports"].([]any); ok {
		patch.Spec["ports"] = append(ports, map[string]any{"$patch": "replace"})
	}
	return json.Marshal(patch)
}
