package candidate

import (
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/util/retry"
)

// ownDomains prefix the finalizers and load balancer classes that checks set, in this release and in earlier ones.
var ownDomains = []string{"service-conformance", "service-conformance.example", "conformance.example.com", "conformance.example.org"}

// isOwnName reports whether a finalizer or class is in one of ownDomains, or is malformed, so that no controller uses it.
func isOwnName(name string) bool {
	domain, _, _ := strings.Cut(name, "/")
	return slices.Contains(ownDomains, domain) || len(validation.IsQualifiedName(name)) > 0
}

// OwnFinalizer reports whether a finalizer on a test Service comes from a check. A run removes no others, so a check's finalizers need
// the prefix "service-conformance/". Finalizers without a domain are invalid, or come from the options of a delete request.
func OwnFinalizer(name string) bool { return isOwnName(name) || !strings.Contains(name, "/") }

// NeedsProvider reports whether a load balancer provider could act on a Service.
func NeedsProvider(s *corev1.ServiceSpec) bool {
	class := s.LoadBalancerClass
	return s.Type == corev1.ServiceTypeLoadBalancer && (class == nil || *class == "" || !isOwnName(*class))
}

// FreeOfChecks removes each OwnFinalizer from a Service, and reports whether there were any.
func FreeOfChecks(svc *corev1.Service) bool {
	all := len(svc.Finalizers)
	svc.Finalizers = slices.DeleteFunc(svc.Finalizers, OwnFinalizer)
	return len(svc.Finalizers) < all
}

// RemoveFinalizers stores a Service that FreeOfChecks has changed. A server that has wrongly accepted an invalid Service rejects
// every update of it, so that no controller could remove its finalizer either. The Service then gets a valid spec too.
func RemoveFinalizers(ctx context.Context, client interface {
	Update(context.Context, *corev1.Service, metav1.UpdateOptions) (*corev1.Service, error)
}, svc *corev1.Service) error {
	_, err := client.Update(ctx, svc, metav1.UpdateOptions{})
	if apierrors.IsInvalid(err) {
		// Change the type, so that immutable fields may change and the same bug does not apply again.
		if svc.Spec.Type == corev1.ServiceTypeExternalName {
			svc.Spec = corev1.ServiceSpec{Type: corev1.ServiceTypeClusterIP, ClusterIP: corev1.ClusterIPNone, ClusterIPs: []string{corev1.ClusterIPNone}}
		} else {
			svc.Spec = corev1.ServiceSpec{Type: corev1.ServiceTypeExternalName, ExternalName: "deleted.invalid"}
		}
		_, err = client.Update(ctx, svc, metav1.UpdateOptions{})
	}
	return err
}

// ReleaseService removes the run's own finalizers from a test Service, and makes sure that controllers can remove theirs.
func ReleaseService(ctx context.Context, client interface {
	Get(context.Context, string, metav1.GetOptions) (*corev1.Service, error)
	Update(context.Context, *corev1.Service, metav1.UpdateOptions) (*corev1.Service, error)
}, svc *corev1.Service) error {
	if !slices.ContainsFunc(svc.Finalizers, func(name string) bool { return name != BalancerCleanup }) {
		return nil
	}
	err := retry.RetryOnConflict(retry.DefaultRetry, func() error {
		now, err := client.Get(ctx, svc.Name, metav1.GetOptions{})
		if err != nil || !FreeOfChecks(now) && NeedsProvider(&now.Spec) {
			return err
		}
		return RemoveFinalizers(ctx, client, now)
	})
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
