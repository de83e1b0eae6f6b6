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

	"github.com/service-conformance/conformance/internal/tier/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
	"github.com/service-conformance/conformance/internal/tier/reference/service"
)

type (
	// negotiateRule chooses the encoding of the response.
	negotiateRule = func(r *http.Request, watch bool) (encoding, error)
	// warningRule returns the warnings for a write to a Service or one of its subresources.
	warningRule = func(s *Server, svc *corev1.Service, subresource string) []string
	// viewRule converts a stored Service to the form that is returned to clients.
	viewRule = func(s *Server, svc *corev1.Service) *corev1.Service
	// discoveryRule returns the discovery entries of a resource and its subresources.
	discoveryRule = func(*resource) []metav1.APIResource
	// decodeRule decodes a request body. If the error is a *strictError (unknown or duplicate fields), the object is returned too.
	decodeRule = func(s *Server, res *resource, decoder runtime.Decoder, data []byte) (object, error)
	// urlMatchRule checks an object's name or namespace against the URL.
	urlMatchRule = func(rq *request, obj object) error
	// dryRunRule reports whether to treat a request as a dry run, given whether the client asked for one.
	dryRunRule = func(asked bool) bool
	// createStep sets fields of a new object, or returns an error to reject it.
	createStep = func(s *Server, res *resource, obj object) error
	// admitRule validates a new object and allocates what it needs.
	admitRule = func(s *Server, res *resource, obj object, dryRun bool) (transaction, error)
	// updateStep sets fields of the updated object, given the stored object, or returns an error to reject the update.
	updateStep = func(rq *request, obj, old object) error
	// createConflictRule returns the response to a create that the store rejected.
	createConflictRule = func(s *Server, res *resource, obj object, err error) (object, error)
	// filterRule builds an object filter from a request's selectors.
	filterRule = func(rq *request, options *internalversion.ListOptions) (func(object) bool, error)
	// fieldSelectorRule validates a field selector, and returns the selector to use.
	fieldSelectorRule = func(res *resource, selector fields.Selector) (fields.Selector, error)
	// continueRule resolves a continue token to the list's snapshot and the key to resume after.
	continueRule = func(rq *request, token string) (entries []*entry, version uint64, after string, err error)
	// watchEventRule returns the watch event to send for e, or a nil object to send none. The two bools report whether the object
	// matched the watch's selectors before and after the change.
	watchEventRule = func(e *event, was, is bool) (watch.EventType, object)
	// modifyRule applies the update or patch m to the stored object, and writes the response.
	modifyRule = func(rq *request, m modification) error
	// jsonPatchRule, mergePatchRule and strategicMergeRule each apply one type of patch to a document.
	jsonPatchRule      = func(patch jsonpatch.Patch, document []byte) ([]byte, error)
	mergePatchRule     = func(document, patch []byte) ([]byte, error)
	strategicMergeRule = func(document, patch map[string]any, lookup strategicpatch.LookupPatchMeta) (map[string]any, error)
	// applyRule merges a server-side apply configuration into the live object.
	applyRule = func(application) (runtime.Object, error)
	// markDeletedRule replaces the stored entry e with marked, a copy of the object that has its deletion timestamp set.
	markDeletedRule = func(s *Server, res *resource, e *entry, marked object) (*entry, error)
	// commitRule calls store to persist an update, and then commits or rolls back tx, the update's IP and node port allocations.
	commitRule = func(rq *request, old *entry, tx transaction, store func() (object, error)) (object, error)
	// deleteRule deletes one of the objects that a deletecollection request selects.
	deleteRule = func(rq *request, e *entry, options *metav1.DeleteOptions) (object, error)
)

// requestBook holds the rules for requests to one resource. It is read-only once in use.
type requestBook rulebook.Book

var requestRules = rulebook.NewRegistry[requestBook](pureRequestRuleTypes)

// Function types of the rules for the control plane.
type (
	// shareAllocationsRule returns the Service rules for a second API server, which must see the same allocations as s.
	shareAllocationsRule = func(s, another *Server, gates map[string]bool) (*service.Rules, error)
	// parseCIDRsRule parses and validates the CIDRs of a ServiceCIDR.
	parseCIDRsRule = func(texts []string) ([]netip.Prefix, field.ErrorList)
	// openAPIRule returns the OpenAPI document of a group version.
	openAPIRule = func(schema.GroupVersion) *openAPIDocument
)

// clusterBook holds the rules for startup, controllers, ServiceCIDRs and IPAddresses. It is read-only once in use.
type clusterBook rulebook.Book

var clusterRules = rulebook.NewRegistry[clusterBook](pureClusterRuleTypes)

// Book returns the rules of the API server with the requirements that they implement, sorted by name.
func Book() []rule.Entry {
	return rule.Entries(struct {
		requestBook
		clusterBook
	}{*requestRules.NewBook(), *clusterRules.NewBook()})
}
