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

// The kinds of rules for requests.
type (
	// A negotiating rule chooses the encoding of the answer.
	negotiating = func(r *http.Request, watch bool) (encoding, error)
	// A warning rule returns what a client is told of a Service that it wrote, or of a subresource.
	warning = func(s *Server, svc *corev1.Service, subresource string) []string
	// A seeing rule returns a Service as readers see it.
	seeing = func(s *Server, svc *corev1.Service) *corev1.Service
	// A discovering rule returns what discovery says of a resource and its subresources.
	discovering = func(*resource) []metav1.APIResource
	// A reading rule reads an object. A *strictError comes with the object.
	reading = func(s *Server, res *resource, decoder runtime.Decoder, data []byte) (object, error)
	// An identifying rule compares an object with the URL.
	identifying = func(rq *request, obj object) error
	// A dry-running rule reports whether a request is a dry run, from whether the client asks for one.
	dryRunning = func(asked bool) bool
	// A making rule completes or refuses a new object.
	making = func(s *Server, res *resource, obj object) error
	// An accepting rule takes what a new object needs.
	accepting = func(s *Server, res *resource, obj object, dryRun bool) (transaction, error)
	// A changing rule completes or refuses obj, the successor of old.
	changing = func(rq *request, obj, old object) error
	// A conflicting rule answers a create that the store has refused.
	conflicting = func(s *Server, res *resource, obj object, err error) (object, error)
	// A matching rule makes the filter of a request from its selectors.
	matching = func(rq *request, options *internalversion.ListOptions) (func(object) bool, error)
	// A selecting rule returns the field selector that a request may have.
	selecting = func(res *resource, selector fields.Selector) (fields.Selector, error)
	// A continuing rule returns the state that a list was begun on, and the key after which it goes on.
	continuing = func(rq *request, token string) (entries []*entry, version uint64, after string, err error)
	// A noticing rule returns what a watch delivers of a change, no object if nothing. The selector matched before, and does now, or not.
	noticing = func(e *event, was, is bool) (watch.EventType, object)
	// A modifying rule carries out a modification, and answers.
	modifying = func(rq *request, m modification) error
	// These rules apply a patch of one type to a document.
	operating        = func(patch jsonpatch.Patch, document []byte) ([]byte, error)
	merging          = func(document, patch []byte) ([]byte, error)
	strategicMerging = func(document, patch map[string]any, lookup strategicpatch.LookupPatchMeta) (map[string]any, error)
	// An applying rule merges a configuration into a live object.
	applying = func(application) (runtime.Object, error)
	// A marking rule stores an object as one that is being deleted.
	marking = func(s *Server, res *resource, e *entry, marked object) (*entry, error)
	// A committing rule stores what an update leaves, and ends the transaction.
	committing = func(rq *request, old *entry, tx transaction, store func() (object, error)) (object, error)
	// A deleting rule deletes one object of a collection.
	deleting = func(rq *request, e *entry, options *metav1.DeleteOptions) (object, error)
)

// requestBook is the rules for requests on the objects of one resource. It is read only once it is in use.
type requestBook rulebook.Book

var requestRules = rulebook.NewRegistry[requestBook](requestKinds)

// The kinds of rules of a control plane.
type (
	// A recording rule makes the rules of Services for another server beside s, with a record of what is in use.
	recording = func(s, another *Server, gates map[string]bool) (*service.Rules, error)
	// A ranging rule reads the CIDRs of a ServiceCIDR.
	ranging = func(texts []string) ([]netip.Prefix, field.ErrorList)
	// A publishing rule returns the schema of a group version.
	publishing = func(schema.GroupVersion) *openAPIDocument
)

// clusterBook is the rules of a control plane that are not about requests: what it makes by itself, and what the objects behind
// allocation do. It is read only once it is in use.
type clusterBook rulebook.Book

var clusterRules = rulebook.NewRegistry[clusterBook](clusterKinds)

// Book returns the rules of the API server with the requirements that they follow, sorted by name.
func Book() []rule.Entry {
	return rule.Entries(struct {
		requestBook
		clusterBook
	}{*requestRules.NewBook(), *clusterRules.NewBook()})
}
