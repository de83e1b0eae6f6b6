package apiserver

import (
	"cmp"

	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

var listFaults = []requestFaultEdit{
	{fault.New("list-everywhere", "Listing one namespace returns Services from all namespaces.",
		spec.APIListNamespace, spec.APIListLabels), func(b *requestBook) { listNamespace.In(b).Off() }},
	{fault.New("cached-list-everywhere", "With resourceVersion=0, listing one namespace returns Services from all namespaces.",
		spec.APIListNamespace), listNamespace.Replaced(func(rq *request) string {
		if rq.r.URL.Query().Get("resourceVersion") == "0" {
			return ""
		}
		return rq.namespace
	})},
	{fault.New("list-default-only", "Listing all namespaces returns only Services in the default namespace.",
		spec.APIListNamespace), listNamespace.Wrapped(func(right func(*request) string) func(*request) string {
		return func(rq *request) string { return cmp.Or(right(rq), metav1.NamespaceDefault) }
	})},
	{fault.New("list-labels-ignored", "A list ignores its label selector.",
		spec.APIListLabels), listSelected.Wrapped(changeSelectors(func(options *internalversion.ListOptions) { options.LabelSelector = nil }))},
	{fault.New("list-fields-ignored", "A list ignores its field selector.",
		spec.APIListFields), listSelected.Wrapped(changeSelectors(func(options *internalversion.ListOptions) { options.FieldSelector = nil }))},
	{fault.New("list-fields-tolerated", "A field selector on an unsupported field is ignored.",
		spec.APIListFieldsUnsupported), fieldsSelectable.Wrapped(func(right fieldSelectorRule) fieldSelectorRule {
		return func(res *resource, selector fields.Selector) (fields.Selector, error) {
			selector, err := right(res, selector)
			if err != nil {
				return nil, nil
			}
			return selector, nil
		}
	})},
	{fault.New("continue-latest", "Later pages of a list use the latest state instead of the original snapshot.",
		spec.APIListChunks), listContinued.Wrapped(func(right continueRule) continueRule {
		return func(rq *request, token string) (entries []*entry, version uint64, after string, err error) {
			_, version, after, err = right(rq, token)
			if err != nil {
				return nil, 0, "", err
			}
			entries, _ = rq.server.store.list(rq.resource, "")
			return entries, version, after, nil
		}
	})},
	{fault.New("continue-restarts", "An invalid continue token restarts the list.",
		spec.APIListContinueInvalid), listContinued.Wrapped(func(right continueRule) continueRule {
		return func(rq *request, token string) (entries []*entry, version uint64, after string, err error) {
			if _, err := parseContinueToken(token); err != nil {
				entries, version = rq.server.store.list(rq.resource, "")
				return entries, version, "", nil
			}
			return right(rq, token)
		}
	})},
}

func changeSelectors(change func(*internalversion.ListOptions)) func(filterRule) filterRule {
	return func(right filterRule) filterRule {
		return func(rq *request, options *internalversion.ListOptions) (func(object) bool, error) {
			change(options)
			return right(rq, options)
		}
	}
}

var watchFaults = []requestFaultEdit{
	{fault.New("watch-without-initial", "A watch without a resourceVersion begins with the next change.",
		spec.APIWatchInitial), func(b *requestBook) { watchBeginsWithAll.In(b).Off() }},
	{fault.New("watch-repeats", "A watch redelivers the event at its starting resourceVersion.",
		spec.APIWatchFromVersion,
		spec.APIWatchEvents), watchFromVersion.Wrapped(func(right func(*store, *resource, uint64) (uint64, error)) func(*store, *resource, uint64) (uint64, error) {
		return func(s *store, res *resource, version uint64) (uint64, error) {
			return right(s, res, version-min(version, 1))
		}
	})},
	{fault.New("watch-selector-of-added", "A watch with a selector reports MODIFIED when a Service stops matching.",
		spec.APIWatchSelector), changeSeen.Wrapped(func(right watchEventRule) watchEventRule {
		return func(e *event, was, is bool) (watch.EventType, object) {
			if was && !is && e.kind != watch.Deleted {
				return watch.Modified, e.object
			}
			return right(e, was, is)
		}
	})},
	{fault.New("watch-all-added", "A watch reports every change as ADDED.", spec.APIWatchEvents), changeSeen.Wrapped(func(right watchEventRule) watchEventRule {
		return func(e *event, was, is bool) (watch.EventType, object) {
			_, obj := right(e, was, is)
			return watch.Added, obj
		}
	})},
}
