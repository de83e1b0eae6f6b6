package apiserver

import (
	"net/http"
	"net/netip"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/service-conformance/conformance/framework/reference/rule"
	"github.com/service-conformance/conformance/framework/reference/service"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// Function types of the rules for requests.
type (
	// negotiateRule chooses the encoding of the response.
	negotiateRule = func(r *http.Request, watch bool) (encoding, error)
	// warningRule returns the warnings for a write to a Service or one of its subresources.
	warningRule = func(s *Server, svc *corev1.Service, subresource string) []string
	// viewRule returns a Service as it is shown to clients.
	viewRule = func(s *Server, svc *corev1.Service) *corev1.Service
	// discoveryRule returns the discovery entries of a resource and its subresources.
	discoveryRule = func(*resource) []metav1.APIResource
	// decodeRule decodes an object. With a *strictError, it also returns the object.
	decodeRule = func(s *Server, res *resource, decoder runtime.Decoder, data []byte) (object, error)
	// urlMatchRule checks an object's name or namespace against the URL.
	urlMatchRule = func(rq *request, obj object) error
	// dryRunRule reports whether to treat a request as a dry run, given whether the client asked for one.
	dryRunRule = func(asked bool) bool
	// createStep fills in or rejects a new object.
	createStep = func(s *Server, res *resource, obj object) error
	// admitRule validates a new object and allocates what it needs.
	admitRule = func(s *Server, res *resource, obj object, dryRun bool) (transaction, error)
	// updateStep fills in or rejects obj, the updated version of old.
	updateStep = func(rq *request, obj, old object) error
	// conflictRule returns the response to a create that the store rejected.
	conflictRule = func(s *Server, res *resource, obj object, err error) (object, error)
	// filterRule builds an object filter from a request's selectors.
	filterRule = func(rq *request, options *internalversion.ListOptions) (func(object) bool, error)
	// fieldSelectorRule validates a field selector, and returns the selector to use.
	fieldSelectorRule = func(res *resource, selector fields.Selector) (fields.Selector, error)
	// continueRule resolves a continue token to the list's snapshot and the key to resume after.
	continueRule = func(rq *request, token string) (entries []*entry, version uint64, after string, err error)
	// watchEventRule returns the watch event for a change, with a nil object if there is none. was and is report whether the
	// selector matched before and after the change.
	watchEventRule = func(e *event, was, is bool) (watch.EventType, object)
	// modifyRule performs a modification and writes the response.
	modifyRule = func(rq *request, m modification) error
	// Each of these three applies one type of patch to a document.
	jsonPatchRule      = func(patch jsonpatch.Patch, document []byte) ([]byte, error)
	mergePatchRule     = func(document, patch []byte) ([]byte, error)
	strategicMergeRule = func(document, patch map[string]any, lookup strategicpatch.LookupPatchMeta) (map[string]any, error)
	// applyRule merges a server-side apply configuration into the live object.
	applyRule = func(application) (runtime.Object, error)
	// markDeletedRule stores an object with its deletion timestamp set.
	markDeletedRule = func(s *Server, res *resource, e *entry, marked object) (*entry, error)
	// commitRule stores the result of an update and ends the allocation transaction.
	commitRule = func(rq *request, old *entry, tx transaction, store func() (object, error)) (object, error)
	// deleteRule deletes one object of a collection.
	deleteRule = func(rq *request, e *entry, options *metav1.DeleteOptions) (object, error)
)

// requestBook holds the rules for requests to one resource. It is read-only once in use.
type requestBook rulebook.Book

var requestRules = rulebook.NewRegistry[requestBook](requestKinds)

// Function types of the rules for the control plane.
type (
	// sharedRecordRule returns the Service rules, including the allocation record, for a second server that shares storage with s.
	sharedRecordRule = func(s, another *Server, gates map[string]bool) (*service.Rules, error)
	// parseCIDRsRule parses and validates the CIDRs of a ServiceCIDR.
	parseCIDRsRule = func(texts []string) ([]netip.Prefix, field.ErrorList)
	// openAPIRule returns the OpenAPI document of a group version.
	openAPIRule = func(schema.GroupVersion) *openAPIDocument
)

// clusterBook holds the rules for startup, controllers, ServiceCIDRs and IPAddresses. It is read-only once in use.
type clusterBook rulebook.Book

var clusterRules = rulebook.NewRegistry[clusterBook](clusterKinds)

// Book returns the rules of the API server with the requirements that they implement, sorted by name.
func Book() []rule.Entry {
	return rule.Entries(struct {
		requestBook
		clusterBook
	}{*requestRules.NewBook(), *clusterRules.NewBook()})
}
