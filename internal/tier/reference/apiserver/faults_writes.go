package apiserver

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

var createFaults = []requestFaultEdit{
	{fault.New("resource-version-dropped", "The resourceVersion of a new Service is ignored.",
		spec.APIResourceVersionOnCreate), createSteps.Replaced(versionUnset, func(_ *Server, _ *resource, obj object) error {
		obj.SetResourceVersion("")
		return nil
	})},
	{fault.New("uid-of-client", "A new Service keeps the uid that the client sent.",
		spec.APISystemMetadata), createSteps.Wrapped(systemMetadata, func(right createStep) createStep {
		return func(s *Server, res *resource, obj object) error {
			sent := obj.GetUID()
			err := right(s, res, obj)
			if sent != "" {
				obj.SetUID(sent)
			}
			return err
		}
	})},
	{fault.New("namespace-defaulted", "A Service for a nonexistent namespace is created in the default namespace.",
		spec.APINamespaceExists), createSteps.Wrapped(namespaceExists, func(right createStep) createStep {
		return func(s *Server, res *resource, obj object) error {
			if right(s, res, obj) != nil {
				obj.SetNamespace(metav1.NamespaceDefault)
			}
			return right(s, res, obj)
		}
	})},
	{fault.New("owners-dropped", "Owner references are not stored.", spec.APIMetadataPreserved), changeObjectOnCreate(func(obj object) { obj.SetOwnerReferences(nil) })},
	{fault.New("name-optional", "A Service without a name is given one.", spec.APINameRequired), changeObjectOnCreate(func(obj object) {
		if obj.GetName() == "" && obj.GetGenerateName() == "" {
			obj.SetGenerateName("service-")
		}
	})},
	{fault.New("publish-not-ready-lost", "publishNotReadyAddresses is not stored on create.",
		spec.APISpecPreserved, spec.APIPublishNotReadyAddresses), changeObjectOnCreate(func(obj object) { obj.(*corev1.Service).Spec.PublishNotReadyAddresses = false })},
	{fault.New("generate-name-constant", "A generateName prefix always produces the same name.",
		spec.APIGenerateName), changeGeneratedName(func(obj object, suffix string) {
		obj.SetName(strings.TrimSuffix(obj.GetName(), suffix) + "00000")
	})},
	{fault.New("generate-name-long", "A long generateName prefix is not truncated.",
		spec.APIGenerateName), changeGeneratedName(func(obj object, suffix string) { obj.SetName(obj.GetGenerateName() + suffix) })},
	{fault.New("refused-create-stored", "A rejected create still persists the Service.",
		spec.AllocRefusedCreateLeaksNothing, spec.AllocExhaustedRefused, spec.AllocNodePortExhaustedRefused), createAccepted.Wrapped(func(right admitRule) admitRule {
		return func(s *Server, res *resource, obj object, dryRun bool) (transaction, error) {
			tx, err := right(s, res, obj, dryRun)
			if err != nil {
				_, _ = s.store.create(res, obj, s.viewer(res), nil) // fails harmlessly if the name exists
			}
			return tx, err
		}
	})},
	{fault.New("dynamic-create-resets", "On a Service CIDR of 16 addresses, a create without a clusterIP resets its stream, and the server stays up.",
		spec.AllocRangeIPv428, spec.AllocRangeIPv6124), createAccepted.Wrapped(func(right admitRule) admitRule {
		return func(s *Server, res *resource, obj object, dryRun bool) (transaction, error) {
			svc, cidr := obj.(*corev1.Service), s.options.ServiceCIDRs[0]
			if cidr.Addr().BitLen()-cidr.Bits() == 4 && svc.Spec.ClusterIP == "" && svc.Spec.Type != corev1.ServiceTypeExternalName {
				panic(http.ErrAbortHandler)
			}
			return right(s, res, obj, dryRun)
		}
	})},
	{fault.New("other-family-accepted", "An IPv4 cluster stores ipFamilies [IPv6], with an IPv4 cluster IP.", spec.APIIPFamiliesNotConfigured), func(b *requestBook) {
		createAccepted.In(b).Wrap(func(right admitRule) admitRule {
			return func(s *Server, res *resource, obj object, dryRun bool) (transaction, error) {
				svc, ipv6 := obj.(*corev1.Service), []corev1.IPFamily{corev1.IPv6Protocol}
				if cidrs := s.options.ServiceCIDRs; len(cidrs) == 1 && cidrs[0].Addr().Is4() && svc.Spec.ClusterIP == "" && slices.Equal(svc.Spec.IPFamilies, ipv6) && svc.Spec.Type != corev1.ServiceTypeExternalName {
					svc.Spec.IPFamilies = nil
					defer func() { svc.Spec.IPFamilies = ipv6 }()
				}
				return right(s, res, obj, dryRun)
			}
		})
	}},
	{fault.New("create-idempotent", "Creating a Service with an existing name returns the existing Service.",
		spec.APINameUnique, spec.APIFinalizerHolds), nameUnique.Wrapped(func(right createConflictRule) createConflictRule {
		return func(s *Server, res *resource, obj object, err error) (object, error) {
			if existing := s.store.get(res, obj.GetNamespace(), obj.GetName()); existing != nil {
				return existing.view, nil
			}
			return right(s, res, obj, err)
		}
	})},
	{fault.New("put-needs-object", "An update (PUT) cannot create a Service.", spec.APIPUTCreates), func(b *requestBook) { putCreates.In(b).Off() }},
	{fault.New("status-creates", "Updating the status of a nonexistent Service creates the Service.",
		spec.APIStatusNotCreated), putCreates.Replaced(func(rq *request) bool { return rq.resource.createOnUpdate })},
}

