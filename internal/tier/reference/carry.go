package reference

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/proxy"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// payloadTransfer describes a payload on its way between a client and a backend.
type payloadTransfer struct {
	protocol    corev1.Protocol
	payloadSize int
	// kind is the kind of Service address that the client sent to.
	kind proxy.Kind
	ipv6 bool
	// fragmentsReversed is true if the last IP fragment arrives first.
	fragmentsReversed bool
	// viaService is true if a proxy forwards the payload. crossesNodes is true if the backend is not on that proxy's node.
	viaService, crossesNodes bool
	// isFromOutsideToBalancer is true if an external client sent the payload to a load balancer IP.
	isFromOutsideToBalancer bool
	// These fields are true if the backend or the client, respectively, is behind a link with a reduced MTU.
	backendHasSmallMTU, clientHasSmallMTU bool
}

// A payload sent through a Service arrives as if it had been sent directly to the pod (Kubernetes docs, "Virtual IPs").
var deliversPayload = rulebook.Rule(registry, "payload-carried", func(*payloadTransfer) bool { return true },
	spec.ProxyLargeDatagrams, spec.ProxyLargeStreams, spec.ProxyStreamIntact, spec.ProxyNarrowLinks, spec.ProxyPacketSizes)

// A Service can forward to endpoints outside the cluster (Kubernetes docs, "Services without selectors").
var reachesExternalBackends = rulebook.Rule(registry, "outside-backends-reached", func(*sender) bool { return true }, spec.ProxyOutsideBackends)

// deliver sends p's request on flow f. It returns the backend's response, or the result Dropped if the payload is lost.
func (d *dataPlane) deliver(f *flow, p *candidate.Probe) candidate.Outcome {
	if p.Payload == 0 && p.Wire == "" {
		return d.successOutcome(f, p)
	}
	c := payloadTransfer{
		protocol: p.Protocol, payloadSize: p.Payload, kind: f.decision.Kind, ipv6: p.To.Addr().Is6(), fragmentsReversed: p.Reversed,
		viaService: f.decision.Answer == proxy.Forward, crossesNodes: f.backend.host != f.proxyNode, isFromOutsideToBalancer: f.decision.Kind == proxy.LoadBalancer && p.From.Gateway != "",
		backendHasSmallMTU: f.backend.Narrow, clientHasSmallMTU: p.From.Gateway != "" && p.From.Address == candidate.NarrowAddress,
	}
	if sender := d.pods[p.From.Pod]; sender != nil {
		c.clientHasSmallMTU = sender.Narrow
	}
	if p.Payload > 0 && !deliversPayload.In(d.world.book).Do(&c) {
		return candidate.Outcome{Result: candidate.Dropped}
	}
	o := d.successOutcome(f, p)
	o.Wire, o.Mishap = p.Wire, d.simulatePacketTest(c, p.Wire)
	return o
}
