package workspace

import (
	"context"
	"errors"
	"fmt"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// RemoveStrays deletes leftover IPAddress objects before a check that has the Service CIDR to itself. kube-apiserver's repair loop
// sometimes creates an IPAddress for a deleted Service, which stays for minutes. spec.AllocFreedStaysFree covers that bug, but in a
// small range the lost address would make this check fail an unrelated requirement. IPAddresses with the run label, left by a killed
// check, are deleted for the same reason. Other objects whose parent is outside the suite's namespaces are kept.
func (w *Workspace) RemoveStrays(ctx context.Context, record func(name, format string, args ...any)) error {
	addresses := w.Client.NetworkingV1().IPAddresses()
	list, err := addresses.List(ctx, metav1.ListOptions{})
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) { // this API server exposes no IPAddress objects
		return nil
	}
	if err != nil {
		return fmt.Errorf("list the IPAddress objects: %w", err)
	}
	var errs []error
	for i := range list.Items {
		object := &list.Items[i]
		if object.Labels[testobjects.RunLabel] != "" {
			if err := addresses.Delete(ctx, object.Name, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
				errs = append(errs, fmt.Errorf("delete IPAddress %s, reserved by a check that was killed: %w", object.Name, err))
			}
			continue
		}
		parent, ours := parentInSuiteNamespace(object)
		if !ours {
			continue
		}
		if _, err := w.Client.CoreV1().Services(parent.Namespace).Get(ctx, parent.Name, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			continue // the Service exists, or the Get failed with an error that the check will run into too
		}
		err := addresses.Delete(ctx, object.Name, metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &object.UID}})
		if err == nil {
			record("orphaned IPAddress "+object.Name+" removed", "it belonged to the deleted Service %s/%s of an earlier check", parent.Namespace, parent.Name)
		} else if !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
			errs = append(errs, fmt.Errorf("delete orphaned IPAddress %s: %w", object.Name, err))
		}
	}
	return errors.Join(errs...)
}

// parentInSuiteNamespace returns the parent of an IPAddress, and whether that is a Service in one of the suite's namespaces.
func parentInSuiteNamespace(object *networkingv1.IPAddress) (*networkingv1.ParentReference, bool) {
	p := object.Spec.ParentRef
	return p, p != nil && p.Resource == "services" && strings.HasPrefix(p.Namespace, NamespacePrefix)
}