func changeObjectOnCreate(change func(object)) func(*requestBook) {
	return func(b *requestBook) {
		createSteps.Append(b, func(_ *Server, _ *resource, obj object) error {
			change(obj)
			return nil
		})
	}
}

// changeGeneratedName returns an edit that modifies a name generated from generateName. The callback receives the random suffix.
func changeGeneratedName(change func(obj object, suffix string)) func(*requestBook) {
	return nameGenerated.Wrapped(func(right func(object)) func(object) {
		return func(obj object) {
			right(obj)
			change(obj, obj.GetName()[len(obj.GetName())-generatedSuffix:])
		}
	})
}

// failUpdatesIf returns an edit that fails the matching updates and patches of a Service with a 500.
func failUpdatesIf(matches func(rq *request, svc, old *corev1.Service) bool) func(*requestBook) {
	return func(b *requestBook) {
		updateSteps.Append(b, func(rq *request, obj, old object) error {
			svc, is := obj.(*corev1.Service)
			if is && rq.subresource == "" && matches(rq, svc, old.(*corev1.Service)) {
				return apierrors.NewInternalError(errors.New("runtime error: invalid memory address or nil pointer dereference"))
			}
			return nil
		})
	}
}

var updateFaults = []requestFaultEdit{
	{fault.New("status-finalizer-keeps", "A Service's allocations leak if a status update removes its last finalizer.",
		spec.AllocFinalizerKeeps, spec.AllocNodePortDeleteReleases,
		spec.AllocDeleteReleases), lastFinalizerFrees.Wrapped(func(right func(string, func())) func(string, func()) {
		return func(subresource string, release func()) {
			if subresource == "" {
				right(subresource, release)
			}
		}
	})},
	{fault.New("last-update-leaks", "If the update that removes the last finalizer also gives up a cluster IP or node port, that value leaks.",
		spec.AllocFinalizerKeeps), storedBeforeFreed.Wrapped(func(right commitRule) commitRule {
		return func(rq *request, old *entry, tx transaction, store func() (object, error)) (object, error) {
			if old.stored.GetDeletionTimestamp() == nil {
				return right(rq, old, tx, store)
			}
			result, err := store()
			if err != nil || deletable(result) { // the injected bug: if the update deletes the Service, the rollback leaks the IPs and ports it removed
				tx.Rollback()
			} else {
				tx.Commit()
			}
			return result, err
		}
	})},
	{fault.New("same-number-patch-fails", "A no-op patch fails on a Service that uses one node port for two protocols.",
		spec.APIStrategicMergeSameNumber, spec.APINodePortShared), failUpdatesIf(func(rq *request, svc, old *corev1.Service) bool {
		ports := old.Spec.Ports
		return rq.r.Method == http.MethodPatch && len(ports) == 2 && ports[0].NodePort != 0 && ports[0].NodePort == ports[1].NodePort && equality.Semantic.DeepEqual(svc.Spec, old.Spec)
	})},
	{fault.New("numberless-port-fails", "An update (PUT) that adds a port without a nodePort fails.",
		spec.APINodePortKept, spec.APIUpdateReplaces, spec.APINodePortChanged), failUpdatesIf(func(rq *request, svc, old *corev1.Service) bool {
		return rq.r.Method == http.MethodPut && old.Spec.Type == corev1.ServiceTypeNodePort && len(svc.Spec.Ports) > len(old.Spec.Ports) && svc.Spec.Ports[0].NodePort == 0
	})},
	{fault.New("type-alone-patch-fails", "A strategic merge patch that only sets type LoadBalancer fails on a Service with two ports.",
		spec.APITypeChange, spec.APILoadBalancerNodePortsDefault), failUpdatesIf(func(rq *request, svc, old *corev1.Service) bool {
		was := old.Spec
		was.Type = corev1.ServiceTypeLoadBalancer
		return rq.r.Header.Get("Content-Type") == "application/strategic-merge-patch+json" && old.Spec.Type == corev1.ServiceTypeClusterIP && len(was.Ports) > 1 &&
			svc.Spec.Type == was.Type && len(svc.Spec.Ports) == len(was.Ports)
	})},
	{fault.New("uid-ignored", "An update can specify any uid.",
		spec.APIUidImmutable), changeObjectBeforeUpdate(func(_ *request, obj, old object) { obj.SetUID(old.GetUID()) })},
	{fault.New("stale-write-wins", "The resourceVersion in an update or patch is not checked.",
		spec.APIStaleUpdate, spec.APIStalePatch), updateSteps.Replaced(versionCurrent, func(rq *request, obj, _ object) error {
		_, err := versionRead.In(rq.book).Do(obj.GetResourceVersion())
		return err
	})},
	{fault.New("resource-version-server-error", "A non-numeric resourceVersion returns a server error.",
		spec.APIResourceVersionClientError), versionRead.Wrapped(func(right func(string) (uint64, error)) func(string) (uint64, error) {
		return func(version string) (uint64, error) {
			v, err := right(version)
			if err != nil {
				return 0, apierrors.NewInternalError(err)
			}
			return v, nil
		}
	})},
	{fault.New("internal-policy-of-status-writes", "The response to a status update of an ExternalName Service includes internalTrafficPolicy.",
		spec.APIInternalTrafficPolicyExternalName), changeAnswered.Replaced(func(rq *request, view object) object {
		svc, ok := view.(*corev1.Service)
		if !ok || rq.subresource != "status" || svc.Spec.Type != corev1.ServiceTypeExternalName {
			return view
		}
		shown := svc.DeepCopy()
		shown.Spec.InternalTrafficPolicy = new(corev1.ServiceInternalTrafficPolicyCluster)
		return shown
	})},
	{fault.New("resource-version-required", "An update without a resourceVersion is rejected.",
		spec.APIUnconditionalUpdate), updateSteps.Wrapped(versionCurrent, func(right updateStep) updateStep {
		return func(rq *request, obj, old object) error {
			if obj.GetResourceVersion() == "" {
				return refusal(rq.resource, rq.name, field.ErrorList{field.Required(field.NewPath("metadata", "resourceVersion"), "must be specified for an update")})
			}
			return right(rq, obj, old)
		}
	})},
	{fault.New("resource-version-of-spec", "resourceVersion changes only when the spec changes.",
		spec.APIResourceVersionChanges), changeStored.Replaced(func(s *Server, res *resource, old *entry, obj object, writes []write) (*entry, error) {
		return s.store.update(res, old, obj, func(obj object) object {
			if equality.Semantic.DeepEqual(obj.(*corev1.Service).Spec, old.stored.(*corev1.Service).Spec) {
				obj.SetResourceVersion(old.stored.GetResourceVersion())
			}
			return s.view(res, obj)
		}, writes)
	})},
	{fault.New("unchanged-written", "A no-op request changes resourceVersion.",
		spec.APIResourceVersionChanges), func(b *requestBook) { unchangedStays.In(b).Off() }},
	{fault.New("updates-unowned", "An update after a server-side apply is not attributed to any field manager.",
		spec.APIApplyUpdateConflict), updateOwned.Replaced(func(_ *Server, _ *resource, old *entry, obj *object, _, _ string) error {
		(*obj).SetManagedFields(old.stored.GetManagedFields())
		return nil
	})},
	{fault.New("update-merges", "An update that omits selector and externalIPs preserves them.",
		spec.APIUpdateReplaces, spec.APISelectorOptional), putReplaces.Wrapped(func(right func(sent, old object) object) func(sent, old object) object {
		return func(sent, old object) object {
			svc := right(sent, old).(*corev1.Service)
			if was, ok := old.(*corev1.Service); ok && len(svc.Spec.Selector) == 0 {
				svc.Spec.Selector = was.Spec.Selector
			}
			if was, ok := old.(*corev1.Service); ok && len(svc.Spec.ExternalIPs) == 0 {
				svc.Spec.ExternalIPs = was.Spec.ExternalIPs
			}
			return svc
		}
	})},
}

