package kit

import (
	"encoding/json"
	"net/http"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
)

// HealthAt is the health check of the Service at the i-th node, as a load balancer asks for it.
func HealthAt(net *check.Network, i int, svc *corev1.Service, want check.Want) check.Case {
	ginkgo.GinkgoHelper()
	if svc.Spec.HealthCheckNodePort == 0 {
		check.Abort("Service %s has no health check node port", svc.Name)
	}
	to := netip.AddrPortFrom(NodeAddress(net, i), uint16(svc.Spec.HealthCheckNodePort))
	return check.Case{From: check.Outside(net.Node(i)), To: to, Path: candidate.HealthCheckPath, Want: want}
}

// Health demands the code of a node with so many local endpoints.
func Health(local int) check.Want {
	if local > 0 {
		return check.HTTPStatus(http.StatusOK)
	}
	return check.HTTPStatus(http.StatusServiceUnavailable)
}

// NoHealth demands that nobody answers for the health of the Service. Somebody else may have been given the port meanwhile, and answer.
func NoHealth(svc *corev1.Service) check.Want {
	return check.Want{Text: "no health check response for Service " + svc.Name, Shots: 1, Silent: true, Met: func(os []candidate.Outcome) bool {
		return !slices.ContainsFunc(os, func(o candidate.Outcome) bool {
			return o.Result == candidate.Answered && o.Pod.Name == "" && !OfAnother(o.HTTP, svc)
		})
	}}
}

// OfAnother reports whether the answer is the health of another Service.
func OfAnother(a *candidate.HTTPAnswer, svc *corev1.Service) bool {
	var body struct {
		Service struct{ Namespace, Name string }
	}
	return a != nil && json.Unmarshal([]byte(a.Body), &body) == nil && body.Service.Name != "" &&
		(body.Service.Namespace != svc.Namespace || body.Service.Name != svc.Name)
}
