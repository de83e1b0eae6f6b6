package apischema

import (
	"context"
	"fmt"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/rewatch"
)

const watchEventTimeout = 10 * time.Second

// serviceWatcher reads the watch events for the Services in the check's namespace, one by one.
type serviceWatcher struct {
	ctx    context.Context
	events *rewatch.Watch
}

func startWatch(ctx context.Context, cp *check.ControlPlane, options metav1.ListOptions) *serviceWatcher {
	ginkgo.GinkgoHelper()
	w, err := rewatch.Start(ctx, cp.Client().CoreV1().Services(cp.Namespace()).Watch, options)
	check.Must(err)
	ginkgo.DeferCleanup(w.Stop)
	return &serviceWatcher{ctx: ctx, events: w}
}

// expectNextEvent waits for the next event, asserts the event type and the Service name, and returns the Service.
func (w *serviceWatcher) expectNextEvent(kind watch.EventType, name string) *corev1.Service {
	ginkgo.GinkgoHelper()
	timedOut := check.BeginWait()
	select {
	case e, open := <-w.events.ResultChan():
		if !open {
			check.TooSlow("%v", w.events.Err())
		}
		svc, ok := e.Object.(*corev1.Service)
		Expect(ok).To(BeTrue(), "the next event is %s %s, not %s with %v", kind, name, e.Type, e.Object)
		Expect(string(e.Type)+" "+svc.Name, check.As("the next event of a watch on Services")).To(Equal(string(kind)+" "+name), "the next event")
		return svc
	case <-time.After(watchEventTimeout):
		timedOut("a watch delivered no event")
		check.As("the next event of a watch on Services").Expected("%s %s", kind, name).Observed("none within %s", watchEventTimeout).
			Fail(fmt.Sprintf("the watch did not deliver %s %s within %s", kind, name, watchEventTimeout))
	case <-w.ctx.Done():
		check.Abort("%v", context.Cause(w.ctx))
	}
	return nil
}

var _ = ginkgo.Describe("a watch", func() {
	check.It(spec.APIWatchEvents, "sends a watch event for each create, update and delete, in order",
		func(ctx context.Context, cp *check.ControlPlane) {
			before := cp.Arrange(ctx, check.Service("before"))
			w := startWatch(ctx, cp, metav1.ListOptions{ResourceVersion: before.ResourceVersion})
			created := cp.Arrange(ctx, check.Service("watched"))
			changed := cp.MergePatch(ctx, "watched", `{"spec":{"selector":{"app":"changed"}}}`)
			Expect(changed).To(check.BeAccepted())
			Expect(cp.PatchStatus(ctx, "watched", conditionPatch)).To(check.BeAccepted())
			Expect(cp.Delete(ctx, "before")).To(check.BeAccepted())
			Expect(cp.Delete(ctx, "watched")).To(check.BeAccepted())

			seen := w.expectNextEvent(watch.Added, "watched")
			Expect(check.Field(seen, "spec")).To(Equal(created.Spec))
			Expect(check.Field(seen, "metadata.resourceVersion")).To(Equal(created.ResourceVersion))
			seen = w.expectNextEvent(watch.Modified, "watched")
			Expect(check.Field(seen, "spec.selector")).To(HaveKeyWithValue("app", "changed"))
			Expect(check.Field(seen, "metadata.resourceVersion")).To(Equal(changed.Service.ResourceVersion))
			Expect(check.Field(seen, "status.conditions")).To(BeEmpty(), "the event must contain the object as it was at that resourceVersion")
			Expect(check.Field(w.expectNextEvent(watch.Modified, "watched"), "status.conditions")).To(HaveLen(1), "status.conditions")
			w.expectNextEvent(watch.Deleted, "before")
			seen = w.expectNextEvent(watch.Deleted, "watched")
			Expect(check.Field(seen, "metadata.uid")).To(Equal(created.UID))
			Expect(check.Field(seen, "status.conditions")).To(HaveLen(1), "the event must contain the last state of the deleted Service")
		})

	check.It(spec.APIWatchFromVersion, "sends exactly the changes after the resourceVersion that a watch starts from",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("first"))
			second := cp.Arrange(ctx, check.Service("second"))
			cp.Arrange(ctx, check.Service("third"))
			Expect(cp.MergePatch(ctx, "first", `{"metadata":{"labels":{"a":"b"}}}`)).To(check.BeAccepted())
			w := startWatch(ctx, cp, metav1.ListOptions{ResourceVersion: second.ResourceVersion})
			w.expectNextEvent(watch.Added, "third")
			w.expectNextEvent(watch.Modified, "first")
			cp.Arrange(ctx, check.Service("fourth"))
			w.expectNextEvent(watch.Added, "fourth")
		})

	check.It(spec.APIWatchInitial, "starts a watch without a resourceVersion with ADDED events for existing Services",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, check.Service("there"))
			w := startWatch(ctx, cp, metav1.ListOptions{})
			Expect(cp.Delete(ctx, "there")).To(check.BeAccepted())
			Expect(check.Field(w.expectNextEvent(watch.Added, "there"), "spec")).To(Equal(svc.Spec))
			w.expectNextEvent(watch.Deleted, "there")
		})

	check.It(spec.APIWatchSelector, "sends ADDED and DELETED watch events as a Service starts and stops matching the labelSelector",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("other", withLabel("team", "red")))
			svc := cp.Arrange(ctx, check.Service("watched", withLabel("team", "red")))
			w := startWatch(ctx, cp, metav1.ListOptions{ResourceVersion: svc.ResourceVersion, LabelSelector: "team=blue"})
			for _, team := range []string{"blue", "red"} {
				Expect(cp.MergePatch(ctx, "other", `{"metadata":{"annotations":{"team":"`+team+`"}}}`)).To(check.BeAccepted(), "a change to a Service that does not match the selector")
				Expect(cp.MergePatch(ctx, "watched", `{"metadata":{"labels":{"team":"`+team+`"}}}`)).To(check.BeAccepted())
			}
			cp.Arrange(ctx, check.Service("last", withLabel("team", "blue")))
			w.expectNextEvent(watch.Added, "watched")
			w.expectNextEvent(watch.Deleted, "watched")
			w.expectNextEvent(watch.Added, "last")
		})
})
