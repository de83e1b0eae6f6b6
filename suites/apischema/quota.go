package apischema

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// quotaNamespace is a namespace with a ResourceQuota that limits one resource.
type quotaNamespace struct {
	cp        *check.ControlPlane
	namespace string
}

// newQuotaNamespace creates a namespace with a quota of 1 on the named resource. Admission control may not count usage until it has
// seen the quota. So the quota starts at 0, and is raised to 1 once a dry-run create of the Service limited is rejected.
func newQuotaNamespace(ctx context.Context, cp *check.ControlPlane, name corev1.ResourceName, limited *corev1.Service) quotaNamespace {
	ginkgo.GinkgoHelper()
	q := quotaNamespace{cp, cp.NewNamespace(ctx)}
	q.writeQuota(ctx, cp.Client().CoreV1().RESTClient().Post(), name, "0")
	q.expectAdmission(ctx, "a Service under a quota of zero", false, q.createServiceFunc(ctx, limited, metav1.DryRunAll))
	q.writeQuota(ctx, cp.Client().CoreV1().RESTClient().Put().Name(testobjects.QuotaName), name, "1")
	q.expectAdmission(ctx, "a Service under a quota of one", true, q.createServiceFunc(ctx, limited, metav1.DryRunAll))
	return q
}

// writeQuota stores the ResourceQuota. It also sets the status, which admission reads, because a bare API server has no quota controller.
func (q quotaNamespace) writeQuota(ctx context.Context, request *rest.Request, name corev1.ResourceName, limit string) {
	ginkgo.GinkgoHelper()
	hard := corev1.ResourceList{name: resource.MustParse(limit)}
	object := &corev1.ResourceQuota{
		ObjectMeta: metav1.ObjectMeta{Name: testobjects.QuotaName}, Spec: corev1.ResourceQuotaSpec{Hard: hard}, Status: corev1.ResourceQuotaStatus{Hard: hard, Used: corev1.ResourceList{name: {}}},
	}
	err := request.Namespace(q.namespace).Resource("resourcequotas").Body(object).Do(ctx).Error()
	if err == nil {
		err = q.cp.Client().CoreV1().RESTClient().Put().Namespace(q.namespace).Resource("resourcequotas").Name(testobjects.QuotaName).SubResource("status").Body(object).Do(ctx).Error()
	}
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
		check.LeaveUnjudged("the permissions of fixtures/rbac.yaml", "cannot create a ResourceQuota: %v", err)
	}
	check.Must(err)
}

// expectAdmission retries the request until it is admitted, or until it is forbidden if wantAdmitted is false. Admission control caches quotas,
// so a change takes a while to apply.
func (q quotaNamespace) expectAdmission(ctx context.Context, what string, wantAdmitted bool, request func() error) {
	ginkgo.GinkgoHelper()
	bound, want := check.Bounded(check.ConvergenceBound), "403 Forbidden"
	if q.cp.Simulated() {
		bound = 0
	}
	if wantAdmitted {
		want = "admitted"
	}
	Eventually(ctx, func() string {
		switch err := request(); {
		case err == nil:
			return "admitted"
		case apierrors.IsForbidden(err) && !strings.Contains(err.Error(), "status unknown"):
			return "403 Forbidden"
		case apierrors.IsForbidden(err), apierrors.IsConflict(err):
			return err.Error()
		default:
			check.Must(err)
			return ""
		}
	}).WithTimeout(bound).WithPolling(100*time.Millisecond).Should(check.As("admission of %s", what).Matching(Equal(want)), what)
	check.Asserted()
}

func (q quotaNamespace) createServiceFunc(ctx context.Context, svc *corev1.Service, dryRun ...string) func() error {
	return func() error {
		_, err := q.cp.Client().CoreV1().Services(q.namespace).Create(ctx, svc, metav1.CreateOptions{DryRun: dryRun})
		return err
	}
}

func serviceWithTypeAndNodePorts(t corev1.ServiceType, nodePorts ...int32) *corev1.Service {
	svc := check.Service("limited", withNodePorts(nodePorts...))
	svc.Spec.Type = t
	if t == corev1.ServiceTypeLoadBalancer {
		svc.Spec.LoadBalancerClass = new(check.NoLoadBalancerClass)
	}
	return svc
}

