// Package disturbance tests that verdicts do not depend on legal variants of the reference, or on other activity in a live
// cluster: controllers, webhooks, outages and users. Start at Test.Try.
package disturbance

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
)

// Finalizer is the finalizer that Admit adds to every Service, and that Controller removes when the Service is deleted.
const Finalizer = "disturbance.example.com/audit"

const seenAnnotation = "disturbance.example.com/seen"

// Admit imitates a mutating admission webhook. It adds an annotation and Finalizer to a Service that is being created.
func Admit(svc *corev1.Service) {
	metav1.SetMetaDataAnnotation(&svc.ObjectMeta, "disturbance.example.com/admitted", "true")
	svc.Finalizers = append(svc.Finalizers, Finalizer)
}

// Controller simulates a third-party controller that modifies Services in all namespaces.
type Controller struct {
	Client apiclient.Interface
	// Annotate adds an annotation to each Service that lacks it.
	Annotate bool
	// Lag is the delay before the controller reacts to a change.
	Lag time.Duration
}

const controllerWorkers = 16

// Run runs the controller until ctx ends. Like any controller with a work queue, it sends one request at a time for each Service.
func (c *Controller) Run(ctx context.Context) {
	all := c.Client.CoreV1().Services(metav1.NamespaceAll)
	queue := workqueue.NewTypedDelayingQueue[string]()
	defer queue.ShutDown()
	handle := func(object any) { queue.AddAfter(cache.MetaObjectToName(object.(*corev1.Service)).String(), c.Lag) }
	store, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		ObjectType: &corev1.Service{}, ResyncPeriod: 5 * time.Second, // a resync retries failed patches
		Handler: cache.ResourceEventHandlerFuncs{AddFunc: handle, UpdateFunc: func(_, object any) { handle(object) }},
		ListerWatcher: &cache.ListWatch{
			ListWithContextFunc:  func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return all.List(ctx, o) },
			WatchFuncWithContext: all.Watch,
		},
	})
	for range controllerWorkers {
		go func() {
			for key, ended := queue.Get(); !ended; key, ended = queue.Get() {
				if object, exists, _ := store.GetByKey(key); exists {
					c.reconcile(ctx, object.(*corev1.Service))
				}
				queue.Done(key)
			}
		}()
	}
	informer.RunWithContext(ctx)
}

func (c *Controller) reconcile(ctx context.Context, svc *corev1.Service) {
	patch := func(kind types.PatchType, format string, args ...any) {
		_, _ = c.Client.CoreV1().Services(svc.Namespace).Patch(ctx, svc.Name, kind, fmt.Appendf(nil, format, args...), metav1.PatchOptions{FieldManager: "disturbance"})
	}
	switch i := slices.Index(svc.Finalizers, Finalizer); {
	case svc.DeletionTimestamp != nil && i >= 0:
		patch(types.JSONPatchType, `[{"op":"test","path":"/metadata/uid","value":%q},{"op":"test","path":"/metadata/finalizers/%d","value":%q},{"op":"remove","path":"/metadata/finalizers/%[2]d"}]`, svc.UID, i, Finalizer)
	case svc.DeletionTimestamp == nil && c.Annotate && svc.Annotations[seenAnnotation] == "":
		patch(types.MergePatchType, `{"metadata":{"annotations":{%q:"true"}}}`, seenAnnotation)
	}
}
