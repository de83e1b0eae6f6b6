package check

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/insist"
)

func omissionForRestriction(r environment.Restriction) result.Omission {
	return result.Omission{Path: r.Cases(), Reason: r.Cause(), TestedBy: result.ByUnrestricted, Code: verdict.Restricted}
}

// Restricted reports whether the cluster has restriction r, such as NoHostNetwork. If so, the report lists an omission, and the check must skip those cases.
func Restricted(r environment.Restriction) bool {
	if !harness.Admission().Restricts(r) {
		return false
	}
	recordOmission(omissionForRestriction(r))
	return true
}

// NeedUnrestricted ends the check as not tested if the cluster has restriction r.
func NeedUnrestricted(r environment.Restriction) {
	ginkgo.GinkgoHelper()
	if Restricted(r) {
		endForOmission(omissionForRestriction(r))
	}
}

// endForOmission ends the check as not tested, because it needs the kind of traffic that o says is unavailable.
func endForOmission(o result.Omission) {
	ginkgo.GinkgoHelper()
	note(func(*ledger) { current.reason = o.Code })
	LeaveUnjudged(o.TestedBy, "%s", o.Reason)
}

// findOverwrittenStatus detects a controller that overwrites the status of LoadBalancer Services of any class, as the one in k3s does. It
// writes the status of a Service whose class nothing implements, adds an EndpointSlice, and watches whether the status changes.
func findOverwrittenStatus(ctx context.Context, cp *ControlPlane, namespace string, found *environment.Admission) {
	const reaction = 3 * time.Second // how long to watch; verifyIngressStatus catches a slower controller during the checks
	services, svc := cp.client.CoreV1().Services(namespace), Service("status", OfType(corev1.ServiceTypeLoadBalancer))
	svc.Spec.Selector, svc.Spec.LoadBalancerClass, svc.Spec.AllocateLoadBalancerNodePorts = nil, new(NoLoadBalancerClass), new(false)
	svc, err := insist.Create(ctx, services, svc)
	if err == nil {
		svc, err = services.Patch(ctx, svc.Name, types.MergePatchType, []byte(`{"status":{"loadBalancer":{"ingress":[{"hostname":"probe.invalid"}]}}}`), metav1.PatchOptions{}, "status")
	}
	if err == nil {
		_, err = insist.Create(ctx, cp.client.DiscoveryV1().EndpointSlices(namespace), newEndpointSlice(svc.Name, svc, cp.PrimaryFamily()))
	}
	if err != nil {
		return // ignore the error here: the checks will run into it and report it
	}
	_ = wait.PollUntilContextTimeout(ctx, transport.RetryPause, reaction, false, func(ctx context.Context) (bool, error) {
		now, err := services.Get(ctx, svc.Name, metav1.GetOptions{})
		if err == nil && now.ResourceVersion != svc.ResourceVersion && !reflect.DeepEqual(now.Status.LoadBalancer, svc.Status.LoadBalancer) {
			found.Restrict(environment.OverwrittenStatus, fmt.Sprintf("status.loadBalancer became %s when an EndpointSlice was added", transport.MustJSON(now.Status.LoadBalancer)))
		}
		return found.Restricts(environment.OverwrittenStatus), err
	})
}

// verifyIngressStatus aborts the check if a load balancer IP got no response because something removed it from the Service's status.
func (n *Network) verifyIngressStatus(ctx context.Context, unanswered []Case) {
	ginkgo.GinkgoHelper()
	for _, c := range unanswered {
		lists := func(svc corev1.Service) bool {
			return slices.ContainsFunc(svc.Status.LoadBalancer.Ingress, func(in corev1.LoadBalancerIngress) bool { return in.IP == c.To.Addr().String() })
		}
		if n.usersCluster && !c.Want.Silent && slices.Contains(n.featuresOfCase(&c), spec.FeatureLoadBalancer) && !slices.ContainsFunc(n.List(ctx), lists) {
			Abort("something has removed %s from status.loadBalancer.ingress, although nothing implements the Service's loadBalancerClass", c.To.Addr())
		}
	}
}
