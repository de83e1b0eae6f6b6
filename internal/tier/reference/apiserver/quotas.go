package apiserver

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

var resourceQuotas = &resource{
	gvk: corev1.SchemeGroupVersion.WithKind("ResourceQuota"), name: "resourcequotas", singular: "resourcequota", shortNames: []string{"quota"},
	namespaced: true, subresources: []string{"status"}, returnsDeleted: true,
	newObject: func() object { return &corev1.ResourceQuota{} },
	newList: listOf(func(m metav1.ListMeta, items []corev1.ResourceQuota) *corev1.ResourceQuotaList {
		return &corev1.ResourceQuotaList{TypeMeta: listType(corev1.SchemeGroupVersion, "ResourceQuotaList"), ListMeta: m, Items: items}
	}, func(o *corev1.ResourceQuota) *metav1.TypeMeta { return &o.TypeMeta }),
	strategy: quotaStrategy{},
}

// quotaStrategy stores ResourceQuotas. Only their limits on Services are enforced, and their status is not maintained.
type quotaStrategy struct{}

// ResourceQuotas need no defaulting, no cleanup after deletion, and no warnings.
func (quotaStrategy) defaults(*Server, object)                          {}
func (quotaStrategy) deleted(*Server, object)                           {}
func (quotaStrategy) warnings(*Server, object, object, string) []string { return nil }

func (quotaStrategy) create(_ *Server, obj object, _ bool) (transaction, error) {
	return noTransaction{}, refusal(resourceQuotas, obj.GetName(), validateMetadata(resourceQuotas, &obj.(*corev1.ResourceQuota).ObjectMeta, apivalidation.NameIsDNSSubdomain))
}

func (quotaStrategy) update(_ *Server, obj, old object, _ string, _ bool) (transaction, error) {
	return noTransaction{}, refusal(resourceQuotas, obj.GetName(), validateMetadataUpdate(&obj.(*corev1.ResourceQuota).ObjectMeta, &old.(*corev1.ResourceQuota).ObjectMeta))
}

// quotaUsageRule returns how much of a quota resource a Service uses.
type quotaUsageRule = func(*corev1.Service, corev1.ResourceName) int64

var (
	quotaUsage = rulebook.Rule(clusterRules, "quota-usage", func(svc *corev1.Service, name corev1.ResourceName) (n int64) {
		switch {
		case name == corev1.ResourceServices, name == "count/services", name == corev1.ResourceServicesLoadBalancers && svc.Spec.Type == corev1.ServiceTypeLoadBalancer:
			return 1
		case name == corev1.ResourceServicesNodePorts && (svc.Spec.Type == corev1.ServiceTypeNodePort || svc.Spec.Type == corev1.ServiceTypeLoadBalancer):
			for _, p := range svc.Spec.Ports {
				if p.NodePort != 0 || ptr.Deref(svc.Spec.AllocateLoadBalancerNodePorts, true) {
					n++
				}
			}
		}
		return n
	}, spec.APIQuota)

	onQuotaExceeded = rulebook.Rule(clusterRules, "quota-exceeded", transaction.Rollback, spec.APIQuota)
)

// withinQuota returns tx, the allocations for svc, if svc fits every ResourceQuota. Otherwise it rolls tx back and fails. old is nil on create.
func (s *Server) withinQuota(tx transaction, svc, old *corev1.Service) (transaction, error) {
	quotas, _ := s.store.list(resourceQuotas, svc.Namespace)
	for _, q := range quotas {
		existing, _ := s.store.list(services, svc.Namespace)
		for name, limit := range q.stored.(*corev1.ResourceQuota).Spec.Hard {
			usage := quotaUsage.In(s.cluster).Do
			requested, used := usage(svc, name), int64(0)
			if old != nil {
				requested -= usage(old, name)
			}
			for _, e := range existing {
				used += usage(e.stored.(*corev1.Service), name)
			}
			if requested > 0 && used+requested > limit.Value() {
				onQuotaExceeded.In(s.cluster).Do(tx)
				return nil, apierrors.NewForbidden(services.groupResource(), svc.Name, fmt.Errorf("exceeded quota: %s, requested: %s=%d, used: %d, limited: %d", q.stored.GetName(), name, requested, used, limit.Value()))
			}
		}
	}
	return tx, nil
}
