package endpoints

import (
	"fmt"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

var _ = ginkgo.Describe("an endpoint that was terminating", func() {
	traffic := From(Pods(), Hosts(2)).To(ClusterIP).And(kit.FromOutside)
	leaves := When("one of two endpoints starts terminating", Service("app", Endpoints(A0.Draining(), A1))).Then(traffic.Gets(AnyOf(A1)))
	returns := When("the endpoint is ready again at the same address", Service("app", Endpoints(A0, A1))).Then(traffic.Gets(EachOf(A0, A1)))
	engine.Declare(engine.Row{ID: "proxy-endpoint-comes-back-1", Requirement: spec.ProxyEndpointComesBack, Options: engine.Options{check.Long()},
		Title: "resumes sending traffic to a terminating endpoint that becomes ready again", Steps: Steps{
			When("the Service is created", Service("app", Exposed, Endpoints(A0, A1))).Then(traffic.Gets(EachOf(A0, A1))),
			leaves, returns, leaves, returns, // repeat the cycle, because a proxy may handle an endpoint's second return differently
		}})
})

// duplicateEndpointServiceCount is the number of Services that list one endpoint as ready in one slice and as unready in another. With this
// many Services on three nodes, a proxy that picks one of the two entries at random passes with a probability below 1e-9 (check.FalseAlarm).
const duplicateEndpointServiceCount = 10

var _ = ginkgo.Describe("an endpoint in two slices", func() {
	names, changes, lists := make([]string, duplicateEndpointServiceCount), make([]Change, duplicateEndpointServiceCount), []Setting{Endpoints(A0, A1), Endpoints(A0.Unready())}
	for i := range duplicateEndpointServiceCount { // the ready endpoint is in the first slice for even i, and in the second slice for odd i
		names[i] = fmt.Sprint("twins-", i)
		changes[i] = AtOnce(Service(names[i], lists[i%2]), Slice(names[i], 1, lists[1-i%2]))
	}
	engine.Declare(engine.Row{ID: "proxy-endpoint-ready-in-one-slice-1", Requirement: spec.ProxyEndpointReadyInOneSlice, Options: engine.Options{check.Long(), check.Disruptive("it publishes contradictory endpoints")},
		Title: "sends traffic to an endpoint that is ready in one EndpointSlice and not ready in another", Steps: Steps{
			When("EndpointSlices list the same address as both ready and not ready", changes...).Then(
				Pods().To(ClusterIP).Alternating().Of(names...).Gets(EachOf(A0, A1))).SeenBy(Pods()),
		}})
})
