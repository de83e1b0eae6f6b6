package routing

import (
	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

var _ = ginkgo.Describe("type ClusterIP", func() {
	nodeIPs := From(Outside(), Pods()).To(NodePort).And(Pods(1).To(NodePortOn(0)), Pods(2).To(NodePortOn(1)), Pods(0).To(NodePortOn(2)))
	engine.Declare(engine.Row{ID: "proxy-clusterip-cluster-internal-1", Requirement: spec.ProxyClusterIPClusterInternal,
		Title: "does not expose a ClusterIP Service on node IPs", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1))).Then(
				kit.InCluster.To(ClusterIP).Alternating().Gets(EachOf(A0, A1)), nodeIPs.UnusedPorts(DefaultPort, check.BackendPort).Gets(NoneOf(A0, A1))),
		}})

	served, nodePorts := Pods().To(ClusterIP).Alternating().Gets(EachOf(A0, A1)), From(Outside(), Pods(0)).To(EveryNodePort).Alternating()
	engine.Declare(engine.Row{ID: "proxy-clusterip-cluster-internal-2", Requirement: spec.ProxyClusterIPClusterInternal, Options: engine.Options{check.Claiming(spec.FeatureNodePort)},
		Title: "stops serving node ports when a Service's type changes from NodePort to ClusterIP", Steps: Steps{
			When("the Service is created", Service("app", TypeNodePort, Endpoints(A0, A1))).Then(served, nodePorts.Gets(AnyOf(A0, A1))),
			When("its type becomes ClusterIP", Service("app", TypeClusterIP)).Then(served, nodePorts.Former().Gets(NoneOf(A0, A1))),
		}})
})