// changeObjectBeforeUpdate returns an edit that modifies the updated object before its uid is checked.
func changeObjectBeforeUpdate(change func(rq *request, obj, old object)) func(*requestBook) {
	return func(b *requestBook) {
		updateSteps.InsertBefore(b, uidOfUpdate, func(rq *request, obj, old object) error {
			change(rq, obj, old)
			return nil
		})
	}
}

var dryRunFaults = []requestFaultEdit{
	{fault.New("dry-run-stores-new", "A dry-run create persists the Service.",
		spec.APIDryRunCreate, spec.APIDryRunSilent, spec.AllocDryRunCreateKeepsNothing), func(b *requestBook) { dryRunCreate.In(b).Off() }},
	{fault.New("dry-run-stores-change", "A dry-run update or patch persists the change.",
		spec.APIDryRunUpdate, spec.APIDryRunSilent, spec.AllocDryRunUpdateKeepsNothing), func(b *requestBook) { dryRunUpdate.In(b).Off() }},
	{fault.New("dry-run-deletes", "A dry-run delete deletes the Service.",
		spec.APIDryRunDelete, spec.APIDryRunSilent, spec.AllocDryRunDeleteKeepsAddress), func(b *requestBook) { dryRunDelete.In(b).Off() }},
	{fault.New("dry-run-delete-frees", "A dry-run delete releases the Service's cluster IPs and node ports.",
		spec.AllocDryRunDeleteKeepsAddress), dryRunDeleted.Wrapped(func(right func(*Server, *entry, object) object) func(*Server, *entry, object) object {
		return func(s *Server, e *entry, response object) object {
			s.rules.Load().Delete(e.stored.(*corev1.Service))
			return right(s, e, response)
		}
	})},
}

