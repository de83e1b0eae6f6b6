package check

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// LoadBalancerSettings returns a copy of the class and annotations with which a Service gets a load balancer from the
// implementation. Either may be nil. Expose and Change add them to a Service that becomes a LoadBalancer without a class.
//
// It ends the check as not tested if the run may not provision load balancers.
func (n *Network) LoadBalancerSettings() (class *string, annotations map[string]string) {
	ginkgo.GinkgoHelper()
	if n.what.Careful {
		note(func(*ledger) { current.reason = verdict.NeedsLoadBalancer })
		LeaveUnjudged(ByDisruptive, provisionsLoadBalancer)
	}
	if name := n.what.LoadBalancer.Class; name != "" {
		class = &name
	}
	return class, maps.Clone(n.what.LoadBalancer.Annotations)
}

// SingleAddressPool returns the annotations that select a pool with one address. Without such a pool, the check is not applicable.
func (n *Network) SingleAddressPool() map[string]string {
	ginkgo.GinkgoHelper()
	if len(n.what.LoadBalancer.SingleAddressPool) == 0 {
		DoesNotBind("the implementation file sets no loadBalancer.singleAddressPool")
	}
	return maps.Clone(n.what.LoadBalancer.SingleAddressPool)
}

const provisionsLoadBalancer = "it provisions a load balancer, which may cost money and affect other workloads"

func (n *Network) needsLoadBalancerSettings(svc *corev1.Service) bool {
	settings := &n.what.LoadBalancer
	return (settings.Class != "" || len(settings.Annotations) > 0) && svc.Spec.Type == corev1.ServiceTypeLoadBalancer && svc.Spec.LoadBalancerClass == nil
}

// withLoadBalancerSettings adds the settings to a copy of a Service that needs them. Its own annotations take precedence.
func (n *Network) withLoadBalancerSettings(svc *corev1.Service) *corev1.Service {
	ginkgo.GinkgoHelper()
	if !n.needsLoadBalancerSettings(svc) {
		return svc
	}
	class, annotations := n.LoadBalancerSettings()
	svc = svc.DeepCopy()
	svc.Spec.LoadBalancerClass = class
	for key, value := range annotations {
		if !metav1.HasAnnotation(svc.ObjectMeta, key) {
			metav1.SetMetaDataAnnotation(&svc.ObjectMeta, key, value)
		}
	}
	return svc
}

func (n *Network) patchWithLoadBalancerSettings(ctx context.Context, name, patch string) string {
	ginkgo.GinkgoHelper()
	var partial corev1.Service
	if json.Unmarshal([]byte(patch), &partial) != nil || !n.needsLoadBalancerSettings(&partial) {
		return patch
	}
	if mustBeAccepted(n.Get(ctx, name)).Service.Spec.Type == corev1.ServiceTypeLoadBalancer {
		return patch // its class is immutable
	}
	var fields map[string]any
	Must(json.Unmarshal([]byte(patch), &fields))
	complete := n.withLoadBalancerSettings(&partial)
	if class := complete.Spec.LoadBalancerClass; class != nil {
		Must(unstructured.SetNestedField(fields, *class, "spec", "loadBalancerClass"))
	}
	for key, value := range complete.Annotations {
		if !metav1.HasAnnotation(partial.ObjectMeta, key) {
			Must(unstructured.SetNestedField(fields, value, "metadata", "annotations", key))
		}
	}
	merged, err := json.Marshal(fields)
	Must(err)
	return string(merged)
}

// ExcludeNode adds or removes the label that excludes a node from external load balancers.
func (n *Network) ExcludeNode(ctx context.Context, node string, excluded bool) error {
	run := ""
	if excluded {
		run = cmp.Or(setup.RunID, "run")
	}
	return candidate.Patch(ctx, n.Client().CoreV1().Nodes(), node, types.MergePatchType, candidate.NodeExclusion(run))
}
