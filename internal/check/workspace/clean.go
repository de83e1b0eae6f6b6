package workspace

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"

	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// CleanTimeout bounds the removal of what a check created. A check may fill a /20, and a slow server deletes five Services a second.
const CleanTimeout = 15 * time.Minute

// worthDeleting is how many Services kube-apiserver deletes in the CPU time that a new server needs to start.
const worthDeleting = 300

// Clean removes the namespaces and what is in them, even if ctx has ended. objects is about how many the check has created.
func (w *Workspace) Clean(ctx context.Context, objects int64) (err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), CleanTimeout)
	defer cancel()
	ctx = context.WithValue(ctx, transport.CleaningUp{}, true)
	if objects <= worthDeleting || !w.Lease.Access().Discardable {
		if err = w.removeNamespaces(ctx); err != nil && w.Disturbance(contract.Use{Outage: true}) != "" {
			err = w.removeNamespaces(ctx)
		}
	}
	if w.declared.Exclusive {
		transport.Disconnect(w.Lease.Access())
	}
	return err
}

// cleanRetries are the pauses before a server that could not be asked is asked again. They sum up to 6 seconds, so that
// a run whose server has gone ends.
var cleanRetries = wait.Backoff{Duration: transport.RetryPause, Factor: 2, Steps: 6}

// removeNamespaces removes all that can be removed; what is wrong with one namespace lets no other one stay.
func (w *Workspace) removeNamespaces(ctx context.Context) error {
	mayPass := func(err error) bool { return ctx.Err() == nil && transport.Transient(err) }
	var errs []error
	for _, ns := range w.spaces {
		errs = append(errs, retry.OnError(cleanRetries, mayPass, func() error { return w.removeNamespace(ctx, ns) }))
	}
	return errors.Join(errs...)
}

// removeNamespace removes the Services first, because their addresses and node ports are free only when they are gone.
// Not every control plane has a controller that empties namespaces.
func (w *Workspace) removeNamespace(ctx context.Context, ns string) error {
	err := w.DeleteServices(ctx, ns)
	if err == nil && w.description.Preexisting && w.reopenHealthChecks(ctx, ns) {
		err = w.DeleteServices(ctx, ns)
	}
	if err != nil {
		err = fmt.Errorf("delete the Services of namespace %s: %w", ns, err)
	}
	if ns == w.lent {
		return err
	}
	deleteErr := w.Client.CoreV1().Namespaces().Delete(ctx, ns, *metav1.NewDeleteOptions(0))
	if deleteErr != nil && !apierrors.IsNotFound(deleteErr) && !apierrors.IsConflict(deleteErr) {
		err = errors.Join(err, fmt.Errorf("delete namespace %s: %w", ns, deleteErr))
	}
	return err
}

// One request deletes up to deletePage Services, and at least leastDeletePage of them. kube-apiserver cuts off a
// request that takes longer than 34 seconds (requestTimeoutUpperBound in its handlers).
const deletePage, leastDeletePage = 500, 500 / 4 / 4 / 4

// DeleteServices deletes all Services of a namespace. It removes finalizers that a failed check has left on them. The
// responses to the deletions name them, which saves a list: a consistent one takes 100 ms. A server that is too slow
// for a page is asked for a smaller one.
func (w *Workspace) DeleteServices(ctx context.Context, ns string) error {
	page := deletePage
	for {
		n, err := w.deletePageOfServices(ctx, ns, page)
		switch {
		case insist.GaveUp(err) && page > leastDeletePage && ctx.Err() == nil:
			page /= 4
		case err != nil || n != page: // more of them: the server knows no pages
			return err
		}
	}
}

// deletePageOfServices returns how many Services it deleted.
func (w *Workspace) deletePageOfServices(ctx context.Context, ns string, page int) (int, error) {
	result := w.Client.CoreV1().RESTClient().Delete().Namespace(ns).Resource("services").Param("limit", strconv.Itoa(page)).Do(ctx)
	if response, err := result.Raw(); err == nil && !bytes.Contains(response, []byte("finalizers")) {
		var deleted struct{ Items []json.RawMessage } // they need not be decoded further
		err := json.Unmarshal(response, &deleted)
		return len(deleted.Items), err
	}
	var deleted corev1.ServiceList
	if err := result.Into(&deleted); err != nil {
		return 0, err
	}
	held := 0 // by the finalizers of others
	for i := range deleted.Items {
		svc := &deleted.Items[i]
		if err := testobjects.ReleaseService(ctx, w.Client.CoreV1().Services(ns), svc); err != nil {
			return 0, err
		}
		if testobjects.FreeOfChecks(svc); len(svc.Finalizers) > 0 {
			held++
		}
	}
	if held == page {
		return 0, nil // the next page would be the same
	}
	return len(deleted.Items), nil
}

// OVN-Kubernetes closes a health check node port only if externalTrafficPolicy becomes Cluster, or if the Service still has the port
// when it is deleted (pkg/node/healthcheck_service.go). After a change of type, the port would stay bound on every node. A check
// still detects that bug, but the check's cleanup then releases the port, by creating and deleting a Service of the same name.

// reopenHealthChecks makes the proxy release leaked health check node ports: it recreates and deletes each Service that had lost that port.
// It reports whether it created any Service.
func (w *Workspace) reopenHealthChecks(ctx context.Context, namespace string) (created bool) {
	for name, port := range w.Others.RemovedHealthCheckPorts(namespace) {
		svc := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.ServiceSpec{
			Type: corev1.ServiceTypeLoadBalancer, LoadBalancerClass: new(testobjects.NoLoadBalancerClass), AllocateLoadBalancerNodePorts: new(false),
			ExternalTrafficPolicy: corev1.ServiceExternalTrafficPolicyLocal, Ports: []corev1.ServicePort{{Port: 80}},
		}}
		if w.description.SafeNodePorts != nil {
			svc.Spec.HealthCheckNodePort = port
		}
		if _, err := w.Client.CoreV1().Services(namespace).Create(ctx, svc, metav1.CreateOptions{}); err == nil {
			_ = w.Client.CoreV1().Services(namespace).Delete(ctx, svc.Name, metav1.DeleteOptions{}) // if this fails, the caller's cleanup deletes the Service
			created = true
		}
	}
	return created
}
