package check

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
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

// verifyIngressStatus aborts the check if a load balancer IP got no response because something removed it from the Service's status.
func (n *Network) verifyIngressStatus(ctx context.Context, unanswered []Case) {
	ginkgo.GinkgoHelper()
	for _, c := range unanswered {
		lists := func(svc corev1.Service) bool {
			return slices.ContainsFunc(svc.Status.LoadBalancer.Ingress, func(in corev1.LoadBalancerIngress) bool { return in.IP == c.To.Addr().String() })
		}
		if n.description.Preexisting && !c.Want.Silent && slices.Contains(n.featuresOfCase(&c), spec.FeatureLoadBalancer) && !slices.ContainsFunc(n.List(ctx), lists) {
			Abort("something has removed %s from status.loadBalancer.ingress, although nothing implements the Service's loadBalancerClass", c.To.Addr())
		}
	}
}
