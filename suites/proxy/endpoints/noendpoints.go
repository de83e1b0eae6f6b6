package endpoints

import (
	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

var _ = ginkgo.Describe("a Service without endpoints", func() {
	// No probe goes from a node to an external or load balancer IP. kube-proxy does not reject such traffic, because only the INPUT and
	// FORWARD chains jump to KUBE-EXTERNAL-SERVICES (pkg/proxy/iptables/proxier.go, v1.37.1, line 365).
	traffic := kit.InCluster.To(ClusterIP).And(
		From(Outside(0), Pods(2)).To(ExternalIP, LoadBalancerIP), From(Outside(1), Pods(2), Hosts(0)).To(EveryNodePort).Alternating())
	engine.Declare(engine.Row{ID: "proxy-no-endpoints-refused-1", Requirement: spec.ProxyNoEndpointsRefused, Options: engine.Options{check.Long()},
		Title: "refuses connections on every address of a Service while it has no endpoints", Steps: Steps{
			When("a Service without endpoints is created", Service("app", Exposed)).Then(traffic.Gets(Refused)),
			When("its first endpoint is added", Service("app", Endpoints(A1))).Then(traffic.Gets(AnyOf(A1))),
			When("its only endpoint is removed", Service("app", Endpoints())).Then(traffic.Gets(Refused)),
			When("an endpoint is added again", Service("app", Endpoints(A1))).Then(traffic.Gets(AnyOf(A1))),
			When("its only EndpointSlice is deleted", DeleteSlice("app", 0)).Then(traffic.Gets(Refused)),
		}})

	engine.Declare(engine.Row{ID: "proxy-no-endpoints-refused-2", Requirement: spec.ProxyNoEndpointsRefused, Options: engine.Options{check.Long()},
		Title: "refuses connections on every address of a Service while its only endpoint is unready", Steps: Steps{
			When("the Service is created", Service("app", Selects(A1), Exposed)).Then(traffic.Gets(AnyOf(A1))),
			When("its only endpoint becomes unready", Unready(A1)).Then(traffic.Gets(Refused)),
			When("its only endpoint becomes ready", Ready(A1)).Then(traffic.Gets(AnyOf(A1))),
		}})
})
