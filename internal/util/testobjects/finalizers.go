package testobjects

import (
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
)

// testDomains are the domain prefixes of the finalizers and load balancer classes that checks set, in this release and in earlier ones.
var testDomains = []string{"service-conformance", "service-conformance.example", "conformance.example.com", "conformance.example.org"}

// isTestOnlyName reports whether a finalizer or load balancer class is in testDomains or is malformed. No controller uses such a name.
func isTestOnlyName(name string) bool {
	domain, _, _ := strings.Cut(name, "/")
	return slices.Contains(testDomains, domain) || len(content.IsLabelKey(name)) > 0
}

// OwnFinalizer reports whether a check put the given finalizer on a test Service. Cleanup removes only such finalizers, so checks must
// use the prefix "service-conformance/". A finalizer without a domain also counts: it is invalid, or comes from a check's DeleteOptions.
func OwnFinalizer(name string) bool { return isTestOnlyName(name) || !strings.Contains(name, "/") }

// NeedsProvider reports whether a load balancer provider could act on a Service.
func NeedsProvider(s *corev1.ServiceSpec) bool {
	class := s.LoadBalancerClass
	return s.Type == corev1.ServiceTypeLoadBalancer && (class == nil || *class == "" || !isTestOnlyName(*class))
}

// FreeOfChecks removes the finalizers that checks have set (see OwnFinalizer) from svc, in memory only. It reports whether there were any.
func FreeOfChecks(svc *corev1.Service) bool {
	all := len(svc.Finalizers)
	svc.Finalizers = slices.DeleteFunc(svc.Finalizers, OwnFinalizer)
	return len(svc.Finalizers) < all
}

// RemoveFinalizers updates a Service after FreeOfChecks has changed it. A server that wrongly accepted an invalid Service rejects
// every update of it, including a controller's removal of a finalizer. In that case RemoveFinalizers retries with a valid spec.
func RemoveFinalizers(ctx context.Context, client interface {
	Update(context.Context, *corev1.Service, metav1.UpdateOptions) (*corev1.Service, error)
}, svc *corev1.Service) error {
	_, err := client.Update(ctx, svc, metav1.UpdateOptions{})
	if apierrors.IsInvalid(err) {
		// Change the type, which allows immutable fields to change and avoids triggering the same server bug again.
		if svc.Spec.Type == corev1.ServiceTypeExternalName {
			svc.Spec = corev1.ServiceSpec{Type: corev1.ServiceTypeClusterIP, ClusterIP: corev1.ClusterIPNone, ClusterIPs: []string{corev1.ClusterIPNone}}
		} else {
			svc.Spec = corev1.ServiceSpec{Type: corev1.ServiceTypeExternalName, ExternalName: "deleted.invalid"}
		}
		_, err = client.Update(ctx, svc, metav1.UpdateOptions{})
	}
	return err
}

// ReleaseService removes the finalizers that checks have set on a test Service, and makes sure that controllers can remove their own.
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
