package check

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// LoadBalancerSettings returns a copy of the class and annotations with which a Service gets a load balancer from the
// implementation. Either may be nil. Expose and Change add them to a Service that becomes a LoadBalancer without a class.
//
// LoadBalancerSettings ends the check as not tested if the run may not provision load balancers.
func (n *Network) LoadBalancerSettings() (class *string, annotations map[string]string) {
	ginkgo.GinkgoHelper()
	if n.description.Careful {
		state.LeaveOut(verdict.NeedsLoadBalancer, result.ByDisruptive, harness.ProvisionsLoadBalancerReason)
	}
	if name := n.description.LoadBalancer.Class; name != "" {
		class = &name
	}
	return class, maps.Clone(n.description.LoadBalancer.Annotations)
}

// SingleAddressPool returns the annotations that select a pool with one address. Without such a pool, the check is not applicable.
func (n *Network) SingleAddressPool() map[string]string {
	ginkgo.GinkgoHelper()
	if len(n.description.LoadBalancer.SingleAddressPool) == 0 {
		DoesNotBind("the implementation file sets no loadBalancer.singleAddressPool")
	}
	return maps.Clone(n.description.LoadBalancer.SingleAddressPool)
}

func (n *Network) needsLoadBalancerSettings(svc *corev1.Service) bool {
	settings := &n.description.LoadBalancer
	return (settings.Class != "" || len(settings.Annotations) > 0) && svc.Spec.Type == corev1.ServiceTypeLoadBalancer && svc.Spec.LoadBalancerClass == nil
}

// withLoadBalancerSettings returns svc with the configured class and annotations, if it needs them. Annotations that svc already has win.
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
		return patch // the Service is already a LoadBalancer, so its class is immutable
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
		run = cmp.Or(harness.Active.RunID, "run")
	}
	return insist.Patch(ctx, n.Client().CoreV1().Nodes(), node, types.MergePatchType, testobjects.NodeExclusion(run))
}

// maxAddressChanges is how many times ExpectAtPublished switches to new addresses. After that, the last addresses must work.
const maxAddressChanges = 5

// ExpectAtPublished is like ExpectWithin, for addresses that the implementation may replace, such as those of a load balancer. While the cases fail,
// it calls published(). If that returns a different, non-empty list, it updates *addresses, builds new cases with casesAt, and starts over.
func (n *Network) ExpectAtPublished(ctx context.Context, what string, within time.Duration, addresses *[]netip.Addr, published func() []netip.Addr,
	casesAt func([]netip.Addr) []Case,
) [][]candidate.Outcome {
	ginkgo.GinkgoHelper()
	for restarts := 0; ; restarts++ {
		cases, replaced := casesAt(*addresses), false
		for i := range cases {
			cases[i].superseded = func() bool {
				now := published()
				replaced = restarts < maxAddressChanges && len(now) > 0 && !slices.Equal(now, *addresses)
				if replaced {
					Record("published addresses", "%s: %v replaced %v", what, now, *addresses)
					*addresses = now
				}
				return replaced
			}
		}
		if outcomes := n.ExpectWithin(ctx, what, within, cases...); !replaced {
			return outcomes
		}
	}
}
