package apiserver

import (
	"errors"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// garbageCollectorFinalizers block the removal of a deleted object until its dependents have been orphaned or deleted.
var garbageCollectorFinalizers = []string{metav1.FinalizerOrphanDependents, metav1.FinalizerDeleteDependents}

// holdForDependents adds the finalizer for the deletion's propagation policy. Without a policy, it changes nothing.
func holdForDependents(res *resource, obj object, options *metav1.DeleteOptions) {
	if res.noCollector {
		return
	}
	wanted := ""
	switch orphan, policy := options.OrphanDependents, options.PropagationPolicy; { //nolint:staticcheck // clients may still send the deprecated field
	case orphan != nil && *orphan, orphan == nil && policy != nil && *policy == metav1.DeletePropagationOrphan:
		wanted = metav1.FinalizerOrphanDependents
	case orphan == nil && policy != nil && *policy == metav1.DeletePropagationForeground:
		wanted = metav1.FinalizerDeleteDependents
	case orphan == nil && policy == nil:
		return
	}
	kept := slices.DeleteFunc(slices.Clone(obj.GetFinalizers()), func(f string) bool { return f != wanted && slices.Contains(garbageCollectorFinalizers, f) })
	if wanted != "" && !slices.Contains(kept, wanted) {
		kept = append(kept, wanted)
	}
	obj.SetFinalizers(kept)
}

// garbageCollectorDelay simulates the time that the garbage collector takes to process a deleted object.
const garbageCollectorDelay = 50 * time.Millisecond

// collectDependents removes the garbage collector's finalizers from a deleted object after garbageCollectorDelay. It does not
// touch the dependents: the controller that created them cleans them up.
func (s *Server) collectDependents(res *resource, obj object) {
	held := func(obj object) bool {
		return slices.ContainsFunc(obj.GetFinalizers(), func(f string) bool { return slices.Contains(garbageCollectorFinalizers, f) })
	}
	if res.noCollector || !held(obj) {
		return
	}
	namespace, name, uid := obj.GetNamespace(), obj.GetName(), obj.GetUID()
	time.AfterFunc(garbageCollectorDelay, func() {
		s.working.RLock()
		defer s.working.RUnlock()
		for {
			e := s.store.get(res, namespace, name)
			if e == nil || e.stored.GetUID() != uid || !held(e.stored) {
				return
			}
			freed := e.stored.DeepCopyObject().(object)
			freed.SetFinalizers(slices.DeleteFunc(freed.GetFinalizers(), func(f string) bool { return slices.Contains(garbageCollectorFinalizers, f) }))
			if _, err := s.replace(res, e, freed, e.writes, ""); !errors.Is(err, errChanged) {
				return
			}
		}
	})
}
