// Package insist sends API requests that must succeed, and repeats them after the errors of a busy server.
package insist

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"golang.org/x/net/http2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
)

var retryBackoff = wait.Backoff{Duration: 200 * time.Millisecond, Factor: 2, Steps: 6}

// Do calls the function request up to six times, while it fails with a transient error (GaveUp or QuotaConflict), and returns the last
// error. A busy server times out a write after 30 seconds (504) but may still carry it out, so isRetry is set on each retry.
func Do(ctx context.Context, request func(isRetry bool) error) error {
	isRetry := false
	return retry.OnError(retryBackoff, func(err error) bool { return ctx.Err() == nil && (GaveUp(err) || QuotaConflict(err)) }, func() error {
		defer func() { isRetry = true }()
		return request(isRetry)
	})
}

// Timeout is the timeout for a request that must complete even after the run is interrupted. It leaves time for one retry.
const Timeout = 75 * time.Second

// Creator is a typed client that can create and get objects.
type Creator[T any] interface {
	Create(context.Context, T, metav1.CreateOptions) (T, error)
	Get(context.Context, string, metav1.GetOptions) (T, error)
}

// Create creates an object, retrying transient errors, and returns it as stored. No other client may use the same name.
func Create[T metav1.Object](ctx context.Context, client Creator[T], object T) (stored T, err error) {
	err = Do(ctx, func(isRetry bool) error {
		stored, err = client.Create(ctx, object, metav1.CreateOptions{})
		if isRetry && apierrors.IsAlreadyExists(err) {
			stored, err = client.Get(ctx, object.GetName(), metav1.GetOptions{})
		}
		return err
	})
	return stored, err
}

// SetStatus updates the status of an object that Create has returned, retrying transient errors.
func SetStatus[T metav1.Object](ctx context.Context, client interface {
	UpdateStatus(context.Context, T, metav1.UpdateOptions) (T, error)
}, object T) error {
	return Do(ctx, func(isRetry bool) error {
		if isRetry {
			object.SetResourceVersion("") // update unconditionally, because the earlier try may have taken effect
		}
		_, err := client.UpdateStatus(ctx, object, metav1.UpdateOptions{})
		return err
	})
}

// Update overwrites an object whatever its resourceVersion, retrying transient errors, and returns it as stored.
func Update[T metav1.Object](ctx context.Context, client interface {
	Update(context.Context, T, metav1.UpdateOptions) (T, error)
}, object T) (stored T, err error) {
	object.SetResourceVersion("")
	err = Do(ctx, func(bool) error {
		stored, err = client.Update(ctx, object, metav1.UpdateOptions{})
		return err
	})
	return stored, err
}

// Patch applies a patch, retrying transient errors. The patch must therefore be safe to apply twice.
func Patch[T any](ctx context.Context, client interface {
	Patch(context.Context, string, types.PatchType, []byte, metav1.PatchOptions, ...string) (T, error)
}, name string, kind types.PatchType, patch string, subresources ...string) error {
	return Do(ctx, func(bool) error {
		_, err := client.Patch(ctx, name, kind, []byte(patch), metav1.PatchOptions{}, subresources...)
		return err
	})
}

// Delete deletes an object, retrying transient errors. It ignores NotFound on a retry, because an earlier try may have succeeded.
func Delete(ctx context.Context, client interface {
	Delete(context.Context, string, metav1.DeleteOptions) error
}, name string, options metav1.DeleteOptions) error {
	return Do(ctx, func(isRetry bool) error {
		err := client.Delete(ctx, name, options)
		if isRetry && apierrors.IsNotFound(err) {
			return nil
		}
		return err
	})
}

// GaveUp reports whether the API server failed to process a request, as opposed to rejecting it: it returned a 5xx or reset the
// HTTP/2 stream. kube-apiserver does either when a request takes over a minute (WithTimeout in its filters). See also TimeoutInside.
func GaveUp(err error) bool {
	status, broken := apierrors.APIStatus(nil), http2.StreamError{}
	if errors.As(err, &status) {
		code := int(status.Status().Code)
		return code >= http.StatusInternalServerError || TimeoutInside(code, status.Status().Message)
	}
	return errors.As(err, &broken) && broken.Code == http2.ErrCodeInternal
}

// TimeoutInside reports whether a response shows that the API server timed out on its storage or on a loopback
// request. kube-apiserver reports that with ordinary error codes: 403 from admission (NewForbidden in its admission
// package, as LimitRanger uses it for pods), and 422 from an allocator (allocClusterIPs in its Service storage).
func TimeoutInside(code int, message string) bool {
	switch code {
	case http.StatusForbidden, http.StatusUnprocessableEntity, http.StatusInternalServerError:
		return strings.Contains(message, "etcdserver: ") || strings.Contains(message, "the server was unable to return a response in the time allotted")
	}
	return false
}

// QuotaConflict reports whether admission failed to count a request against a ResourceQuota that changed meanwhile
// (kubernetes/kubernetes#67761). Nothing was stored.
func QuotaConflict(err error) bool {
	var status apierrors.APIStatus
	return apierrors.IsConflict(err) && errors.As(err, &status) && status.Status().Details != nil && status.Status().Details.Kind == "resourcequotas"
}
