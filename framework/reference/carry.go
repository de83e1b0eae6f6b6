package reference

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/reference/proxy"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// transfer describes a payload on its way between a client and a backend.
type transfer struct {
	protocol corev1.Protocol
	payload  int
	// kind is the kind of Service address that the client sent to.
	kind proxy.Kind
	ipv6 bool
	// reversed is true if the last fragment arrives first.
	reversed bool
	// viaService is true if a proxy forwards the payload, and crossesNodes if the backend is not on the node where it entered.
	viaService, crossesNodes bool
	// externalToBalancer is true if an external client sent the payload to a load balancer IP.
	externalToBalancer bool
	// toNarrow and fromNarrow are true if the backend or the client, respectively, is behind a link with a small MTU.
	toNarrow, fromNarrow bool
}

// A payload sent through a Service arrives as if sent directly to the pod (document "Virtual IPs": clients need not know).
var payloadDelivered = rulebook.Rule(registry, "payload-carried", func(*transfer) bool { return true },
	spec.ProxyLargeDatagrams, spec.ProxyLargeStreams, spec.ProxyNarrowLinks, spec.ProxyPacketSizes)

// Endpoints need be neither pods nor nodes (document "Service": Services without selectors).
var outsideReached = rulebook.Rule(registry, "outside-backends-reached", func(*sender) bool { return true }, spec.ProxyOutsideBackends)

// deliver returns the outcome of a request on a flow: the backend's answer, or a drop if the payload is lost.
func (d *dataPlane) deliver(f *flow, p *candidate.Probe) candidate.Outcome {
	if p.Payload == 0 && p.Wire == "" {
		return d.answered(f, p)
	}
	c := transfer{
		protocol: p.Protocol, payload: p.Payload, kind: f.decision.Kind, ipv6: p.To.Addr().Is6(), reversed: p.Reversed,
		viaService: f.decision.Answer == proxy.Forward, crossesNodes: f.backend.host != f.node, externalToBalancer: f.decision.Kind == proxy.LoadBalancer && p.From.Gateway != "",
		toNarrow: f.backend.Narrow, fromNarrow: p.From.Gateway != "" && p.From.Address == candidate.NarrowAddress,
	}
	if sender := d.pods[p.From.Pod]; sender != nil {
		c.fromNarrow = sender.Narrow
	}
	if p.Payload > 0 && !payloadDelivered.In(d.world.book).Do(&c) {
		return candidate.Outcome{Result: candidate.Dropped}
	}
	o := d.answered(f, p)
	o.Wire, o.Mishap = p.Wire, d.wireFailure(c, p.Wire)
	return o
}
