package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// Refusal is a kind of object that the cluster does not let a run create.
type Refusal struct {
	Kind string
	Err  error
	// Fix tells the user how to get the object admitted.
	Fix string
}

// TryObjects creates a namespace, which Close deletes, and dry-runs each kind of object that checks create in it. Pods
// and their pull Secrets are left to TryAgent. It returns the rejections by policies or RBAC, and ignores other errors:
// the checks will find out whether the API server is at fault.
func (c *Cluster) TryObjects(ctx context.Context) (refusals []Refusal) {
	try := func(kind string, create func() error) bool {
		err := retryUntilNamespaceReady(ctx, create)
		if RefusedByPolicy(err) {
			refusals = append(refusals, Refusal{Kind: kind, Err: err, Fix: suggestFix(kind, err)})
		}
		return err == nil
	}
	namespace := fmt.Sprintf("conformance-%s-trial", c.runID)
	if !try("Namespace", func() error { return c.trialNamespace.ensure(ctx, c, c.newNamespaceObject(namespace)) }) {
		return refusals
	}
	meta, family := metav1.ObjectMeta{Name: "trial", Labels: c.options.Metadata.ObjectLabels}, discoveryv1.AddressTypeIPv4
	if c.cidrs[0].Addr().Is6() {
		family = discoveryv1.AddressTypeIPv6
	}
	try("Service", dryRun(ctx, c.client.CoreV1().Services(namespace).Create, &corev1.Service{
		ObjectMeta: meta, Spec: corev1.ServiceSpec{Selector: map[string]string{"app": "trial"}, Ports: []corev1.ServicePort{{Port: 80}}},
	}))
	try("EndpointSlice", dryRun(ctx, c.client.DiscoveryV1().EndpointSlices(namespace).Create, &discoveryv1.EndpointSlice{
		// A Service CIDR address stands in for a pod IP here, because OpenShift restricts endpoint addresses in both networks alike.
		ObjectMeta: meta, AddressType: family, Endpoints: []discoveryv1.Endpoint{{Addresses: []string{c.cidrs[0].Addr().Next().String()}}},
	}))
	try("Endpoints", dryRun(ctx, c.client.CoreV1().Endpoints(namespace).Create, &corev1.Endpoints{ObjectMeta: meta}))
	if c.options.Disposable {
		c.checkDNSCanBeRecreated(ctx)
	}
	return refusals
}

// TryEqualSelectors finds out whether a policy forbids two Services with the same selector, which many traffic checks create. It creates one
// Service, calls the meanwhile callback to give the policy engine time to see it, and then dry-runs a second Service. Call it after TryObjects.
func (c *Cluster) TryEqualSelectors(ctx context.Context, meanwhile func()) *Refusal {
	services := c.client.CoreV1().Services(c.trialNamespace.name)
	svc := &corev1.Service{ // headless, so that it takes no address
		ObjectMeta: metav1.ObjectMeta{Name: "first", Labels: c.options.Metadata.ObjectLabels},
		Spec:       corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone, Selector: map[string]string{"app": c.runID}, Ports: []corev1.ServicePort{{Port: 80}}},
	}
	_, err := insist.Create(ctx, services, svc)
	meanwhile()
	if err != nil {
		return nil // the checks will run into the same error and report it
	}
	defer func() { _ = services.Delete(ctx, svc.Name, metav1.DeleteOptions{}) }() // if this fails, deleting the namespace removes the object
	second := svc.DeepCopy()
	second.Name = "second"
	if err := dryRun(ctx, services.Create, second)(); isObjectRejectedByPolicy(err) {
		return &Refusal{Kind: "Service", Err: err, Fix: policyExemptionAdvice}
	}
	return nil
}

// checkDNSCanBeRecreated records the ManagedDNS restriction if a check could not delete and recreate the DNS Service.
func (c *Cluster) checkDNSCanBeRecreated(ctx context.Context) {
	svc, _ := c.findDNS(ctx) // after an error svc is nil, as if there were no DNS Service
	if svc == nil {
		return
	}
	if svc.Namespace != metav1.NamespaceSystem {
		c.description.Admission.Restrict(environment.ManagedDNS, "an operator manages "+svc.Namespace+"/"+svc.Name)
		return
	}
	// Reusing the existing name is safe even if the server ignores dryRun: admission runs first, and then the name conflict rejects the request.
	namesake := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: svc.Name, Labels: svc.Labels}, Spec: corev1.ServiceSpec{Ports: svc.Spec.Ports}}
	if err := dryRun(ctx, c.client.CoreV1().Services(svc.Namespace).Create, namesake)(); RefusedByPolicy(err) {
		c.description.Admission.Restrict(environment.ManagedDNS, err.Error())
	}
}

func dryRun[T any](ctx context.Context, create func(context.Context, T, metav1.CreateOptions) (T, error), object T) func() error {
	return func() error {
		_, err := create(ctx, object, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err
	}
}

// RefusedByPolicy reports whether authorization or admission refused a request. It recognizes kube-apiserver's error messages.
func RefusedByPolicy(err error) bool {
	if err == nil || insist.GaveUp(err) || strings.Contains(err.Error(), "does not support dry run") {
		return false
	}
	return apierrors.IsForbidden(err) || strings.Contains(err.Error(), `admission webhook "`) || strings.Contains(err.Error(), "ValidatingAdmissionPolicy '")
}

const policyExemptionAdvice = "exempt namespaces with the label " + testobjects.RunLabel + " from that policy"

// suggestFix tells the user how to get a rejected object admitted. Policy messages have no fixed format, so it matches keywords.
func suggestFix(kind string, refusal error) string {
	text := strings.ToLower(refusal.Error())
	mentions := func(words ...string) bool {
		return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(text, word) })
	}
	switch {
	case mentions(`forbidden: user "`, "endpoint address"):
		return "grant the permissions in fixtures/rbac.yaml, and on OpenShift those in rbac-openshift.yaml"
	case kind == "Namespace" && mentions("annotation"):
		return "add the annotation with --namespace-annotation KEY=VALUE"
	case kind == "Namespace" && mentions("pod-security"):
		return "set a level that the cluster allows with --namespace-label " + testobjects.PodSecurityLabel + "=LEVEL"
	case kind == "Namespace":
		return "add what the policy requires with --namespace-label or --namespace-annotation"
	case mentions("error looking up service account"):
		return "check that the ServiceAccount controller is running"
	case mentions("podsecurity", "hostnetwork", "security context constraint"):
		return policyExemptionAdvice + " (on OpenShift, grant an SCC that allows hostNetwork)"
	case mentions("label"):
		return "add the label with --object-label KEY=VALUE, or " + policyExemptionAdvice
	case kind == "Pod" && mentions("quota", "cpu", "memory", "limits"):
		return "change the requests and limits with --pod-resources, or " + policyExemptionAdvice
	case kind == "Pod" && mentions("image", "registr"):
		return "name an image that the policy allows with --base-image or --agent-image"
	}
	return policyExemptionAdvice + "; --namespace-label and --object-label add labels that it may look for"
}