var _ = ginkgo.Describe("a ResourceQuota", func() {
	for _, c := range []struct {
		resource    corev1.ResourceName
		serviceType corev1.ServiceType
		features    []string
	}{
		{corev1.ResourceServices, corev1.ServiceTypeClusterIP, nil},
		{"count/services", corev1.ServiceTypeClusterIP, nil},
		{corev1.ResourceServicesNodePorts, corev1.ServiceTypeNodePort, []string{spec.FeatureNodePort}},
		{corev1.ResourceServicesLoadBalancers, corev1.ServiceTypeLoadBalancer, []string{spec.FeatureLoadBalancer}},
	} {
		check.It(spec.APIQuota, fmt.Sprintf("admits one Service of type %s and no second with a quota of one on %s", c.serviceType, c.resource), check.Claiming(append(c.features, spec.FeatureDryRun)...),
			writesQuota,
			func(ctx context.Context, cp *check.ControlPlane) {
				q, second := newQuotaNamespace(ctx, cp, c.resource, serviceWithTypeAndNodePorts(c.serviceType, 0)), serviceWithTypeAndNodePorts(c.serviceType, 0)
				second.Name = "second"
				q.expectAdmission(ctx, "the first Service", true, q.createServiceFunc(ctx, serviceWithTypeAndNodePorts(c.serviceType, 0)))
				q.expectAdmission(ctx, "the second Service", false, q.createServiceFunc(ctx, second, metav1.DryRunAll))
				if c.serviceType == corev1.ServiceTypeClusterIP {
					return
				}
				q.expectAdmission(ctx, "a ClusterIP Service", true, q.createServiceFunc(ctx, check.Service("plain")))
				q.expectAdmission(ctx, "an update of its type", false, func() error {
					_, err := cp.Client().CoreV1().Services(q.namespace).Patch(ctx, "plain", types.MergePatchType, fmt.Appendf(nil, `{"spec":{"type":%q}}`, c.serviceType), metav1.PatchOptions{DryRun: []string{metav1.DryRunAll}})
					return err
				})
			})
	}

	check.It(spec.APIQuota, "rejects a Service with two node ports under a quota of one, and leaves both ports free", check.Claiming(spec.FeatureNodePort, spec.FeatureDryRun),
		writesQuota,
		func(ctx context.Context, cp *check.ControlPlane) {
			q, svc := newQuotaNamespace(ctx, cp, corev1.ResourceServicesNodePorts, serviceWithTypeAndNodePorts(corev1.ServiceTypeNodePort, 0)), serviceWithTypeAndNodePorts(corev1.ServiceTypeNodePort, cp.FreeNodePorts(ctx, 2)...)
			q.expectAdmission(ctx, "a dry run with two node ports", false, q.createServiceFunc(ctx, serviceWithTypeAndNodePorts(corev1.ServiceTypeNodePort, 0, 0), metav1.DryRunAll))
			q.expectAdmission(ctx, "a Service with two node ports", false, q.createServiceFunc(ctx, svc))
			check.Probing(spec.APINodePortRefusedWhole, func() {
				Expect(cp.Create(ctx, svc)).To(check.BeAccepted(), "the same node ports in a namespace without a quota")
			})
			if balancer := serviceWithTypeAndNodePorts(corev1.ServiceTypeLoadBalancer, 0, 0); cp.Claims(spec.FeatureLoadBalancer) {
				q.expectAdmission(ctx, "a LoadBalancer Service with two node ports", false, q.createServiceFunc(ctx, balancer, metav1.DryRunAll))
				balancer.Spec.AllocateLoadBalancerNodePorts = new(false)
				q.expectAdmission(ctx, "a LoadBalancer Service without node ports", true, q.createServiceFunc(ctx, balancer, metav1.DryRunAll))
			}
		})
})

var writesQuota check.Option = func(d *check.Declaration) { d.Hazard = "it writes a ResourceQuota" }
