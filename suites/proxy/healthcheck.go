package proxy

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strconv"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// healthAt is the health check of the Service at the i-th node, as a load balancer asks for it.
func healthAt(net *check.Network, i int, svc *corev1.Service, want check.Want) check.Case {
	ginkgo.GinkgoHelper()
	if svc.Spec.HealthCheckNodePort == 0 {
		check.Abort("Service %s has no health check node port", svc.Name)
	}
	to := netip.AddrPortFrom(nodeAddress(net, i), uint16(svc.Spec.HealthCheckNodePort))
	return check.Case{From: check.Outside(net.Node(i)), To: to, Path: candidate.HealthCheckPath, Want: want}
}

// health demands the code of a node with so many local endpoints.
func health(local int) check.Want {
	if local > 0 {
		return check.HTTPStatus(http.StatusOK)
	}
	return check.HTTPStatus(http.StatusServiceUnavailable)
}

// healthContent demands the answer of a node with so many local endpoints: code, JSON and header.
func healthContent(svc *corev1.Service, local int) check.Want {
	content := check.Want{
		Text: fmt.Sprintf("a JSON body with the Service name and %d local endpoints, and weight %d", local, local), Shots: 1,
		Met: func(os []candidate.Outcome) bool {
			return !slices.ContainsFunc(os, func(o candidate.Outcome) bool { return !tellsHealth(o.HTTP, svc, local) })
		},
	}
	return check.AllOf(health(local), content)
}

func tellsHealth(a *candidate.HTTPAnswer, svc *corev1.Service, local int) bool {
	if a == nil {
		return false
	}
	var body struct {
		Service             struct{ Namespace, Name string }
		LocalEndpoints      *int
		ServiceProxyHealthy *bool
	}
	weight := http.Header(a.Header).Get("X-Load-Balancing-Endpoint-Weight")
	return json.Unmarshal([]byte(a.Body), &body) == nil && body.Service.Namespace == svc.Namespace && body.Service.Name == svc.Name &&
		body.LocalEndpoints != nil && *body.LocalEndpoints == local && (body.ServiceProxyHealthy == nil || *body.ServiceProxyHealthy) &&
		weight == strconv.Itoa(local)
}

var _ = ginkgo.Describe("the health check node port", func() {
	check.It(spec.ProxyHealthCheckLocalEndpoints, "returns 200 on healthCheckNodePort only while the node has ready endpoints, and 503 otherwise", check.Needs(spec.ThreeNodes),
		func(ctx context.Context, net *check.Network) {
			_, second, _ := lopsided(ctx, net, "app")
			svc := net.Expose(ctx, exposed("app", balanced(), externalLocal))
			ask := func(what string, local ...int) {
				ginkgo.GinkgoHelper()
				var cases []check.Case
				for i, n := range local {
					cases = append(cases, healthAt(net, i, svc, health(n)))
				}
				net.Expect(ctx, what, cases...)
			}
			ask("the Service is created", 2, 1, 0)
			net.SetReady(ctx, second[0], false)
			ask("the only endpoint of a node becomes unready", 2, 0, 0)
			third := net.Backends(ctx, "app", net.Node(2))
			net.SetReady(ctx, second[0], true)
			ask("one node gets an endpoint, and another node's endpoint becomes ready again", 2, 1, 1)
			net.Remove(ctx, third[0])
			ask("a node's only endpoint is removed", 2, 1, 0)
		})

	check.It(spec.ProxyHealthCheckLocalEndpoints, "returns 503 on healthCheckNodePort on every node while the Service has no ready endpoints",
		func(ctx context.Context, net *check.Network) {
			svc := net.Expose(ctx, exposed("app", balanced(), externalLocal))
			cases := func(local int) []check.Case {
				return []check.Case{healthAt(net, 0, svc, health(local)), healthAt(net, 1, svc, health(0)), healthAt(net, 2, svc, health(0))}
			}
			net.Expect(ctx, "the Service is created without endpoints", cases(0)...)
			pods := net.Backends(ctx, "app", net.Node(0))
			net.Expect(ctx, "an endpoint is added", cases(1)...)
			net.SetReady(ctx, pods[0], false)
			net.Expect(ctx, "the only endpoint becomes unready", cases(0)...)
		})

	local, first, second := All(TypeLoadBalancer, ExternalLocal), Outside(0).To(HealthCheck), Outside(1).To(HealthCheck)
	declare(row{ID: "proxy-health-check-local-endpoints-3", Requirement: spec.ProxyHealthCheckLocalEndpoints,
		Title: "reports each Service's own local endpoints on its healthCheckNodePort", Steps: Steps{
			When("the Services are created", Service("one", local, Selects(A0)), Service("two", local, Selects(A1))).Then(
				first.Of("one").Gets(Healthy), second.Of("one").Gets(Unhealthy), first.Of("two").Gets(Unhealthy), second.Of("two").Gets(Healthy)),
		}})

	a, b := TCP("first", 80, 8080), TCP("second", 81, 8080)
	declare(row{ID: "proxy-health-check-local-endpoints-4", Requirement: spec.ProxyHealthCheckLocalEndpoints, Options: options{check.Needs(spec.ThreeNodes)},
		Title: "returns 200 on healthCheckNodePort on a node whose endpoint serves only one of the Service's ports", Steps: Steps{
			When("each port is backed by a pod on a different node",
				Service("app", local, Ports(a, b)), Slice("app", 1, Ports(a), Endpoints(A0)), Slice("app", 2, Ports(b), Endpoints(A1))).Then(
				Outside(0, 1).To(HealthCheck).Gets(Healthy), Outside(2).To(HealthCheck).Gets(Unhealthy)),
		}})

	check.It(spec.ProxyHealthCheckResponse, "reports the local endpoint count in the JSON body and weight header on healthCheckNodePort",
		func(ctx context.Context, net *check.Network) {
			first, _, _ := lopsided(ctx, net, "app")
			svc := net.Expose(ctx, exposed("app", balanced(), externalLocal))
			contents := func(local ...int) (cases []check.Case) {
				for i := range nodeCount(net) {
					cases = append(cases, healthAt(net, i, svc, healthContent(svc, local[i])))
				}
				return cases
			}
			net.Expect(ctx, "the Service is created", contents(2, 1, 0)...)
			net.SetReady(ctx, first[0], false)
			net.Expect(ctx, "one of two endpoints of a node becomes unready", contents(1, 1, 0)...)
		})
})
