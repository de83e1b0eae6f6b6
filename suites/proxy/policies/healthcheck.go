package policies

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// wantHealthResponse returns the expected status code, JSON body and weight header of a health check, given the node's local endpoint count.
func wantHealthResponse(svc *corev1.Service, localEndpoints int) check.Want {
	content := check.Want{
		Text: fmt.Sprintf("a JSON body with the Service name and %d local endpoints, and weight %d", localEndpoints, localEndpoints), Shots: 1,
		Met: func(os []candidate.Outcome) bool {
			return !slices.ContainsFunc(os, func(o candidate.Outcome) bool { return !healthResponseReportsCount(o.HTTP, svc, localEndpoints) })
		},
	}
	return check.AllOf(kit.Health(localEndpoints), content)
}

func healthResponseReportsCount(a *candidate.HTTPAnswer, svc *corev1.Service, local int) bool {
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
	local, first, second, third := All(TypeLoadBalancer, ExternalLocal), Outside(0).To(HealthCheck), Outside(1).To(HealthCheck), Outside(2).To(HealthCheck)
	engine.Declare(engine.Row{ID: "proxy-health-check-local-endpoints-1", Requirement: spec.ProxyHealthCheckLocalEndpoints, Options: engine.Options{check.Needs(spec.ThreeNodes)},
		Title: "returns 200 on healthCheckNodePort only while the node has ready endpoints, and 503 otherwise", Steps: Steps{
			When("the Service is created", Absent(A2), Service("app", local, Selects(A0, B0, A1, A2))).Then(first.And(second).Gets(Healthy), third.Gets(Unhealthy)),
			When("the only endpoint of a node becomes unready", Unready(A1)).Then(first.Gets(Healthy), second.And(third).Gets(Unhealthy)),
			When("one node gets an endpoint, and another node's endpoint becomes ready again", Ready(A1, A2)).Then(first.And(second, third).Gets(Healthy)),
			When("a node's only endpoint is removed", Absent(A2)).Then(first.And(second).Gets(Healthy), third.Gets(Unhealthy)),
		}})

	engine.Declare(engine.Row{ID: "proxy-health-check-local-endpoints-2", Requirement: spec.ProxyHealthCheckLocalEndpoints,
		Title: "returns 503 on healthCheckNodePort on every node while the Service has no ready endpoints", Steps: Steps{
			When("the Service is created without endpoints", Absent(A0), Service("app", local, Selects(A0))).Then(first.And(second, third).Gets(Unhealthy)),
			When("an endpoint is added", Ready(A0)).Then(first.Gets(Healthy), second.And(third).Gets(Unhealthy)),
			When("the only endpoint becomes unready", Unready(A0)).Then(first.And(second, third).Gets(Unhealthy)),
		}})

	engine.Declare(engine.Row{ID: "proxy-health-check-local-endpoints-3", Requirement: spec.ProxyHealthCheckLocalEndpoints,
		Title: "reports each Service's own local endpoints on its healthCheckNodePort", Steps: Steps{
			When("the Services are created", Service("one", local, Selects(A0)), Service("two", local, Selects(A1))).Then(
				first.Of("one").Gets(Healthy), second.Of("one").Gets(Unhealthy), first.Of("two").Gets(Unhealthy), second.Of("two").Gets(Healthy)),
		}})

	engine.Declare(engine.Row{ID: "proxy-health-check-per-family-1", Requirement: spec.ProxyHealthCheckPerFamily, Options: engine.Options{check.DualStack()},
		Title: "reports the local endpoints of each IP family on the healthCheckNodePort of that family", Steps: Steps{
			When("each family has its endpoint on a different node", Service("app", DualStack, local, Endpoints(A0)), Slice("app", 1, Families(Secondary), Endpoints(A1))).Then(
				first.In(Primary).And(second.In(Secondary)).Gets(Healthy), second.In(Primary).And(first.In(Secondary)).Gets(Unhealthy)),
		}})

	a, b := TCP("first", 80, 8080), TCP("second", 81, 8080)
	engine.Declare(engine.Row{ID: "proxy-health-check-local-endpoints-4", Requirement: spec.ProxyHealthCheckLocalEndpoints,
		Title: "returns 200 on healthCheckNodePort on a node whose endpoint serves only one of the Service's ports", Steps: Steps{
			When("each port is backed by a pod on a different node",
				Service("app", local, Ports(a, b)), Slice("app", 1, Ports(a), Endpoints(A0)), Slice("app", 2, Ports(b), Endpoints(A1))).Then(
				Outside(0, 1).To(HealthCheck).Gets(Healthy)),
			When("both ports are backed by a pod on one node", Slice("app", 2, Ports(b), Endpoints(A0))).Then(Outside(0).To(HealthCheck).Gets(Healthy), Outside(1).To(HealthCheck).Gets(Unhealthy)),
		}})

	check.It(spec.ProxyHealthCheckResponse, "reports the local endpoint count in the JSON body and weight header on healthCheckNodePort",
		func(ctx context.Context, net *check.Network) {
			first, _, _ := kit.Lopsided(ctx, net, "app")
			svc := net.Expose(ctx, kit.Exposed("app", kit.Balanced(), kit.ExternalLocal))
			contents := func(local ...int) (cases []check.Case) {
				for i := range kit.NodeCount(net) {
					cases = append(cases, kit.HealthAt(net, i, svc, wantHealthResponse(svc, local[i])))
				}
				return cases
			}
			net.Expect(ctx, "the Service is created", contents(2, 1, 0)...)
			net.SetReady(ctx, first[0], false)
			net.Expect(ctx, "one of two endpoints of a node becomes unready", contents(1, 1, 0)...)
		})
})
