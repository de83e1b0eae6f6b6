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

// HealthAt returns a case that requests the Service's health check node port on the i-th node, as a load balancer does.
func HealthAt(net *check.Network, i int, svc *corev1.Service, want check.Want) check.Case {
	ginkgo.GinkgoHelper()
	if svc.Spec.HealthCheckNodePort == 0 {
		check.Abort("Service %s has no health check node port", svc.Name)
	}
	to := netip.AddrPortFrom(NodeAddress(net, i), uint16(svc.Spec.HealthCheckNodePort))
	return check.Case{From: check.Outside(net.Node(i)), To: to, Path: candidate.HealthCheckPath, Want: want}
}

// Health expects the health check status for a node with the given number of local endpoints: 200, or 503 if there are none.
func Health(local int) check.Want {
	if local > 0 {
		return check.HTTPStatus(http.StatusOK)
	}
	return check.HTTPStatus(http.StatusServiceUnavailable)
}

// NoHealth expects that no proxy answers health checks for svc on the probed port. A released node port can be reused at once,
// so two kinds of answer still pass: an answer from a pod, and a health check response whose body names another Service.
func NoHealth(svc *corev1.Service) check.Want {
	return check.Want{Text: "no health check response for Service " + svc.Name, Shots: 1, Silent: true, Met: func(os []candidate.Outcome) bool {
		return !slices.ContainsFunc(os, func(o candidate.Outcome) bool {
			return o.Result == candidate.Answered && o.Pod.Name == "" && !OfAnother(o.HTTP, svc)
		})
	}}
}

// OfAnother reports whether a health check response names a Service other than svc.
func OfAnother(a *candidate.HTTPAnswer, svc *corev1.Service) bool {
	var body struct {
		Service struct{ Namespace, Name string }
	}
	return a != nil && json.Unmarshal([]byte(a.Body), &body) == nil && body.Service.Name != "" &&
		(body.Service.Namespace != svc.Namespace || body.Service.Name != svc.Name)
}