// raceWindow is how long a fault pauses to provoke a race. It is long enough for other clients to complete a few requests.
const raceWindow = 3 * time.Millisecond

var deleteFaults = []requestFaultEdit{
	{fault.New("delete-of-missing", "Deleting a nonexistent Service succeeds.", spec.APINotFound, spec.APIDeleteRemoves), func(b *requestBook) {
		missingNotDeleted.In(b).Replace(func(s *Server, res *resource, _, _ string) (object, error) { return s.empty(res), nil })
	}},
	{fault.New("preconditions-ignored", "Delete preconditions are ignored.",
		spec.APIDeletePreconditions), func(b *requestBook) { preconditionsMet.In(b).Off() }},
	{fault.New("finalizers-ignored", "Finalizers do not block the deletion of a Service.",
		spec.APIFinalizerHolds), func(b *requestBook) { nothingHolds.In(b).Replace(func(object) bool { return true }) }},
	{fault.New("node-port-freed-early", "A Service's allocations are released while a finalizer still blocks its deletion.",
		spec.APINodePortOwner, spec.AllocFinalizerKeeps), deletionMarked.Wrapped(func(right markDeletedRule) markDeletedRule {
		return func(s *Server, res *resource, e *entry, marked object) (*entry, error) {
			updated, err := right(s, res, e, marked)
			if err == nil {
				s.rules.Load().Delete(marked.(*corev1.Service))
			}
			return updated, err
		}
	})},
	{fault.New("freed-before-gone", "The cluster IPs and node ports of a deleted Service are released shortly before the Service is removed.",
		spec.AllocHistoryExplained, spec.AllocNodePortHistoryExplained), goneBeforeFreed.Replaced(func(s *Server, res *resource, e *entry) (object, error) {
		s.rules.Load().Delete(e.stored.(*corev1.Service))
		time.Sleep(raceWindow)
		view, err := s.store.remove(res, e, nil, s.viewer(res))
		if err != nil {
			return nil, err
		}
		s.collectServiceCIDRs()
		s.control(res, e.stored, nil)
		s.finishNamespace(e.stored.GetNamespace())
		return view, nil
	})},
	{fault.New("update-frees-early", "An update releases cluster IPs and node ports shortly before it is persisted.",
		spec.AllocUpdateFreesWhenStored), func(b *requestBook) {
		var updates sync.Mutex // serializes updates, so that none is retried and frees its allocations twice
		storedBeforeFreed.In(b).Wrap(func(right commitRule) commitRule {
			return func(rq *request, old *entry, tx transaction, store func() (object, error)) (object, error) {
				updates.Lock()
				defer updates.Unlock()
				if rq.server.store.get(rq.resource, old.stored.GetNamespace(), old.stored.GetName()) != old {
					return right(rq, old, tx, store)
				}
				tx.Commit()
				time.Sleep(raceWindow)
				return store()
			}
		})
	}},
	{fault.New("cut-update-keeps", "An update leaks its allocations if the client disconnects before it is persisted.",
		spec.AllocCutUpdateLeaksNothing), storedBeforeFreed.Wrapped(func(right commitRule) commitRule {
		return func(rq *request, old *entry, tx transaction, store func() (object, error)) (object, error) {
			time.Sleep(raceWindow)
			if err := rq.r.Context().Err(); err != nil {
				return nil, apierrors.NewTimeoutError("the client has gone: "+err.Error(), 0)
			}
			return right(rq, old, tx, store)
		}
	})},
	{fault.New("collection-unselected", "A deletecollection request ignores its selectors.", spec.APIDeleteCollection), func(b *requestBook) {
		collectionSelected.In(b).Wrap(changeSelectors(func(options *internalversion.ListOptions) { options.LabelSelector, options.FieldSelector = nil, nil }))
	}},
	{fault.New("collection-leaks", "A deletecollection request does not release cluster IPs.",
		spec.APIDeleteCollection), collectionDeleted.Wrapped(func(right deleteRule) deleteRule {
		return func(rq *request, e *entry, options *metav1.DeleteOptions) (object, error) {
			obj, err := right(rq, e, options)
			if err != nil {
				return nil, err
			}
			for _, ip := range clusterIPs(obj.(*corev1.Service)) {
				_ = rq.server.rules.Load().Reserve(ip) // fails if the address is already in use again
			}
			return obj, nil
		}
	})},
}
