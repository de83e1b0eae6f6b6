package routing

import (
	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

var _ = ginkgo.Describe("the address that a backend sees", func() {
	engine.Declare(engine.Row{ID: "proxy-client-address-kept-1", Requirement: spec.ProxyClientAddressKept,
		Title: "preserves the source IP of a pod that connects to a cluster IP", Steps: Steps{
			When("Services are created", Service("near", Endpoints(A0)), Service("far", Endpoints(A1))).Then(
				From(Backends(B0), Pods(2)).To(ClusterIP).Of("near").Gets(AnyOf(A0).WithSourceIP()), // A0 is not a client here: hairpin traffic may be masqueraded
				From(Backends(B0, A0), Pods(2)).To(ClusterIP).Of("far").Gets(AnyOf(A1).WithSourceIP())),
		}})

	engine.Declare(engine.Row{ID: "proxy-nodeport-client-address-altered-1", Requirement: spec.ProxyNodePortClientAddressAltered,
		Title: "masquerades an external client's source IP on a node port with externalTrafficPolicy Cluster", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1), TypeNodePort)).Then(Outside().To(EveryNodePort).Alternating().Gets(EachOf(A0, A1).Masqueraded())),
		}})
})
