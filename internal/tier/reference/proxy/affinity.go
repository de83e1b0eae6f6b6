package proxy

import (
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// affinityKey identifies a session: a client address and a Service port.
type affinityKey struct {
	service string
	port    string
	client  netip.Addr
}

type affinityEntry struct {
	endpoint netip.AddrPort
	lastUsed time.Time
}

// sessionEndpoint returns the endpoint that session affinity pins the client to, or nil if affinity is off or the client has no valid session.
func (c *connection) sessionEndpoint(eligible []*Endpoint) *Endpoint {
	if !affinityEnabled.In(c.book).Do(c.dest) {
		return nil
	}
	k := sessionKey.In(c.book).Do(c.dest.port, c.Source.Addr())
	e := c.affinitySessions[k]
	if e == nil {
		return nil
	}
	var kept *Endpoint
	if c.now.Sub(e.lastUsed)+c.AffinityShortfall <= affinityTimeout.In(c.book).Do(c.serviceSpec()) {
		kept = findSessionEndpoint.In(c.book).Do(c.dest.port, eligible, e.endpoint)
	}
	if kept == nil {
		delete(c.affinitySessions, k)
		return nil
	}
	renewSession.In(c.book).Do(e, c.now)
	return kept
}

func (c *connection) startSession(e *Endpoint) {
	if affinityEnabled.In(c.book).Do(c.dest) {
		c.affinitySessions[sessionKey.In(c.book).Do(c.dest.port, c.Source.Addr())] = &affinityEntry{e.Address, c.now}
	}
}

// Rules for session affinity (Kubernetes docs, "Virtual IPs and Service Proxies").
var (
	affinityEnabled = rulebook.Rule(registry, "proxy-affinity-where-asked", func(d *destination) bool {
		return d.port.service.Spec.SessionAffinity == corev1.ServiceAffinityClientIP
	}, spec.ProxyAffinityClientIP, spec.ProxyAffinityFirstPacket, spec.ProxyAffinityNone, spec.ProxyIptablesAffinityOrRandom, spec.ProxyDualStackAffinity)

	// Each client address has a separate session for each port of the Service.
	sessionKey = rulebook.Rule(registry, "proxy-affinity-of-client-and-port", func(sp *servicePort, client netip.Addr) affinityKey {
		return affinityKey{service: string(sp.service.UID), port: sp.port.Name + "/" + string(sp.port.Protocol), client: client}
	}, spec.ProxyAffinityClientIP, spec.ProxyAffinityClientsIndependent, spec.ProxyAffinityBackendAdded)

	affinityTimeout = rulebook.Rule(registry, "proxy-affinity-sticky-time", func(s *corev1.ServiceSpec) time.Duration {
		seconds := corev1.DefaultClientIPServiceAffinitySeconds
		if c := s.SessionAffinityConfig; c != nil && c.ClientIP != nil && c.ClientIP.TimeoutSeconds != nil {
			seconds = *c.ClientIP.TimeoutSeconds
		}
		return time.Duration(seconds) * time.Second
	}, spec.ProxyAffinityTimeout, spec.ProxyAffinityTimeoutDefault)

	// The client keeps its endpoint as long as that endpoint is eligible.
	findSessionEndpoint = rulebook.Rule(registry, "proxy-affinity-ends-with-endpoint", func(_ *servicePort, eligible []*Endpoint, was netip.AddrPort) *Endpoint {
		if i := indexOfEndpoint(eligible, was); i >= 0 {
			return eligible[i]
		}
		return nil
	}, spec.ProxyAffinityBackendLost, spec.ProxyAffinityBackendAdded)

	// Every new connection restarts the timeout.
	renewSession = rulebook.Rule(registry, "proxy-affinity-renewed", func(e *affinityEntry, now time.Time) {
		e.lastUsed = now
	}, spec.ProxyAffinityTimeout)
)

func indexOfEndpoint(es []*Endpoint, address netip.AddrPort) int {
	return slices.IndexFunc(es, func(e *Endpoint) bool { return e.Address == address })
}

// hasLocalPolicy reports whether the traffic policy is Local: the internal policy if kind is ClusterIP, and otherwise the external one.
func hasLocalPolicy(s *corev1.ServiceSpec, kind Kind) bool {
	if kind == ClusterIP {
		return s.InternalTrafficPolicy != nil && *s.InternalTrafficPolicy == corev1.ServiceInternalTrafficPolicyLocal
	}
	return s.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal
}
